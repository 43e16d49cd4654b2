"""Tests of `emporium.core.storage`."""
