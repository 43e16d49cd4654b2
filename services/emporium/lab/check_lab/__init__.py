"""`emporium check-lab`: tests a student's store, in any language, through its HTTP API."""
