"""Tests of `emporium._cli`."""
