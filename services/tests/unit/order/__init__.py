"""Tests of `emporium.order`."""
