"""What replicas report about themselves, and what their peers conclude from it."""
