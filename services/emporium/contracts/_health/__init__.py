"""The one list of problems behind every verdict on the health of a store."""
