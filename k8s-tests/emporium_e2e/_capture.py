"""Captures the TCP payload of one store's ports in the network namespaces of the local cluster.

A node routes every packet of its pods, so one packet socket per node sees all of their traffic.
"""

import select
import socket
import struct
import threading
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from typing import Final

from emporium_e2e._namespaces import thread_in
from emporium_e2e.workload import STORE_SELECTOR, Shop
from emporium_tools.errors import ToolError

ETH_P_ALL, ETH_P_IP = 0x0003, 0x0800
SOL_PACKET, PACKET_STATISTICS, SO_RCVBUFFORCE = 263, 6, 33
BUFFER_BYTES: Final = 64 << 20


class Capture:
    """The bytes sent to and from the store's ports, which have names such as `catalog/internal`."""

    def __init__(self, shop: Shop) -> None:
        """For the pods that exist now."""
        self._ports = {
            (socket.inet_aton(pod["status"]["podIP"]), port["containerPort"]): (
                f"{container['name']}/{port['name']}"
            )
            for pod in shop.kubectl.items("pods", f"--selector={STORE_SELECTOR}")
            for container in pod["spec"]["containers"]
            for port in container.get("ports", ())
        }
        self._streams: dict[tuple[str, object], bytearray] = defaultdict(bytearray)

    def ports_with(self, text: str) -> set[str]:
        """The ports that carried this text, even if it was split across packets."""
        return {port for (port, _), data in self._streams.items() if text.encode() in data}

    def sizes(self) -> dict[str, int]:
        """The captured bytes of each port that had traffic."""
        found: dict[str, int] = defaultdict(int)
        for (port, _), data in self._streams.items():
            found[port] += len(data)
        return dict(sorted(found.items()))

    def read(self, tap: socket.socket) -> None:
        """Add the next packet, if it belongs to the store."""
        packet, (interface, protocol, direction, *_) = tap.recvfrom(1 << 17)
        if protocol != ETH_P_IP or packet[9] != socket.IPPROTO_TCP:
            return
        segment = packet[(packet[0] & 15) * 4 :]
        addresses = packet[12:16], packet[16:20]
        ends = tuple(zip(addresses, struct.unpack_from("!HH", segment), strict=True))
        if payload := segment[(segment[12] >> 4) * 4 :]:
            for end in self._ports.keys() & ends:
                self._streams[self._ports[end], (tap, interface, direction, ends)] += payload


@contextmanager
def capturing(shop: Shop) -> Iterator[Capture]:
    """The capture is complete after the block. Raises ToolError if it missed a packet."""
    capture, done, taps = Capture(shop), threading.Event(), list[socket.socket]()

    def read() -> None:
        while (ready := select.select(taps, [], [], 0.01)[0]) or not done.is_set():
            for tap in ready:
                capture.read(tap)

    with ExitStack() as stack:
        for node in shop.kubectl.items("nodes"):
            with thread_in(shop.cluster, node["metadata"]["name"]) as thread:
                taps.append(stack.enter_context(thread.submit(_tap).result()))
        reader = stack.enter_context(ThreadPoolExecutor(1)).submit(read)
        try:
            yield capture
        finally:
            done.set()
        reader.result()
        for tap in taps:
            _, dropped = struct.unpack("II", tap.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
            if dropped:
                raise ToolError(f"the capture missed {dropped} packets")


def _tap() -> socket.socket:
    tap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL))
    tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES)
    return tap
