"""The tests of the package. docs/internals/testing.md describes the suites."""
