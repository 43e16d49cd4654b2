"""What the roles are built from: replication, storage, networking and HTTP."""
