"""Tests of `emporium._core.node`."""
