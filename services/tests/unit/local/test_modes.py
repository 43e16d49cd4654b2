"""`--mode` of the command line."""

from argparse import ArgumentTypeError

import pytest

from emporium.local.modes import as_record, modes, recorded, settings_of


@pytest.mark.parametrize(
    ("text", "chosen"),
    [
        ("raft", {"catalog": "raft", "order": "raft"}),
        ("order=leader", {"order": "leader"}),
        ("catalog=primary-backup,order=raft", {"catalog": "primary-backup", "order": "raft"}),
    ],
)
def test_one_mode_for_both_groups_or_one_for_each(text: str, chosen: dict[str, str]) -> None:
    """As settings of the replicas."""
    assert modes(text) == chosen
    assert dict(settings_of(chosen)) == {f"{r.upper()}_MODE": m for r, m in chosen.items()}


@pytest.mark.parametrize("text", ["", "paxos", "raft,raft", "cache=raft", "order=raft,leader"])
def test_another_text_is_refused(text: str) -> None:
    """With what is allowed."""
    with pytest.raises(ArgumentTypeError, match=r"primary-backup|catalog=MODE"):
        modes(text)


def test_a_store_of_an_earlier_version_is_primary_backup() -> None:
    """Its store.json has no modes."""
    assert recorded({"edition": "bookstore"}) == {
        "catalog": "primary-backup",
        "order": "primary-backup",
    }
    assert recorded(as_record({"order": "raft"}))["order"] == "raft"
