"""The order role, which submits purchases to the catalog and records one order for each sale."""
