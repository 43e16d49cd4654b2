"""Tests of `emporium.roles.catalog`."""
