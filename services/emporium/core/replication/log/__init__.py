"""The replicated log: how entries are appended, sent, committed and applied."""
