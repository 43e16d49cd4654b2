"""Tests of `emporium._roles.cache`."""
