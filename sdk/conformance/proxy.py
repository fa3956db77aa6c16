"""A loopback proxy in front of a node, which records requests and injects faults."""
import asyncio
import contextlib
import json

import aiohttp
from aiohttp import web

from cluster import wait_until

DROP, TRUNCATE = "drop", "truncate"
CLASSES = {"unknown": -32015, "not_allowed": -32013, "key_unknown": -32013}


def error(code, **data):
    """An error reply as a node would send it."""
    number = CLASSES.get(code, -32014)
    retryable = number != -32013
    return {"error": {"code": number, "message": f"injected {code}", "data": {
        "code": code, "retryable": retryable, "recorded": None if code == "unknown" else False,
        **({"retry_after_ms": 1} if retryable else {}), **data}}}


def instead(fault):
    """A rule: the node does not get the request. A fault is a reply, a status, DROP or TRUNCATE."""
    async def rule(_request, _forward):
        return fault
    return rule


def after(fault):
    """A rule: the node executes the request, but the client gets the fault."""
    async def rule(_request, forward):
        await forward()
        return fault
    return rule


async def passing(_request, forward):
    return await forward()


class Gate:
    """A rule: the node executes the request, and the reply waits until the gate is opened."""

    def __init__(self):
        self.opened = asyncio.Event()
        self.open = self.opened.set
        self.held = 0

    async def __call__(self, _request, forward):
        reply = await forward()
        self.held += 1
        await self.opened.wait()
        return reply


def ids_of(request):
    return [item["id"] for item in request["params"].get("items", [request["params"]])]


class Proxy:
    """Request number n gets rules[n], and the last rule applies from then on."""

    def __init__(self, upstream, rules):
        self.upstream = upstream
        self.rules = list(rules) or [passing]
        self.requests = []
        self.tasks = set()
        self.transports = set()
        self.upstreams = []
        self.refusal = None  # an HTTP status for every request and handshake
        self.refused = 0
        self.location = upstream

    async def start(self):
        self.session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))
        self.server = await asyncio.get_running_loop().create_server(
            web.Server(self._handle, access_log=None), "127.0.0.1", 0, backlog=512)
        self.port = self.server.sockets[0].getsockname()[1]
        return self

    async def close(self):
        self.server.close()
        for transport in self.transports:
            transport.abort()
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)
        await asyncio.gather(*(one.close() for one in self.upstreams), return_exceptions=True)
        await self.session.close()

    async def saw(self, count):
        async def enough():
            return len(self.requests) >= count
        await wait_until(f"{count} requests at the proxy", 20, enough, 0.01)

    def _spawn(self, coroutine):
        task = asyncio.create_task(coroutine)
        self.tasks.add(task)
        return task

    async def _apply(self, text, forward):
        request = json.loads(text)
        if request["id"] == 0:  # the greeting on a WebSocket
            return await forward()
        rule = self.rules[min(len(self.requests), len(self.rules) - 1)]
        self.requests.append({**request, "bytes": len(text), "port": self.port,
                              "at": asyncio.get_running_loop().time()})
        found = await rule(request, forward)
        envelope = {"jsonrpc": "2.0", "id": request["id"]}
        return {**found, **envelope} if isinstance(found, dict) else found

    async def readyz(self, _request):
        """A client does not move to or from an address that hides /readyz."""
        return web.Response(status=404)

    async def _handle(self, request):
        if request.path.endswith("/readyz"):
            return await self._spawn(self.readyz(request))
        transport = request.transport
        self.transports.add(transport)
        if self.refusal:
            status, self.refused = self.refusal, self.refused + 1
            await request.content.read()
            return web.Response(status=status, headers={"Location": self.location},
                                text=f"rejected: {request.headers.get('Authorization')}")
        if request.method == "GET":
            return await self._socket(request)
        text = await request.content.read()
        if not text:  # the client gave up between the headers and the body
            return web.Response(status=400)
        headers = {name: request.headers[name] for name in ("Authorization", "Content-Type")
                   if name in request.headers}

        async def forward():
            async with self.session.post(self.upstream, data=text, headers=headers) as response:
                return json.loads(await response.read())
        found = await self._spawn(self._apply(text, forward))
        if isinstance(found, dict):
            return web.json_response(found)
        if isinstance(found, int):
            return web.Response(status=found, text="injected")
        if found == TRUNCATE:
            transport.write(b'HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{"jsonrpc":"2.0","res')
        transport.close()
        return web.Response()

    async def _socket(self, request):
        transport, waiting = request.transport, {}
        socket = web.WebSocketResponse(protocols=["payledger.v1"], max_msg_size=0, compress=False)
        await socket.prepare(request)

        async def read(upstream):
            async for message in upstream:
                reply = json.loads(message.data)
                waiting.pop(reply["id"]).set_result(reply)

        async def serve(upstream, text):
            async def forward():
                future = waiting[json.loads(text)["id"]] = asyncio.Future()
                await upstream.send_str(text)
                return await future
            found = await self._apply(text, forward)
            if isinstance(found, dict):
                with contextlib.suppress(ConnectionError):
                    return await socket.send_json(found)
            if found == TRUNCATE:
                transport.write(b'\x81\x63{"jsonrpc":"2.0","res')
            transport.close()

        upstream = await self.session.ws_connect(self.upstream, max_msg_size=0)
        self.upstreams.append(upstream)
        self._spawn(read(upstream))
        async for message in socket:
            if isinstance(message.data, str):
                self._spawn(serve(upstream, message.data))
        return socket


class Relay:
    """Passes bytes to a node. `change` may delay or rewrite those that the client sends."""

    def __init__(self, port, change):
        self.upstream_port, self.change, self.tasks = port, change, []

    async def start(self):
        self.server = await asyncio.start_server(
            lambda *streams: self.tasks.append(asyncio.create_task(self._serve(*streams))),
            "127.0.0.1", 0)
        self.port = self.server.sockets[0].getsockname()[1]
        return self

    async def close(self):
        self.server.close()
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)

    async def _serve(self, reader, writer):
        async def copy(source, sink, change=None):
            with contextlib.closing(sink), contextlib.suppress(ConnectionError):
                while data := await source.read(65536):
                    sink.write(await change(data) if change else data)
        with contextlib.closing(writer), contextlib.suppress(ConnectionRefusedError):
            upstream = await asyncio.open_connection("127.0.0.1", self.upstream_port)
            await asyncio.gather(copy(reader, upstream[1], self.change), copy(upstream[0], writer))
