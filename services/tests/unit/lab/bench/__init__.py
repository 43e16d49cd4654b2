"""Tests of `emporium.lab.bench`."""
