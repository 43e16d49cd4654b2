"""Tests of `emporium.node`."""
