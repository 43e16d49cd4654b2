"""Simulations of replicas and disks that are slow, but have not failed."""
