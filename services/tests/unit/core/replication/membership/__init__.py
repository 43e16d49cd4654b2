"""Tests of `emporium.core.replication.membership`."""
