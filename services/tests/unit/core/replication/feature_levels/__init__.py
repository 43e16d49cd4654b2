"""Tests of `emporium._core.replication.feature_levels`."""
