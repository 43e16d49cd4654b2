"""Checks recorded client histories for linearizability and for lost or duplicated orders."""
