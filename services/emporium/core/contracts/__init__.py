"""The messages and interfaces between roles."""
