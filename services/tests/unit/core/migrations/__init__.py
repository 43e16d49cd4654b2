"""Tests of `emporium.core.migrations`."""
