"""The command line, and the launcher behind `emporium up`."""
