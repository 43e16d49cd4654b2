"""The bodies and headers of `/v1` requests and responses, and their conversions."""
