"""Tests that need manifests rendered by Helm. `make chart-check` runs them."""
