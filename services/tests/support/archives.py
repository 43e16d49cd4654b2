"""Prepares a directory for an archive, as the manual says."""

from emporium.admin.archive.survey import MOUNTED


def new_archive(path):
    """Create the directory with its marker file, and return its path."""
    path.mkdir(parents=True, exist_ok=True)
    (path / MOUNTED).touch()
    return path
