"""Tests of `emporium.roles`."""
