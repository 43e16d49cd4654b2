"""The measurements that the course designs ask for."""
