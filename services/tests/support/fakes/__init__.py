"""Fakes of the store, and of the services around it."""
