"""The four services, each an image of its own, and the editions that they serve."""
