"""Tests with real processes on loopback that are really killed."""
