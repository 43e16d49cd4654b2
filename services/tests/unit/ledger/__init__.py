"""Tests of `emporium.ledger`."""
