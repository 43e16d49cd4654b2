"""Tests of `emporium._core.http`."""
