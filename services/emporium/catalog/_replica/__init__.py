"""A catalog replica's other duties: snapshots, ledger streams, audits and cluster time."""
