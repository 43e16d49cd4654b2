"""Tests of `emporium._lab.bench`."""
