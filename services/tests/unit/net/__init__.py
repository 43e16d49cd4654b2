"""Tests of `emporium.net`."""
