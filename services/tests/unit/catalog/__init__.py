"""Tests of `emporium.catalog`."""
