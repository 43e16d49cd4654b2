"""Tests of `emporium._tools`."""
