"""Operations on a running store's items and their orders, through its HTTP API."""
