"""Tests of `emporium.admin`."""
