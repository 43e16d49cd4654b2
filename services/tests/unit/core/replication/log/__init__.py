"""Tests of `emporium._core.replication.log`."""
