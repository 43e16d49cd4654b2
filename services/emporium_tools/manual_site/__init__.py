"""Builds the manual as a searchable site with Zensical: `make site`."""
