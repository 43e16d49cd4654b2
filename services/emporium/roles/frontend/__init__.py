"""The frontend role, which serves the public API and the web UI, and routes requests to
replicas."""
