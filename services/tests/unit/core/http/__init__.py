"""Tests of `emporium.core.http`."""
