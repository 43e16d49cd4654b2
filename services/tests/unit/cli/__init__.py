"""Tests of `emporium.cli`."""
