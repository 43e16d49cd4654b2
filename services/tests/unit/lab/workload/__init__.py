"""Tests of `emporium._lab.workload`."""
