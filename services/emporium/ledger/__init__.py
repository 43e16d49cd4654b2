"""The hash-chained ledger of sales, its encoding, and comparisons between replicas."""
