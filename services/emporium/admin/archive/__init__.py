"""The continuous archive: its layout, the archiver, base backups and the restore."""
