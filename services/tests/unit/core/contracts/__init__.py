"""Tests of `emporium._core.contracts`."""
