"""How the catalog batches, accepts, rejects, confirms, cancels and expires orders."""
