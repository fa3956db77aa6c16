"""The synchronous client."""
from __future__ import annotations

import http.client
import math
import os
import socket
import threading
import time
from datetime import datetime
from typing import Any, Mapping, Sequence

from ._call import Call
from ._checks import OMITTED, check_amount, present
from ._errors import LedgerError, Refused
from ._flight import REQUESTS_MAX, Flight, Route
from ._http import Pool
from ._json import Fields
from ._listing import Listing, Query
from ._settings import TIMEOUT_DEFAULT, Settings, required_key
from ._sync_api import Api
from ._transport import Attempt, Failure, to_failure
from ._wrappers import check_result, needs_look_up, require_held, tallied, with_statuses
from .types import Event, EventListResult, EventType


class _Process:
    """The state that a child must not share with its parent after fork."""

    def __init__(self, settings: Settings) -> None:
        self.pid = os.getpid()
        self.pool = Pool(settings)
        self.slots = threading.Semaphore(REQUESTS_MAX)
        self.changed = threading.Condition()
        self.running: dict[Call, int] = {}  # each open call, with its thread


class Client(Api):
    """A thread-safe client of one cluster. It connects on first use. Create one and share it.

    A KeyboardInterrupt during a write leaves its outcome unknown: send it again with the same id.

    Args:
        nodes: http or https URLs, or HOST:PORT. Default: PAYLEDGER_NODES.
        key: the API key. Default: PAYLEDGER_KEY. An empty string sends no key. Prefer `with_key`.
        ca: PEM text of the CA that signed the nodes' certificates. With it, HOST:PORT means HTTPS.
            Default: the file in PAYLEDGER_CA, unless a node is an http or ws URL.
        timeout: the deadline of each call in seconds, including all retries.
        in_order: start at the first node, fail over in the given order, and measure nothing.
    """

    def __init__(self, nodes: str | Sequence[str] | None = None, *, key: str = OMITTED,
                 ca: str | None = None, timeout: float = TIMEOUT_DEFAULT,
                 in_order: bool = False) -> None:
        super().__init__()
        self._settings = Settings(nodes, key, ca, timeout, in_order)
        if any(url.startswith("ws") for url in self._settings.nodes):
            raise ValueError("Client speaks HTTP only: use http or https nodes, or AsyncClient")
        self._route = Route(self._settings)
        self._process = _Process(self._settings)
        self._scales: dict[str, int] = {}
        self._closed = False

    @classmethod
    def with_key(cls, key: str, nodes: str | Sequence[str] | None = None,
                 **options: Any) -> Client:
        """A client that uses this API key and no other. None or an empty key raises."""
        return cls(nodes, key=required_key(key), **options)

    def __repr__(self) -> str:
        return f"payledger.Client({self._settings.nodes})"

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def call(self, method: str, params: Mapping[str, Any] | None = None, *,
             timeout: float | None = None) -> Any:
        """Calls any method, including one that is newer than this library."""
        return self._run(Call(method, {} if params is None else params, self._limit(timeout)))

    def scale(self, code: str, *, timeout: float | None = None) -> int:
        """The number of decimals of a currency. The result is cached."""
        if code in self._scales:
            return self._scales[code]
        for page in self.currency.list(timeout=timeout).pages():
            self._scales.update((one["code"], one["scale"]) for one in page["currencies"])
            if code in self._scales:
                return self._scales[code]
        raise Refused(f"the ledger has no currency {code}", "currency_not_found")

    def follow(
        self, *, from_: int | str | datetime | None = None, cursor: str | None = None,
        accounts: Sequence[str] | None = None, types: Sequence[EventType] | None = None,
        user: str | None = None, limit: int | None = None, timeout: float | None = None,
    ) -> Listing[Event, EventListResult]:
        """Yields each event once and in order, until the client is closed.

        Outages are retried for ever, or for `timeout` seconds if that is given. Store the cursor
        in the same transaction as its effects.
        """
        fields = present([], [], {"from": from_, "cursor": cursor, "accounts": accounts,
                                  "types": types, "user": user, "limit": limit})
        outage = math.inf if timeout is None else timeout
        query = Query("event.list", "events", fields, outage, feed=True)
        return Listing(query, self._run, lambda: self._closed)

    def close(self) -> None:
        """Ends follow loops, rejects new calls, waits for running calls and closes the sockets."""
        process, me = self._here(), threading.get_ident()
        self._route.close()
        with process.changed:
            self._closed = True
            process.pool.close()
            process.changed.notify_all()
            # A signal handler cannot wait for the call that it interrupted.
            process.changed.wait_for(lambda: set(process.running.values()) <= {me})

    def _limit(self, timeout: float | None) -> float:
        return self._settings.timeout if timeout is None else timeout

    def _call(self, method: str, fields: Fields, timeout: float | None) -> Any:
        return self.call(method, fields, timeout=timeout)

    def _finish(self, method: str, fields: Fields, timeout: float | None) -> Any:
        while True:
            result = self.call(method, fields, timeout=timeout)
            if result.get("cursor") is None:
                return result
            fields = {**fields, "cursor": result["cursor"]}

    def _list(self, method: str, member: str, fields: Fields, timeout: float | None) -> Any:
        query = Query(method, member, fields, self._limit(timeout))
        return Listing(query, self._run, lambda: self._closed)

    def _tallied(self, method: str, fields: Fields, timeout: float | None) -> Any:
        result = self.call(method, with_statuses(fields), timeout=timeout)
        return tallied(result, fields["mode"], self._route.warn)

    def _pay(self, name: str, fields: Fields, timeout: float | None, posts: bool) -> Any:
        check_amount(name, fields)
        call = Call("payment.create", fields, self._limit(timeout))
        call.posts = posts
        result = self._run(call)
        check_result(name, result)
        if needs_look_up(name, result):
            try:
                hold = self.payment.get(id=result["original"], timeout=call.timeout)
            except LedgerError as error:
                raise call.unknown(error) from error
            require_held(result, hold["status"])
        return result

    def _here(self) -> _Process:
        inherited = self._process
        if inherited.pid != os.getpid():
            self._route.lock, self._route.survey = threading.RLock(), None
            self._process = _Process(self._settings)
            inherited.pool.drop_idle()
        return self._process

    def _run(self, call: Call) -> Any:
        process = self._here()
        try:
            with process.changed:
                if self._closed:
                    raise call.closed()
                process.running[call] = threading.get_ident()
            if call.poll:
                self._fly(process, call)
            elif process.slots.acquire(timeout=min(call.timeout, threading.TIMEOUT_MAX)):
                try:
                    self._fly(process, call)
                finally:
                    process.slots.release()
            else:
                self._route.expire(call)
        finally:
            with process.changed:
                process.running.pop(call, None)
                if self._closed:
                    process.changed.notify_all()
        return call.outcome()

    def _fly(self, process: _Process, call: Call) -> None:
        def stopped() -> bool:
            return call.following and self._closed

        self._route.collect()
        flight = Flight(self._route, [call])
        while attempt := flight.plan():
            outcome = self._exchange(process.pool, flight, attempt, call)
            if stopped():
                raise call.closed()
            if outcome is None:
                self._route.expire(call)
            elif wait := flight.land(attempt, outcome):
                wait = min(wait, call.deadline - time.monotonic())
                with process.changed:
                    if process.changed.wait_for(stopped, wait):
                        raise call.closed()

    @staticmethod
    def _exchange(pool: Pool, flight: Flight, attempt: Attempt,
                  call: Call) -> Fields | Failure | None:
        """Makes one attempt. Returns None if the call's deadline passed first."""
        try:
            return pool.send(attempt, call.deadline, call.following)
        except socket.timeout:
            return None if time.monotonic() >= call.deadline else flight.timed_out(attempt)
        except (OSError, http.client.HTTPException, Failure) as error:
            return to_failure(error)
