"""Tests of `emporium.replication`."""
