"""Tests of `emporium._lab`."""
