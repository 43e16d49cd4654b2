"""Tests of `emporium._core.replication.membership`."""
