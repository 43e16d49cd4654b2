"""Operator tools: backup, restore, verification, membership changes and Helm hooks."""
