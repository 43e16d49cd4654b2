"""Tests of `emporium.storage`."""
