"""Tests of `emporium.http`."""
