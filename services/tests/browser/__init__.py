"""The page in a real browser, over a store of real processes: `make test-page`."""
