"""Tests of `emporium.core.replication.heartbeats`."""
