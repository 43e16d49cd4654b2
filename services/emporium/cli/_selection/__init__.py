"""Chooses the store of a command: in a data directory, at a URL, or in a Kubernetes namespace.

options      declares the options, and rejects conflicts
advice       repeats the selection in the commands that a message recommends
connection   the addresses and the token for the store's routes
release      finds a store, its pods and its credentials with kubectl
tunnel       a local port that leads to a responding pod
"""
