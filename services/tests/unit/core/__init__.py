"""Tests of `emporium._core`."""
