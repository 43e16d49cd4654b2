"""The scenarios: the seeds' tests 1-8, Emporium's own 9-19, and 21-37 for Kubernetes, each with a
computed verdict. `runner` runs them."""
