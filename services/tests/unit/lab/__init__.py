"""Tests of `emporium.lab`."""
