"""A default read includes the writes that precede it in its array or on its connection."""
import asyncio
import json

from book import Book, fresh
from client import payment
from harness import case
from raw import Raw

ROUNDS = 10


def request(number, method, params):
    return {"jsonrpc": "2.0", "id": number, "method": method, "params": params}


def script(book):
    """Steps of a method, its parameters and, for a read, what its result must show."""
    name = fresh("own-")
    first, hold = payment(book.bank, name, 5), payment(book.bank, name, 2, hold_seconds=600)
    items = [payment(book.bank, name, 1) for _ in range(3)]
    return [
        ("account.open", {"id": name, "currency": book.currency}, None),
        ("account.get", {"id": name}, lambda got: got["id"] == name),
        ("payment.create", first, None),
        ("account.get", {"id": name}, lambda got: int(got["posted"]) >= 5),
        ("payment.get", {"id": first["id"]}, lambda got: got["status"] == "posted"),
        ("payment.list", {"account": name}, lambda got: len(got["payments"]) >= 1),
        ("payment.batch", {"mode": "atomic", "items": items}, None),
        ("account.list", {"prefix": name}, lambda got: got["accounts"][0]["posted"] == "8"),
        ("account.statement", {"id": name}, lambda got: len(got["lines"]) >= 4),
        ("payment.create", hold, None),
        ("payment.get", {"id": hold["id"]}, lambda got: got["status"] == "held"),
        ("account.update", {"id": name, "state": "frozen"}, None),
        ("account.get", {"id": name}, lambda got: got["state"] == "frozen"),
        ("ledger.totals", {}, lambda got: True),
        ("ledger.info", {}, lambda got: True),
        ("ledger.digest", {}, lambda got: True),
        ("event.list", {"limit": 1}, lambda got: True),
    ]


async def as_array(cluster, number, _client, requests):
    _, _, body = await asyncio.to_thread(
        cluster.http, number, "POST", "/v1", json.dumps(requests),
        {"Content-Type": "application/json"}, 30)
    return json.loads(body)


async def as_websocket_array(_cluster, _number, client, requests):
    return await client.text(json.dumps(requests), 30)


async def as_messages(_cluster, _number, client, requests):
    return await asyncio.gather(*[await client.send(one["method"], one["params"])
                                  for one in requests])


async def as_pipelined_http(cluster, number, _client, requests):
    raw = await Raw.connect(cluster, number)
    head = "POST /v1 HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
    await raw.send("".join(f"{head}Content-Length: {len(text)}\r\n\r\n{text}"
                           for text in map(json.dumps, requests)).encode())
    replies = []
    for _ in requests:
        _, headers = await raw.head(30)
        replies.append(json.loads(await raw.reader.readexactly(int(headers["content-length"]))))
    raw.close()
    return replies


async def check(run, send):
    cluster = await run.common()
    book = await Book.make(await run.client(cluster))
    for number in cluster.nodes:
        client = await run.client(cluster, number)
        for _ in range(ROUNDS):
            steps = script(book)
            replies = await send(cluster, number, client,
                                 [request(f"r{i}", *step[:2]) for i, step in enumerate(steps)])
            written = 0
            for (method, _, shows), reply in zip(steps, replies, strict=True):
                assert "result" in reply, f"node {number}, {method}: {reply}"
                result = reply["result"]
                if shows is None:
                    written = max(written, result["seq"])
                else:
                    # The seq of a payment is that of its record, not of the state.
                    has_seq = method == "payment.get" or result["seq"] >= written
                    assert has_seq and shows(result), \
                        f"node {number}: {method} misses the write at seq {written}: {result}"


@case(60)
async def in_an_array(run):
    await check(run, as_array)
    await check(run, as_websocket_array)


@case(60)
async def on_a_websocket(run):
    await check(run, as_messages)


@case(60)
async def in_pipelined_http(run):
    await check(run, as_pipelined_http)
