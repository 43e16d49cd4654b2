"""Tests of `emporium.lab.check_lab`."""
