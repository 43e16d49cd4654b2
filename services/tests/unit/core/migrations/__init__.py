"""Tests of `emporium._core.migrations`."""
