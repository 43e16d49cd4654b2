"""Tests of `emporium.core.ledger`."""
