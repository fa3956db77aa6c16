"""Measures all nodes in daemon threads. Both clients use it, so a busy event loop adds no time."""
from __future__ import annotations

import atexit
import contextlib
import http.client
import math
import os
import re
import signal
import socket
import sys
import threading
import time
import weakref
from dataclasses import dataclass, field

from ._http import WAKE_READER, Connection, start_thread
from ._settings import Settings

SAMPLES = 5  # on one connection; the fastest counts
SURVEY_SECONDS = 1.5
FORK_SECONDS = 0.1  # the longest wait for threads that have not connected
PAGE_BYTES_MAX = 4096


@dataclass
class Reading:
    """What one address has answered."""
    trip: float = math.inf  # in seconds; infinite unless the node is ready
    leads: bool = False
    opaque: bool = False  # it does not say which node it is
    names: set[str] = field(default_factory=set)


def in_uwsgi_master() -> bool:
    """Whether uWSGI may fork this process. It skips Python's hooks, so no thread may be running.

    Without --master, this is true of the first process until it has become a worker.
    """
    uwsgi = sys.modules.get("uwsgi")
    return hasattr(uwsgi, "worker_id") and not any(
        getattr(uwsgi, role)() for role in ("worker_id", "mule_id", "i_am_the_spooler")
        if hasattr(uwsgi, role))


def _linux_thread() -> int | None:
    return threading.get_native_id() if sys.platform == "linux" else None


class Survey:
    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.deadline = time.monotonic() + SURVEY_SECONDS
        self.stopped = False
        self.caller = _linux_thread()
        self.readings = [Reading() for _ in settings.nodes]
        self.sockets: dict[threading.Thread, socket.socket] = {}
        self.threads = [threading.Thread(target=self._run, args=pair, name="payledger-survey",
                                         daemon=True)
                        for pair in zip(settings.nodes, self.readings)]
        _surveys[id(self)] = self
        try:
            for thread in self.threads:
                start_thread(thread)
        except Exception:  # no thread can start
            self.stop()

    def done(self) -> bool:
        return self.stopped or not any(thread.is_alive() for thread in self.threads)

    def stop(self) -> None:
        """Ends the threads that have connected. The others will send nothing."""
        if self.done():
            return
        self.stopped = True
        for thread, sock in self.sockets.copy().items():
            with contextlib.suppress(OSError):
                sock.shutdown(WAKE_READER)
            thread.join(SURVEY_SECONDS)

    def _run(self, url: str, reading: Reading) -> None:
        def connected(sock: socket.socket) -> None:
            self.sockets[threading.current_thread()] = cleanup.enter_context(sock.dup())
            if self.stopped:
                sock.close()
                raise ConnectionAbortedError

        with contextlib.suppress(Exception), contextlib.ExitStack() as cleanup:
            # A write also raises SIGPIPE if the peer has closed. Linux sends it to the writing
            # thread. Under gevent that is the caller's thread, whose mask must not change.
            if _linux_thread() != self.caller:
                signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGPIPE})
            connection = Connection(re.sub("^ws", "http", url), self.settings, self.deadline,
                                    connected)
            cleanup.enter_context(connection.sock)
            self.probe(connection, reading)

    def probe(self, connection: Connection, reading: Reading) -> None:
        path, host = connection.path.removesuffix("v1") + "readyz", connection.headers["Host"]
        for _ in range(SAMPLES):
            begin = time.perf_counter()
            connection.sendall(f"GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
            with http.client.HTTPResponse(connection) as response:  # type: ignore[arg-type]
                response.begin()
                trip, role = time.perf_counter() - begin, response.getheader("Payledger-Role")
                if response.status != 200 or not role:
                    reading.trip, reading.opaque = math.inf, response.status != 503
                    return
                reading.trip, reading.leads = min(reading.trip, trip), role == "leader"
                reading.names.add(response.getheader("Payledger-Node", ""))
                response.read(PAGE_BYTES_MAX)


_surveys: weakref.WeakValueDictionary[int, Survey] = weakref.WeakValueDictionary()


@atexit.register
def _stop_all(seconds: float = 0) -> None:
    """No thread may be inside OpenSSL at an exit or a fork, or hold a resolver's lock at a fork."""
    deadline = time.monotonic() + seconds
    for reference in _surveys.valuerefs():
        if survey := reference():
            survey.stop()
            for thread in filter(threading.Thread.is_alive, survey.threads):
                thread.join(deadline - time.monotonic())


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=lambda: _stop_all(FORK_SECONDS))
