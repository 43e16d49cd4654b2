"""Tests of `emporium.core.replication.snapshots`."""
