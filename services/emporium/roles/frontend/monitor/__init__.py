"""Cluster history, sales statistics, the audit and operator controls."""
