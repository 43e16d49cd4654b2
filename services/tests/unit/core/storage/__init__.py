"""Tests of `emporium._core.storage`."""
