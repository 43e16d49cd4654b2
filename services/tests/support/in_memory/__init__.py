"""Real components that a test wires together and steps in its own process."""
