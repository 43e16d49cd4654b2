"""Tests of the catalog's stored outcomes."""
