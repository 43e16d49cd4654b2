"""Tests of the rules that all roles share."""
