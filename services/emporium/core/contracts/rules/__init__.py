"""The limits, attributes and validation rules that all roles apply in the same way."""
