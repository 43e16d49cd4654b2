"""Tests of `emporium.core.replication`."""
