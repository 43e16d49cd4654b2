"""Runs a store on the local machine, with every role as a process on loopback."""
