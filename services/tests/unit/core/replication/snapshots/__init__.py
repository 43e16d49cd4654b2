"""Tests of `emporium._core.replication.snapshots`."""
