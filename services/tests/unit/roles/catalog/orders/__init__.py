"""Tests of the catalog's orders and holds."""
