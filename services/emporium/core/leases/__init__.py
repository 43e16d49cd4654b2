"""Cache leases: the manager at the catalog's leader, and the holders that serve cached reads."""
