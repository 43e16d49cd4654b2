"""Chooses the store of a command: in a data directory, at a URL, or in a Kubernetes namespace.

options       declares and validates the store options, such as `--data` and `--url`
scope         applies the store options while a command runs
advice        adds the store options to the commands that messages recommend to the user
connection    finds the URLs and the token for requests to the store
store_client  creates an API client for the store
stored_data   finds the data directory for commands that read journals directly
release       finds a store and its pods with kubectl
credentials   reads the tokens and the CA that a pod mounts
tunnel        forwards a local port to a responding pod
"""
