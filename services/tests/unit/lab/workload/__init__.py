"""Tests of `emporium.lab.workload`."""
