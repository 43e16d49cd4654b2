"""Where a request's CPU time goes."""
