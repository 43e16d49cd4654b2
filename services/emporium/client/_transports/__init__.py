"""How the clients send a request: connections, TLS, and blocking or asynchronous I/O."""
