"""Tests of `emporium.roles.order`."""
