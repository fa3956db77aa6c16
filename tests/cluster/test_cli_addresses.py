"""The command line takes the addresses that the libraries take, and trusts only a node's word."""
import asyncio
import json
import os

import websockets

from book import Book
from client import payment
from harness import case

USAGE, UNKNOWN = 2, 3
NO_VARIABLES = {"PAYLEDGER_NODES": "", "PAYLEDGER_CA": ""}


def tool(cluster, *words, **variables):
    return cluster.tool(*words, check=False, env={**NO_VARIABLES, **variables})


@case()
async def a_node_may_be_a_url(run):
    cluster = await run.common(nodes=1)
    at = f"127.0.0.1:{cluster.nodes[1].client_port}"
    for nodes in (f"http://{at}", f"HTTP://{at}/", f"ws://{at}/v1", f" http://{at}/v1/, {at} "):
        for done in (tool(cluster, "status", "--node", nodes),
                     tool(cluster, "status", PAYLEDGER_NODES=nodes)):
            assert done.returncode == 0, done
    assert tool(cluster, "status", "--node", f"http://{at}", PAYLEDGER_CA="none").returncode == 0
    for nodes in (f"ftp://{at}", "http://", f"http://{at}/?a", f"http://{at},https://{at}", ",",
                  f"http://user:secret@{at}", f"http://{at}/{'a' * 200}"):
        done = tool(cluster, "status", "--node", nodes)
        assert done.returncode == USAGE and "secret" not in done.stderr, done
    wanted = tool(cluster, "help", "pay").stdout
    for words in (("--node", at, "help", "pay"), ("--json", "help", "pay", "--node", at)):
        assert tool(cluster, *words).stdout == wanted != "", words
    assert tool(cluster, "--node", at, "help").stdout == tool(cluster, "help").stdout


@case()
async def an_https_url_verifies_the_node(run):
    cluster = await run.common(nodes=1, tls=True)
    words = ("status", "--timeout", "1000", "--node",
             f"https://127.0.0.1:{cluster.nodes[1].client_port}")
    for name in ("PAYLEDGER_CA", "SSL_CERT_FILE"):
        done = tool(cluster, *words[:1], *words[3:], **{name: os.path.join(cluster.pki, "ca.pem")})
        assert done.returncode == 0, done
    done = tool(cluster, *words, SSL_CERT_FILE="")
    assert done.returncode != 0 and "certificate" in done.stdout + done.stderr, done


@case()
async def a_proxys_own_reply_leaves_the_outcome_unknown(run):
    cluster = await run.common(nodes=1)
    client = await run.client(cluster)
    book = await Book.make(client)
    shop = await book.customer(client)
    for reply in ({"error": {"code": -32603, "message": "bad gateway"}}, {"result": None}):
        async def proxy(socket, *_, reply=reply):
            async for text in socket:
                request = json.loads(text)
                assert getattr(socket, "request", socket).path == "/ledger/v1"  # websockets 10, 15
                await client.call(request["method"], request["params"])
                await socket.send(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}))
        params = payment(book.bank, shop, 5)
        async with websockets.serve(proxy, "127.0.0.1", 0, subprotocols=["payledger.v1"]) as server:
            url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/ledger"
            done = await asyncio.to_thread(tool, cluster, "call", "payment.create",
                                           json.dumps(params), "--node", url, "--timeout", "2000")
        assert done.returncode == UNKNOWN, done
        assert (await client.call("payment.get", {"id": params["id"]}))["status"] == "posted"
