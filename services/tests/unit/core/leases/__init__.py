"""Tests of `emporium._core.leases`."""
