"""Tests of `emporium._tools.local`."""
