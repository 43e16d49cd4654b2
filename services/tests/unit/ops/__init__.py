"""Tests of `emporium.ops`."""
