"""Tests of `emporium._roles.editions`."""
