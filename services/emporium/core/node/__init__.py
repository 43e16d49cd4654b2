"""Runs a replica: steps its consensus core and service, performs their I/O, and admits requests."""
