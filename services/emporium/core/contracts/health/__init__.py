"""Diagnoses a store's health problems, with their severities and remedies."""
