"""The handlers of the `/v1` routes, by resource."""
