"""Tests of the catalog's items."""
