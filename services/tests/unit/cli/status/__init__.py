"""Tests of the parts of `emporium status`."""
