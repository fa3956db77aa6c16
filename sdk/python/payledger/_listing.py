"""Lists and event feeds, as lazy iterables."""
from __future__ import annotations

import math
from typing import Any, AsyncIterator, Awaitable, Callable, Generic, Iterator, TypeVar

from ._call import Call
from ._errors import Unavailable
from ._json import Fields, decode, encode, loads
from ._settings import check_timeout
from .types import Event

PAGE_ROWS = 1000
Row = TypeVar("Row")
Page = TypeVar("Page")


class Query:
    """The parameters of a list. A `feed` has no end, and its timeout limits an outage."""

    def __init__(self, method: str, member: str, fields: Fields, timeout: float,
                 feed: bool = False) -> None:
        if feed and "from" not in fields and "cursor" not in fields:
            raise TypeError("follow needs from_ or cursor; from_=0 starts at the first event")
        self.method = method
        self.member = member
        self.fields: Fields = {"limit": PAGE_ROWS, **decode(loads(encode(fields).decode()))}
        self.timeout = check_timeout(timeout)
        self.feed = feed


class Pager:
    """The position of one loop over a query."""

    def __init__(self, query: Query) -> None:
        self.query = query
        self.fields = dict(query.fields)
        self.more = True
        self.outage = False

    def next_call(self) -> Call:
        query = self.query
        if not query.feed:
            return Call(query.method, self.fields, query.timeout)
        # A quiet ledger is no outage: the timeout starts when a poll fails, and then applies to a
        # request that does not wait.
        call = Call(query.method, {**self.fields, "wait": not self.outage},
                    query.timeout if self.outage else math.inf)
        call.following = True
        call.once = not self.outage and query.timeout != math.inf
        return call

    def advance(self, page: Fields) -> None:
        self.outage = False
        self.fields["cursor"] = page.get("cursor")
        if not self.query.feed:
            ended = self.query.method == "event.list" and page.get("end")
            self.more = page.get("cursor") is not None and not ended

    def survives(self, call: Call, error: Unavailable) -> bool:
        """Whether the loop goes on, or ends quietly, after this error."""
        self.more = error.code != "closed"
        self.outage = True
        return self.query.feed and (call.once or not self.more)


class Listing(Generic[Row, Page]):
    """A lazy list. Iterate over it for the rows, or over `pages()` for whole results."""

    def __init__(self, query: Query, run: Callable[[Call], Any],
                 closed: Callable[[], bool]) -> None:
        self._query, self._run, self._closed = query, run, closed

    def pages(self) -> Iterator[Page]:
        """Yields each page, empty ones too. Each call starts again at the first page."""
        pager = Pager(self._query)
        if self._closed():
            raise pager.next_call().closed()
        while pager.more:
            call = pager.next_call()
            try:
                page = self._run(call)
            except Unavailable as error:
                if pager.survives(call, error):
                    continue
                raise
            pager.advance(page)
            yield page

    def __iter__(self) -> Iterator[Row]:
        page: Any
        for page in self.pages():
            for row in page[self._query.member]:
                if self._query.feed and self._closed():
                    return
                yield row


class AsyncListing(Generic[Row, Page]):
    """A lazy list. Use `async for` on it for the rows, or on `pages()` for whole results."""

    def __init__(self, query: Query, run: Callable[[Call], Awaitable[Any]],
                 closed: Callable[[], bool]) -> None:
        self._query, self._run, self._closed = query, run, closed

    async def pages(self) -> AsyncIterator[Page]:
        """Yields each page, empty ones too. Each call starts again at the first page."""
        pager = Pager(self._query)
        if self._closed():
            raise pager.next_call().closed()
        while pager.more:
            call = pager.next_call()
            try:
                page = await self._run(call)
            except Unavailable as error:
                if pager.survives(call, error):
                    continue
                raise
            pager.advance(page)
            yield page

    async def __aiter__(self) -> AsyncIterator[Row]:
        page: Any
        async for page in self.pages():
            for row in page[self._query.member]:
                if self._query.feed and self._closed():
                    return
                yield row


def is_final_refusal(event: Event) -> bool:
    """Whether an event says that a payment is refused for good.

    An item of an aborted atomic batch also appears as `payment.refused`, but its id is still free
    and may be posted later.
    """
    return event["type"] == "payment.refused" and event["error"]["data"]["recorded"] is True
