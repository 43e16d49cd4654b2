"""A replica's durable storage: its SQLite journal, its data directory, and backups."""
