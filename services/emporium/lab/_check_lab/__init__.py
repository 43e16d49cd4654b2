"""`emporium check-lab`: checks a store in any language through the course routes alone."""
