"""Tests of `emporium._core.net`."""
