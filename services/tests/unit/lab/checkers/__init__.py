"""Tests of `emporium._lab.checkers`."""
