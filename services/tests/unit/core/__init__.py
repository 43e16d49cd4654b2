"""Tests of `emporium.core`."""
