"""Tests of `emporium._core.ledger`."""
