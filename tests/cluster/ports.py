"""Loopback ports for tests that run at the same time.

The port of a stopped node looks unused, so a probe is not enough. A process first claims a block of
ports by binding an abstract Unix socket, which the kernel releases when the process ends.
"""
import collections
import os
import socket
import threading

# Below the ephemeral range, so that no outgoing connection takes a port while its node is down.
PORT_MIN, PORT_END = 10000, 32000
BLOCK_PORTS = 100
CLAIMS_MAX = 15  # a process that needs more blocks releases its oldest

_claims: collections.deque[socket.socket] = collections.deque()
_unused: list[int] = []
_lock = threading.Lock()


def claim_block() -> range:
    for first in sorted(range(PORT_MIN, PORT_END, BLOCK_PORTS), key=lambda _: os.urandom(4)):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0payledger-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        _claims.append(claim)
        if len(_claims) > CLAIMS_MAX:
            _claims.popleft().close()
        return range(first, first + BLOCK_PORTS)
    raise OSError(f"other tests have claimed all ports from {PORT_MIN} to {PORT_END - 1}")


def can_bind(port: int) -> bool:
    """False also for a port in TIME_WAIT, which refuses connections as an unused one does."""
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_ports(count: int) -> list[int]:
    """Consecutive unused ports of 127.0.0.1 that no other test gets."""
    assert count <= BLOCK_PORTS
    ports: list[int] = []
    with _lock:
        for _ in range(PORT_END - PORT_MIN):
            if len(ports) == count:
                return ports
            if not _unused:
                _unused.extend(claim_block())
                ports = []
            port = _unused.pop(0)
            ports = [*ports, port] if can_bind(port) else []
    raise OSError(f"no {count} consecutive ports from {PORT_MIN} to {PORT_END - 1} are unused")
