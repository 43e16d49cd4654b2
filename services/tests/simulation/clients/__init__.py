"""The simulated customers, staff and operator."""
