"""The parts of `emporium.testing`, and its pytest plugin."""
