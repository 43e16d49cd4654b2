"""Tests of `emporium._roles.order`."""
