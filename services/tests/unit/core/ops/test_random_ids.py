"""New request ids: unique, by the standard, and next to each other in an index."""

import time
import uuid

from emporium.core.ops.random_ids import new_request_id
from emporium.core.replication.snapshots.rows import key_hash

NEAR = 42 + 4  # bits of the index value: those of the hash, then 256 ms for each step


def test_an_id_is_a_uuid_that_begins_with_the_time() -> None:
    """RFC 9562, version 7."""
    before = time.time_ns() // 1_000_000
    ids = [new_request_id() for _ in range(1_000)]
    after = time.time_ns() // 1_000_000
    assert len(set(ids)) == len(ids)
    for each in ids:
        made = uuid.UUID(each)
        assert (made.version, made.variant, made.hex) == (7, uuid.RFC_4122, each)
        assert before <= made.int >> 80 <= after


def test_new_ids_are_together_in_the_index() -> None:
    """Also those with hyphens. Other ids have a place of their own, the same at each start."""
    new = [new_request_id() for _ in range(100)]
    new += [str(uuid.UUID(each)) for each in new]
    places = {key_hash(each) for each in new}
    assert len(places) == len(new)
    assert len({place >> NEAR for place in places}) <= 2
    others = ["my-first-purchase-1", "01a2a3eb183577558c2b58a942682ba5", "-1234567"]
    others += [
        "\udc00 is no text",
        "\u0661\u0662\u0663\u0664",
        "",
        "order 7",
    ]
    found = [key_hash(each) for each in others]
    assert len(set(found)) == len(others)
    assert all(0 <= place < 1 << 63 for place in found)
    pinned = [2623985022428042821, 1129384787693430184, 942834541486596686]
    assert found[:3] == pinned, "other values need another format of the journal"
