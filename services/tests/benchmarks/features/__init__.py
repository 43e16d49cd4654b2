"""Times the features beyond orders and lookups at two sizes, each against a baseline."""
