"""Tests of `emporium.roles.cache`."""
