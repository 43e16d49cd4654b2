"""A ticket sale on simulated cloud disks, in a large store, an empty store and PostgreSQL."""
