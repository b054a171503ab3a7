"""Puts a host far away: a relay between two TAP devices holds each of its frames back.

Not every kernel has netem, which would do the same.
"""

from __future__ import annotations

import fcntl
import os
import select
import struct
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from .network import SWITCH, Network

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x1002
FRAME_BYTES = 65536
IDLE_SECONDS = 0.05


@contextmanager
def far_away(network: Network, host: str, one_way_seconds: float) -> Iterator[None]:
    """Delay everything that the host sends or receives. Call it on the switch."""
    with ExitStack() as stack:
        near = stack.enter_context(_tap("near"))
        far = stack.enter_context(_tap("far"))
        network.ip(SWITCH, "link add distance type bridge")
        stack.callback(network.ip, SWITCH, "link delete distance")
        network.ip(SWITCH, "link set distance up")
        network.ip(SWITCH, "link set near master switch up")
        network.ip(SWITCH, "link set far master distance up")

        stop = threading.Event()
        relay = threading.Thread(target=_relay, args=(near, far, one_way_seconds, stop))
        relay.start()
        stack.callback(relay.join)
        stack.callback(stop.set)

        network.ip(SWITCH, f"link set to-{host} master distance")
        stack.callback(network.ip, SWITCH, f"link set to-{host} master switch")
        yield


@contextmanager
def _tap(name: str) -> Iterator[int]:
    """The descriptor of a new device, which disappears when that is closed."""
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    try:
        fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH", name.encode(), TAP_WITHOUT_HEADER))
        yield descriptor
    finally:
        os.close(descriptor)


def _relay(near: int, far: int, seconds: float, stop: threading.Event) -> None:
    other_end = {near: far, far: near}
    under_way: deque[tuple[float, int, bytes]] = deque()
    while not stop.is_set():
        wait = under_way[0][0] - time.monotonic() if under_way else IDLE_SECONDS
        readable, _, _ = select.select(list(other_end), [], [], max(0.0, wait))
        for source in readable:
            frame = os.read(source, FRAME_BYTES)
            under_way.append((time.monotonic() + seconds, other_end[source], frame))
        while under_way and under_way[0][0] <= time.monotonic():
            _, target, frame = under_way.popleft()
            os.write(target, frame)
