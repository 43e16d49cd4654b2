"""Tests of `emporium.lab.scenarios`."""
