"""The test and teaching harness. Only `emporium.cli` and `emporium.compat` import it."""
