"""One careless client stops nobody, and a node without a quorum sends its clients away."""
import asyncio
import json

from api_keys import close, new_user, posted_code
from client import UNREADY_CLOSE
from cluster import patient, wait_until
from command_line import pay_tool
from harness import case
from raw import Raw

DESCRIPTORS = 512 + 2 * 16  # 16 connections for each worker
STREAMS = 120


@case(90)
async def leaked_streams_stop_nobody_and_status_names_the_user(run):
    cluster = run.cluster()
    cluster.format()
    cluster.start(prefix=("prlimit", f"--nofile={DESCRIPTORS}"))
    await cluster.wait_leader()
    close(cluster)
    keys = {user: new_user(cluster, user, "--role", "read", "--accounts", "*")
            for user in ("leaky", "good")}
    await cluster.wait_equal()
    streams = []

    async def stream(user):
        streams.append(await Raw.connect(cluster, 1))
        await streams[-1].send(f"GET /v1/events HTTP/1.1\r\nHost: localhost\r\n"
                               f"Authorization: Bearer {keys[user]}\r\n\r\n".encode())
        return (await streams[-1].head())[0]

    async def named_by_another_node():
        await stream("leaky")
        return any(problem["text"] == "node 1 is low on connections, and limits user leaky"
                   for problem in (await cluster.status(2))["problems"])

    try:
        assert [await stream("leaky") for _ in range(STREAMS)].count(200) == 32
        assert await stream("good") == 200
        events = streams[-1]
        assert await posted_code(cluster, 1, keys["good"]) == (200, None)
        await wait_until("the problem", 30, named_by_another_node, 0.2)
        assert "connection limit is reached; mostly those of user leaky" in cluster.log_text(1)
        assert cluster.http(1, "GET", "/livez")[0] == 200
        pay_tool(cluster, "user", "freeze", "leaky", node=1)
        assert b"leaky" in await asyncio.wait_for(events.reader.readline(), patient(20))
    finally:
        for one in streams:
            one.close()


@case(60)
async def a_node_that_stays_unready_closes_connections_whose_requests_fail(run):
    cluster = await run.started()
    failing, stale = await run.client(cluster, 1), await run.client(cluster, 1)
    http = await Raw.connect(cluster, 1)
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ledger.info"})
    cluster.kill(2, 3)

    async def http_closed():
        await http.send(f"POST /v1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n"
                        f"Content-Type: application/json\r\n\r\n{body}".encode())
        _, headers = await http.head(10)
        assert b'"retryable":true' in await http.reader.readexactly(int(headers["content-length"]))
        return headers.get("connection") == "close"

    async def websocket_closed():
        await failing.refused("ledger.info", retryable=True)
        return (await asyncio.wait([failing.reader], timeout=0.5))[0]

    await wait_until("Connection: close", 20, http_closed, 0.2)
    http.close()
    await wait_until("a close frame", 20, websocket_closed)
    assert (failing.close_code, failing.socket.close_reason) == UNREADY_CLOSE
    socket = stale.socket
    for _ in range(2):
        await stale.call("ledger.info", {"stale": True})
    assert stale.socket is socket
    await failing.call("ledger.info", {"stale": True})  # on a new connection
