"""The records that roles exchange and store. Their class names are their stored tags."""
