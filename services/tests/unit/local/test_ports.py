"""Ports of temporary stores: no port is used by two processes, nor twice in a row."""

import socket
from collections.abc import Iterator

import pytest

from emporium.local import ports
from emporium.local.errors import LocalError
from emporium.local.layout import MOST_FRONTENDS, default_endpoints, port_offsets

HOST = "127.0.0.1"
COUNTS = {"frontend": MOST_FRONTENDS, "catalog": 5, "order": 5, "cache": 1}


@pytest.fixture
def two() -> Iterator[tuple[ports.PortBlocks, ports.PortBlocks]]:
    """The port blocks of two processes, which share no memory."""
    both = ports.PortBlocks(), ports.PortBlocks()
    yield both
    for blocks in both:
        blocks.close()


def given(blocks: ports.PortBlocks, times: int) -> list[int]:
    """The bases of `times` blocks whose ports no server uses yet."""
    return [blocks.free_base(HOST, port_offsets(COUNTS)) for _ in range(times)]


def test_two_processes_get_different_ports(
    two: tuple[ports.PortBlocks, ports.PortBlocks],
) -> None:
    """All three ports of each process differ, though no server listens yet."""
    bases = [base for blocks in two for base in given(blocks, ports.BLOCKS)]
    used = [
        port
        for base in bases
        for endpoint in default_endpoints(COUNTS, HOST, base)
        for port in endpoint.ports
    ]
    assert len(used) == len(set(used))


def test_a_block_is_reused_after_all_others(
    two: tuple[ports.PortBlocks, ports.PortBlocks],
) -> None:
    """A store may not listen on its ports yet."""
    bases = given(two[0], 2 * ports.BLOCKS)
    assert bases[ports.BLOCKS :] == bases[: ports.BLOCKS]
    assert len(set(bases)) == ports.BLOCKS


def test_a_block_with_a_taken_port_is_skipped(
    two: tuple[ports.PortBlocks, ports.PortBlocks],
) -> None:
    """When all blocks of a range are taken, another range is used."""
    blocks = two[0]
    first = given(blocks, ports.BLOCKS)
    listeners = [socket.create_server((HOST, base + 2_001)) for base in set(first)]
    try:
        assert not set(given(blocks, 2 * ports.BLOCKS)) & set(first)
    finally:
        for listener in listeners:
            listener.close()


def test_a_locked_range_is_free_after_close(
    two: tuple[ports.PortBlocks, ports.PortBlocks], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without a free range the error says so; a closed one can be locked again."""
    ours = given(two[0], ports.BLOCKS)
    monkeypatch.setattr(ports, "RANGES", [min(ours)])
    with pytest.raises(LocalError):
        given(two[1], 1)
    two[0].close()
    assert given(two[1], 1) == [min(ours)]
