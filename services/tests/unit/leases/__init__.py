"""Tests of `emporium.leases`."""
