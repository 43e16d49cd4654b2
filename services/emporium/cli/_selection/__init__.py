"""Chooses the store of a command: in a data directory, at a URL, or in a Kubernetes namespace.

options      declares the options, and rejects conflicts
scope        applies them while a command runs
advice       repeats them in the commands that a message recommends
connection   the addresses and the token for the store's routes
release      finds a store and its pods with kubectl
credentials  reads the tokens and the CA that a pod mounts
tunnel       a local port that leads to a responding pod
"""
