"""Consumers: they follow the events from the beginning, and keep nothing but a cursor.

One stays at each node, whatever happens to it; one more wanders from node to node. Each connection
takes the next of the ways to follow. checkers/events.py judges what they were told.
"""

import asyncio
import contextlib
import itertools
import json
import time
import urllib.parse

from .client import ERRORS, MESSAGE_BYTES_MAX, RECONNECT_S, Link, Lost, cancel_all

WANDERER = "wanderer"
STAY_S = 4.0  # of a connection
WANDER_S = 0.7
POLL_PAUSE_S = 0.05


class Refused(Exception):
    """args[0] is the `data` of the node's error."""


async def _ask(link, method, params):
    reply = await link.call(method, params, STAY_S)
    if "error" in reply:
        raise Refused(reply["error"]["data"])
    return reply["result"]


# The ways to follow. Each yields (cursor, event), the event None where only the cursor moves.

async def _subscribe(url, cursor):
    async with await Link.open(url) as link:
        await _ask(link, "event.subscribe", {"from": 0, "cursor": cursor})
        async for text in link.socket:
            message = json.loads(text)
            params = message["params"]
            del params["subscription"]
            yield params["cursor"], params if message["method"] == "event" else None


async def _poll(url, cursor):
    async with await Link.open(url) as link:
        while True:
            page = await _ask(link, "event.list",
                              {"from": 0, "cursor": cursor, "wait": True, "limit": 1000})
            for event in page["events"]:
                yield event["cursor"], event
            cursor = page["cursor"]
            yield cursor, None
            await asyncio.sleep(POLL_PAUSE_S if page["end"] else 0)


async def _stream(url, cursor):
    place = urllib.parse.urlsplit(url)
    reader, writer = await asyncio.open_connection(place.hostname, place.port,
                                                   limit=MESSAGE_BYTES_MAX)
    try:
        query = "from=0" + (f"&cursor={cursor}" if cursor else "")
        writer.write(f"GET /v1/events?{query} HTTP/1.1\r\nHost: {place.netloc}\r\n\r\n".encode())
        status = int((await reader.readuntil(b"\r\n\r\n")).split()[1])
        if status != 200:
            raise Refused({"code": f"HTTP {status}", "retryable": status == 503})
        while True:
            event = json.loads(await reader.readuntil(b"\n"))
            yield event["cursor"], event
    finally:
        writer.transport.abort()


WAYS = {"subscribe": _subscribe, "poll": _poll, "stream": _stream}


class Consumers:
    def __init__(self, history, urls):
        """urls: {node name: url}"""
        self.history = history
        self.urls = urls
        self.first = {}  # seq -> the event as it was first told
        self.cursors = dict.fromkeys([*urls, WANDERER])
        self.closing = False
        self.tasks = {name: asyncio.ensure_future(self._follow(name, turn))
                      for turn, name in enumerate(self.cursors)}

    async def reach(self, seq, nodes, seconds):
        """Waits until the wanderer and those at these nodes have come so far, or given up."""
        deadline = time.monotonic() + seconds
        for name in (*nodes, WANDERER):
            while int((self.cursors[name] or "0").split("-")[0]) < seq \
                    and not self.tasks[name].done() and time.monotonic() < deadline:
                await asyncio.sleep(0.05)

    async def close(self):
        self.closing = True  # asyncio.wait_for may swallow a cancellation
        tasks, self.tasks = self.tasks.values(), {}
        for end in await cancel_all(tasks):
            if isinstance(end, Exception):
                self.history.cluster("problem", f"a consumer broke: {end!r}")

    async def _follow(self, name, first_turn):
        nodes, stay_s = (self.urls, WANDER_S) if name == WANDERER else ([name], STAY_S)
        turns = itertools.cycle(itertools.product(WAYS, nodes))
        for way, node in itertools.islice(turns, first_turn, None):
            if self.closing:
                return
            feed = {"consumer": name, "node": node, "way": way, "seqs": [], "differing": []}
            try:
                await asyncio.wait_for(self._take(feed, time.monotonic() + stay_s), stay_s)
            except Refused as refused:
                if not refused.args[0]["retryable"]:
                    feed["refused"] = refused.args[0]["code"]
                    return
            except (Lost, *ERRORS):
                pass
            finally:
                if feed["seqs"] or "refused" in feed:
                    self.history.cluster("feed", feed)
            await asyncio.sleep(RECONNECT_S)

    async def _take(self, feed, deadline):
        name = feed["consumer"]
        told = WAYS[feed["way"]](self.urls[feed["node"]], self.cursors[name])
        async with contextlib.aclosing(told):
            async for cursor, event in told:
                self.cursors[name] = cursor
                if event is not None:
                    self._note(feed, event)
                if self.closing or time.monotonic() > deadline:
                    return

    def _note(self, feed, event):
        feed["seqs"].append(event["seq"])
        first = self.first.setdefault(event["seq"], event)
        if first is event:
            self.history.cluster("event", event)
        elif first != event:
            feed["differing"].append(event)
