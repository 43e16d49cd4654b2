"""Tests of the catalog's snapshots, ledger streams and cluster time."""
