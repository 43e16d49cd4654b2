"""The HTTP server: the listener, connections, size limits, the dispatcher and WSGI threads."""
