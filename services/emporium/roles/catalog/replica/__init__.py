"""A catalog replica's supporting tasks: snapshots, ledger streams, audits and clock resets."""
