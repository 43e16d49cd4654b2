"""Tests of `emporium.cache`."""
