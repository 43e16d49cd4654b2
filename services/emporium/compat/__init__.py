"""Support for programs written against earlier releases."""
