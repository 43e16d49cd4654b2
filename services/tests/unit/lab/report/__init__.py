"""Tests of `emporium._lab.report`."""
