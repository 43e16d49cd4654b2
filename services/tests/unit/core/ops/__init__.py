"""Tests of `emporium.core.ops`."""
