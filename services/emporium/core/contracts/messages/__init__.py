"""The records that roles exchange and store. A record's class name is its encoded type tag."""
