"""The `/v1` routes and their OpenAPI document."""
