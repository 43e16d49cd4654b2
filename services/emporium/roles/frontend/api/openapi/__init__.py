"""The OpenAPI document of the `/v1` routes."""
