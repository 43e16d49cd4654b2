"""Tests of `emporium.frontend`."""
