"""Tests of `emporium._roles.frontend`."""
