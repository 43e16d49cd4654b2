"""Tests of `emporium.core.node`."""
