"""`make bench-shop`: a rush on the example shop's page, compared with the look-first rush."""
