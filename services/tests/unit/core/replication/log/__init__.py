"""Tests of `emporium.core.replication.log`."""
