"""Tests of `emporium.editions`."""
