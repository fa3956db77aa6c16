"""The blocking HTTP transport: a pool of http.client connections."""
from __future__ import annotations

import contextlib
import http.client
import io
import ipaddress
import selectors
import signal
import socket
import sys
import threading
import time
from typing import Any, Callable
from urllib.parse import urlsplit

from ._json import Fields
from ._settings import Settings
from ._transport import IDLE_SECONDS, REPLY_BYTES_MAX, Attempt, Failure, read_response

Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)
# How to shut down a socket that another thread uses. That thread may still write, if only a TLS
# alert, and after SHUT_RDWR a write raises SIGPIPE.
WAKE_READER = socket.SHUT_RD if hasattr(signal, "SIGPIPE") else socket.SHUT_RDWR


def _left(deadline: float) -> float:
    seconds = deadline - time.monotonic()
    if seconds <= 0:
        raise socket.timeout
    return seconds


def start_thread(thread: threading.Thread) -> None:
    """Raises at exit, as Python 3.12 does. Earlier versions wait for a thread that never runs."""
    if sys.is_finalizing():
        raise RuntimeError("cannot start a thread while the interpreter exits")
    thread.start()


def _resolve(host: str, port: int, deadline: float) -> list[Any]:
    """getaddrinfo has no timeout, so a name is looked up in a short-lived thread."""
    found: list[Any] = []

    def look_up() -> None:
        try:
            found.append(socket.getaddrinfo(host, port, type=socket.SOCK_STREAM))
        except Exception as error:
            found.append(Failure(f"cannot resolve {host}: {error}"))

    try:
        ipaddress.ip_address(host)
        look_up()
    except ValueError:
        try:
            thread = threading.Thread(target=look_up, name="payledger-resolve", daemon=True)
            start_thread(thread)
        except Exception:  # no thread can start, so only the resolver's own timeout applies
            look_up()
        else:
            thread.join(_left(deadline))
    if not found:
        raise socket.timeout
    if isinstance(found[0], Failure):
        raise found[0]
    return list(found[0])


def _connect(host: str, port: int, deadline: float) -> socket.socket:
    addresses = _resolve(host, port, deadline)
    while True:
        family, kind, protocol, _, address = addresses.pop(0)
        try:
            with contextlib.ExitStack() as cleanup:
                sock = cleanup.enter_context(socket.socket(family, kind, protocol))
                sock.settimeout(_left(deadline) / (len(addresses) + 1))
                sock.connect(address)
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                cleanup.pop_all()
                return sock
        except OSError:
            if not addresses:
                raise


class _Reader(io.RawIOBase):
    def __init__(self, connection: Connection) -> None:
        self.connection = connection

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self.connection.sock.settimeout(_left(self.connection.deadline))
        return self.connection.sock.recv_into(buffer)


class Connection:
    """A socket as http.client sees it, with one deadline for a whole exchange."""

    def __init__(self, url: str, settings: Settings, deadline: float,
                 connected: Callable[[socket.socket], None] = lambda _: None) -> None:
        parts = urlsplit(url)
        tls = settings.tls if parts.scheme == "https" else None
        host, port = parts.hostname or "", parts.port or (443 if tls else 80)
        self.url, self.path, self.deadline = url, parts.path, deadline
        self.headers = {"Host": parts.netloc, **settings.headers}
        self.http = http.client.HTTPConnection(host, port)
        self.idle_since = 0.0
        self.sock = _connect(host, port, deadline)
        connected(self.sock)
        if tls:
            with self.sock as plain:
                plain.settimeout(_left(deadline))
                self.sock = tls.wrap_socket(plain, server_hostname=host)

    def sendall(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            self.sock.settimeout(_left(self.deadline))
            rest = rest[self.sock.send(rest):]

    def makefile(self, _mode: str) -> io.BufferedReader:
        return io.BufferedReader(_Reader(self))

    def close(self) -> None:
        """http.client calls this before it has read the body. The pool closes the socket."""

    def fresh(self) -> bool:
        return time.monotonic() - self.idle_since < IDLE_SECONDS

    def closed_by_peer(self) -> bool:
        with Selector() as selector:
            selector.register(self.sock, selectors.EVENT_READ)
            return bool(selector.select(0))

    def exchange(self, body: bytes) -> tuple[int, bytes, bool]:
        """Returns the status, the body, and whether the connection can be used again."""
        self.http.sock = self
        self.http.request("POST", self.path, body, self.headers)
        with self.http.getresponse() as response:
            text = response.read(REPLY_BYTES_MAX)
            if not response.isclosed() and response.read(1):
                raise Failure("the reply is too large")
            if response.length:
                raise Failure("the connection broke during the reply")
            return response.status, text, not response.will_close


class Pool:
    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.lock = threading.RLock()
        self.idle: list[Connection] = []
        self.following: set[Connection] = set()
        self.generation = 0  # of the idle connections
        self.closing = False

    def send(self, attempt: Attempt, end: float, following: bool) -> Fields:
        deadline = min(end, time.monotonic() + attempt.seconds)
        connection = self._take(attempt) or Connection(attempt.url, self.settings, deadline)
        connection.deadline = min(end, deadline + attempt.patience)
        reusable = False
        try:
            if following:
                with self.lock:
                    self.following.add(connection)
                    attempt.abandoned = self.closing
            _left(deadline)
            attempt.begin()
            status, body, complete = connection.exchange(attempt.body)
            reply = read_response(attempt, status, body)
            reusable = complete
            return reply
        finally:
            with self.lock:
                self.following.discard(connection)
                if reusable and not self.closing and attempt.generation == self.generation:
                    connection.idle_since = time.monotonic()
                    self.idle.append(connection)
                else:  # it may have an unread reply
                    connection.sock.close()

    def close(self) -> None:
        """Closes the idle connections and breaks those of follow loops. Others close after use."""
        with self.lock:
            self.closing = True
            for connection in self.following:
                with contextlib.suppress(OSError):
                    socket.socket.shutdown(connection.sock, WAKE_READER)
            self.drop_idle()

    def drop_idle(self) -> None:
        while self.idle:
            self.idle.pop().sock.close()

    def _take(self, attempt: Attempt) -> Connection | None:
        with self.lock:
            if attempt.generation > self.generation:
                self.generation = attempt.generation
                self.drop_idle()
            while self.idle and not self.idle[0].fresh():
                self.idle.pop(0).sock.close()
            for connection in self.idle[::-1]:
                if connection.url == attempt.url:
                    self.idle.remove(connection)
                    if not connection.closed_by_peer():
                        return connection
                    connection.sock.close()
        return None
