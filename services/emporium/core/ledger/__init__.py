"""The hash-chained ledger of orders and item changes: encoding, queries and replica comparisons."""
