"""Settings and command-line argument types."""
