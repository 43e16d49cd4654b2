"""Tests of `emporium.core.replication.feature_levels`."""
