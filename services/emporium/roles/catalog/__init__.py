"""The catalog role, which owns the items and their stock, decides orders, and writes the ledger."""
