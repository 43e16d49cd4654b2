"""Tests of `emporium.roles.frontend`."""
