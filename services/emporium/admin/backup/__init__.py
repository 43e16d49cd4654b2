"""Backup files: their contents and rotation, copies from and to pods, and object storage."""
