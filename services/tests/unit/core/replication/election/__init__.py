"""Tests of `emporium.core.replication.election`."""
