"""Advice for a replica that was given other settings than its stored data has."""

from typing import Final

NEW_STORE: Final = (
    "a new store needs other data directories or, on Kubernetes, another namespace; to erase this"
    " store's items and orders there instead, delete its volume claims as in"
    " docs/operating/kubernetes.md#uninstalling"
)
