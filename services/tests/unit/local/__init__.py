"""Tests of `emporium.local`."""
