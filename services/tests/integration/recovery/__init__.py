"""Backups, the archive, and recovery from lost or damaged data."""
