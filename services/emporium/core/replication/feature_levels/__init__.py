"""Feature levels, which let replicas of different releases work together."""
