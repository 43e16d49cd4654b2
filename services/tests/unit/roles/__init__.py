"""Tests of `emporium._roles`."""
