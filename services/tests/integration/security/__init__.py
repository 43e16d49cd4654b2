"""Tokens, TLS and unauthenticated connections."""
