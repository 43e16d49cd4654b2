"""Tests of `emporium._tools.admin`."""
