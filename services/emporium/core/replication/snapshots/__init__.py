"""A state's snapshot and rows: how they reach the disk and other replicas."""
