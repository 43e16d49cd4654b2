"""Compares a large store, an empty store and PostgreSQL in a sale on simulated cloud disks."""
