"""The stored outcomes that let a retry get its first attempt's result (PROTOCOL 3.1)."""
