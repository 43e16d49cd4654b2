"""Readers and converters for the data formats of earlier releases (docs/internals/formats.md)."""
