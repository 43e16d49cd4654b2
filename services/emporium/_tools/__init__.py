"""What operates a store from outside: its launcher, and the administrative jobs."""
