"""The asyncio client."""
from __future__ import annotations

import asyncio
import math
import time
from datetime import datetime
from typing import Any, Coroutine, Mapping, Sequence

from ._async_api import Api
from ._call import Call
from ._checks import OMITTED, check_amount, present
from ._errors import LedgerError, Refused
from ._flight import REQUESTS_MAX
from ._json import Fields
from ._lanes import AsyncRoute, Lane, PaymentLane
from ._listing import AsyncListing, Query
from ._settings import TIMEOUT_DEFAULT, Settings, required_key
from ._wrappers import check_result, needs_look_up, require_held, tallied, with_statuses
from .types import Event, EventListResult, EventType


class AsyncClient(Api):
    """An asyncio client of one cluster. It belongs to the event loop of its first call.

    Cancelling a write stops the wait, not the write: send it again with the same id.

    Args:
        nodes: http, https, ws or wss URLs, or HOST:PORT. Default: PAYLEDGER_NODES.
        key: the API key. Default: PAYLEDGER_KEY. An empty string sends no key. Prefer `with_key`.
        ca: PEM text of the CA that signed the nodes' certificates. With it, HOST:PORT means HTTPS.
            Default: the file in PAYLEDGER_CA, unless a node is an http or ws URL.
        timeout: the deadline of each call in seconds, including all retries.
        coalesce: whether concurrent payments travel in one request.
        in_order: start at the first node, fail over in the given order, and measure nothing.
    """

    def __init__(self, nodes: str | Sequence[str] | None = None, *, key: str = OMITTED,
                 ca: str | None = None, timeout: float = TIMEOUT_DEFAULT,
                 coalesce: bool = True, in_order: bool = False) -> None:
        super().__init__()
        try:
            from ._aiohttp import Transport
        except ModuleNotFoundError as error:
            raise ImportError("AsyncClient needs aiohttp: install payledger[async]") from error
        self._settings = Settings(nodes, key, ca, timeout, in_order)
        self._route = route = AsyncRoute(self._settings)
        self._transport = Transport(self._settings)
        self._plain = Lane(route, self._transport.send, REQUESTS_MAX)
        self._polls = Lane(route, self._transport.send, math.inf)
        self._payments = PaymentLane(route, self._transport.send) if coalesce else self._plain
        self._running: set[Call] = set()
        self._scales: dict[str, int] = {}
        self._loop: asyncio.AbstractEventLoop | None = None
        self._closed = False

    @classmethod
    def with_key(cls, key: str, nodes: str | Sequence[str] | None = None,
                 **options: Any) -> AsyncClient:
        """A client that uses this API key and no other. None or an empty key raises."""
        return cls(nodes, key=required_key(key), **options)

    def __repr__(self) -> str:
        return f"payledger.AsyncClient({self._settings.nodes})"

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def call(self, method: str, params: Mapping[str, Any] | None = None, *,
             timeout: float | None = None) -> Coroutine[Any, Any, Any]:
        """Calls any method, including one that is newer than this library."""
        return self._run(Call(method, {} if params is None else params, self._limit(timeout)))

    async def scale(self, code: str, *, timeout: float | None = None) -> int:
        """The number of decimals of a currency. The result is cached."""
        if code in self._scales:
            return self._scales[code]
        async for page in self.currency.list(timeout=timeout).pages():
            self._scales.update((one["code"], one["scale"]) for one in page["currencies"])
            if code in self._scales:
                return self._scales[code]
        raise Refused(f"the ledger has no currency {code}", "currency_not_found")

    def follow(
        self, *, from_: int | str | datetime | None = None, cursor: str | None = None,
        accounts: Sequence[str] | None = None, types: Sequence[EventType] | None = None,
        user: str | None = None, limit: int | None = None, timeout: float | None = None,
    ) -> AsyncListing[Event, EventListResult]:
        """Yields each event once and in order, until the client is closed.

        Outages are retried for ever, or for `timeout` seconds if that is given. Store the cursor
        in the same transaction as its effects.
        """
        fields = present([], [], {"from": from_, "cursor": cursor, "accounts": accounts,
                                  "types": types, "user": user, "limit": limit})
        outage = math.inf if timeout is None else timeout
        query = Query("event.list", "events", fields, outage, feed=True)
        return AsyncListing(query, self._run, lambda: self._closed)

    async def close(self) -> None:
        """Ends follow loops, rejects new calls, waits for running calls and closes the sockets."""
        self._own_loop()
        self._closed = True
        self._route.close()
        for call in self._running:
            if call.following:
                call.end(None, call.closed())
        if self._running:
            await asyncio.wait([call.waiter for call in self._running if call.waiter is not None])
        await asyncio.gather(*self._plain.tasks, *self._polls.tasks, *self._payments.tasks,
                             return_exceptions=True)
        await self._transport.close()

    def _limit(self, timeout: float | None) -> float:
        return self._settings.timeout if timeout is None else timeout

    def _call(self, method: str, fields: Fields, timeout: float | None) -> Any:
        return self.call(method, fields, timeout=timeout)

    async def _finish(self, method: str, fields: Fields, timeout: float | None) -> Any:
        while True:
            result = await self.call(method, fields, timeout=timeout)
            if result.get("cursor") is None:
                return result
            fields = {**fields, "cursor": result["cursor"]}

    def _list(self, method: str, member: str, fields: Fields, timeout: float | None) -> Any:
        query = Query(method, member, fields, self._limit(timeout))
        return AsyncListing(query, self._run, lambda: self._closed)

    def _tallied(self, method: str, fields: Fields, timeout: float | None) -> Any:
        async def run(call: Call) -> Any:
            return tallied(await self._run(call), fields["mode"], self._route.warn)
        return run(Call(method, with_statuses(fields), self._limit(timeout)))

    def _pay(self, name: str, fields: Fields, timeout: float | None, posts: bool) -> Any:
        check_amount(name, fields)
        call = Call("payment.create", fields, self._limit(timeout))
        call.posts = posts
        return self._run(call) if posts else self._run_checked(name, call)

    async def _run_checked(self, name: str, call: Call) -> Any:
        result = await self._run(call)
        check_result(name, result)
        if needs_look_up(name, result):
            try:
                hold = await self.payment.get(id=result["original"], timeout=call.timeout)
            except LedgerError as error:
                raise call.unknown(error) from error
            require_held(result, hold["status"])
        return result

    def _own_loop(self) -> asyncio.AbstractEventLoop:
        loop = asyncio.get_running_loop()
        if self._loop not in (None, loop):
            raise RuntimeError("this AsyncClient belongs to another event loop: create one client "
                               "for each loop, inside that loop")
        self._loop = loop
        return loop

    async def _run(self, call: Call) -> Any:
        loop = self._own_loop()
        if self._closed:
            raise call.closed()
        call.waiter = loop.create_future()
        call.deadline = time.monotonic() + call.timeout  # a coroutine may be awaited much later
        timer = None if call.timeout == math.inf else loop.call_later(
            call.timeout, self._route.expire, call)
        self._running.add(call)
        plain = self._polls if call.poll else self._plain
        (self._payments if call.method == "payment.create" else plain).add(call)
        try:
            await call.waiter
        finally:
            self._running.discard(call)
            if timer is not None:
                timer.cancel()
            if call.flight and (call.following or not call.ended):
                call.flight.leave(call, False)
        return call.outcome()
