"""The catalog's items: their stock and capacity, edits, search and sales figures."""
