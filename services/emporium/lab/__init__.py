"""The test and teaching harness. Only `emporium.cli` imports it."""
