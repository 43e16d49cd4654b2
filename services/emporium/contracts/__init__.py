"""The interface that an edition implements (docs/teaching/editions.md)."""
