"""Tests of `emporium.core.contracts`."""
