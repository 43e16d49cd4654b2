"""Tests of `emporium.core.net`."""
