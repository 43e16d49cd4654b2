"""Commands that manage a store's data and replica groups."""
