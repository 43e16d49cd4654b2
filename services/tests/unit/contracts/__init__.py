"""Tests of `emporium.contracts`."""
