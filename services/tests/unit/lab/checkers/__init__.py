"""Tests of `emporium.lab.checkers`."""
