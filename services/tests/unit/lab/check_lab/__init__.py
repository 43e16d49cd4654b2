"""Tests of `emporium._lab.check_lab`."""
