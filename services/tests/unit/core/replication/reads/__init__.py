"""Tests of `emporium._core.replication.reads`."""
