"""Items, orders, imports and the example shop."""
