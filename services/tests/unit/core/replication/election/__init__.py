"""Tests of `emporium._core.replication.election`."""
