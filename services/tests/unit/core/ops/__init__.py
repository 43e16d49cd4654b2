"""Tests of `emporium._core.ops`."""
