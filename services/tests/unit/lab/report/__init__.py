"""Tests of `emporium.lab.report`."""
