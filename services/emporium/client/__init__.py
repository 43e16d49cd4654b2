"""The Python SDK: `emporium.Client`."""
