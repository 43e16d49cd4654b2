"""Tests of `emporium.core.replication.reads`."""
