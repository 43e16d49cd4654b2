"""The roles as processes: serving, failover and health."""
