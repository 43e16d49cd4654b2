"""Tests that need manifests rendered by Helm."""
