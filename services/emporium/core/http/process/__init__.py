"""A role's process: the gunicorn worker, the fork server and the health port."""
