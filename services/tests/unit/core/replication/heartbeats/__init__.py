"""Tests of `emporium._core.replication.heartbeats`."""
