"""The test and teaching harness. Only `emporium._cli` and `emporium.compat` import it."""
