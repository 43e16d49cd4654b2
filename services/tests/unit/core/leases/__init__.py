"""Tests of `emporium.core.leases`."""
