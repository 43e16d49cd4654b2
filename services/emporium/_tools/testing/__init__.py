"""The implementation of `emporium.testing`, and its pytest plugin."""
