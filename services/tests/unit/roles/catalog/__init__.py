"""Tests of `emporium._roles.catalog`."""
