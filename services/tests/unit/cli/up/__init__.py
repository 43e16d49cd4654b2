"""Tests of the parts of `emporium up`."""
