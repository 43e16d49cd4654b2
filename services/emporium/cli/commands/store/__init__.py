"""Commands that run a store and its processes."""
