"""Tests of `emporium._lab.scenarios`."""
