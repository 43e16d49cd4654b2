"""Plays the web UI's lessons, which are scripted fault demonstrations, against a running store."""
