"""The asyncio transports, both on aiohttp: HTTP, and a pipelined WebSocket."""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import json
import weakref
from typing import Any

import aiohttp

from ._json import Fields
from ._settings import Settings
from ._transport import (ACCESS_CLASS, IDLE_SECONDS, REPLY_BYTES_MAX, Attempt, Failure,
                         parse_reply, read_response, status_failure, to_failure)

POLLS_MAX = 16  # the node's limit for one connection
CLOSE_SECONDS = 0.25
GREETING_ID = 0

_attempt: contextvars.ContextVar[Attempt] = contextvars.ContextVar("attempt")


class _Connector(aiohttp.TCPConnector):
    """Tells an attempt when it has a connection. A failure before that proves nothing was sent."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.generations: weakref.WeakKeyDictionary[Any, int] = weakref.WeakKeyDictionary()

    async def connect(self, *arguments: Any, **options: Any) -> Any:
        generation = _attempt.get().generation
        while True:
            connection = await super().connect(*arguments, **options)
            if self.generations.setdefault(connection.protocol, generation) >= generation:
                break
            connection.close()
        try:
            _attempt.get().begin()
        except Failure:
            connection.close()
            raise
        return connection


async def _reject_redirect(*_: object) -> None:
    raise status_failure(302)


class Link:
    """One WebSocket. It logs in, then matches replies to requests by id."""

    def __init__(self, url: str, session: aiohttp.ClientSession, key: str) -> None:
        self.url = url
        self.usable = True
        self.polls: set[int] = set()  # unanswered; the node counts them after the caller has left
        self.waiters: dict[int, asyncio.Future[Fields | Failure]] = {}
        self.received = 0
        self.socket: aiohttp.ClientWebSocketResponse | None = None  # set once logged in
        self.greeted = asyncio.Event()
        self.order = asyncio.Lock()  # no request overtakes those that waited for the login
        self.idle: asyncio.TimerHandle | None = None
        self.task = asyncio.create_task(self._run(session, key))

    async def send(self, attempt: Attempt) -> Fields:
        if self.idle:
            self.idle.cancel()
        waiter = self.waiters[attempt.id] = asyncio.get_running_loop().create_future()
        if attempt.poll:
            self.polls.add(attempt.id)
        received = self.received
        try:
            async with self.order:
                await self.greeted.wait()
            if self.socket is not None and not waiter.done():
                attempt.begin()
                await self.socket.send_str(attempt.body.decode())
            outcome: Fields | Failure = await waiter
        finally:
            del self.waiters[attempt.id]
            if not attempt.sent:
                self.polls.discard(attempt.id)
            # A socket that was silent for a whole attempt may be dead: new attempts get another.
            if attempt.timed_out and received == self.received:
                self.usable = False
            if not self.waiters and self.usable and self.socket is not None:
                self.idle = asyncio.get_running_loop().call_later(IDLE_SECONDS, self.close)
            elif not self.waiters:
                self.close()
        if isinstance(outcome, Failure):
            raise Failure(str(outcome), outcome.permanent)
        return outcome

    def retire(self) -> None:
        """Takes no more requests, and closes after the last reply."""
        if self.usable and not self.waiters:
            self.close()
        self.usable = False

    def close(self) -> None:
        self.usable = False
        if self.idle:
            self.idle.cancel()
        self.task.cancel()

    async def _run(self, session: aiohttp.ClientSession, key: str) -> None:
        ending: Fields | Failure = Failure("the WebSocket was closed")
        socket = None
        try:
            socket = await session.ws_connect(self.url, protocols=["payledger.v1"],
                                              max_msg_size=REPLY_BYTES_MAX)
            ending = await self._read(socket, key)
        except aiohttp.WSServerHandshakeError as error:
            ending = status_failure(error.status)
        except Exception as error:
            ending = to_failure(error)
        finally:
            self.usable = False
            self.greeted.set()
            for waiter in self.waiters.values():
                if not waiter.done():
                    waiter.set_result(ending)
            if socket is not None:
                with contextlib.suppress(Exception):
                    await asyncio.wait_for(socket.close(), CLOSE_SECONDS)

    async def _read(self, socket: aiohttp.ClientWebSocketResponse, key: str) -> Fields | Failure:
        """Returns what the remaining requests get: a refused login, or the end of the socket."""
        # A node that needs a key closes the socket on a long message before login. Without a key,
        # a short read finds that out, so that the caller gets login_required.
        greeting: Fields = {"method": "currency.list", "params": {"limit": 1, "stale": True}}
        if key:
            greeting = {"method": "session.login", "params": {"key": key}}
        await socket.send_str(json.dumps({"jsonrpc": "2.0", "id": GREETING_ID, **greeting}))
        async for message in socket:
            self.received += 1
            reply = parse_reply(message.data) if isinstance(message.data, str) else None
            if reply is None or not isinstance(reply.get("id"), int):
                continue
            if self.socket is not None:
                self.polls.discard(reply["id"])
                waiter = self.waiters.get(reply["id"])
                if waiter is not None and not waiter.done():
                    waiter.set_result(reply)
            elif "error" in reply and (key or reply["error"].get("code") == ACCESS_CLASS):
                return reply
            else:
                self.socket = socket
                self.greeted.set()
        return Failure(f"the WebSocket closed with code {socket.close_code}")


class Transport:
    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.sessions: dict[bool, aiohttp.ClientSession] = {}
        self.links: list[Link] = []
        self.generation = 0  # of the usable links

    async def send(self, attempt: Attempt) -> Fields:
        if attempt.url.startswith("ws"):
            return await self._link(attempt).send(attempt)
        _attempt.set(attempt)
        async with self._session(False).post(attempt.url, data=attempt.body, allow_redirects=False,
                                             headers=self.settings.headers) as response:
            body = bytearray()
            async for chunk in response.content.iter_any():
                body += chunk
                if len(body) > REPLY_BYTES_MAX:
                    raise Failure("the reply is too large")
        return read_response(attempt, response.status, bytes(body))

    async def close(self) -> None:
        for link in self.links:
            link.close()
        await asyncio.gather(*(link.task for link in self.links), return_exceptions=True)
        for session in self.sessions.values():
            await session.close()

    def _link(self, attempt: Attempt) -> Link:
        if attempt.generation > self.generation:
            self.generation = attempt.generation
            for link in self.links:
                link.retire()
        for link in self.links:
            full = attempt.poll and len(link.polls) >= POLLS_MAX
            if link.url == attempt.url and link.usable and not full:
                return link
        self.links = [link for link in self.links if not link.task.done()]
        self.links.append(Link(attempt.url, self._session(True), self.settings.key))
        return self.links[-1]

    def _session(self, websocket: bool) -> aiohttp.ClientSession:
        if websocket not in self.sessions:
            options: dict[str, Any] = {"ssl": self.settings.tls} if self.settings.tls else {}
            connector = (aiohttp.TCPConnector if websocket else _Connector)(
                limit=0, use_dns_cache=False, keepalive_timeout=IDLE_SECONDS, **options)
            trace: Any = aiohttp.TraceConfig()
            trace.on_request_redirect.append(_reject_redirect)  # ws_connect would follow it
            self.sessions[websocket] = aiohttp.ClientSession(
                connector=connector, cookie_jar=aiohttp.DummyCookieJar(),
                timeout=aiohttp.ClientTimeout(), trace_configs=[trace] if websocket else [])
        return self.sessions[websocket]
