"""Tests of `emporium.client`."""
