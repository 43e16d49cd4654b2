"""Tests of the `/v1` routes and their OpenAPI document."""
