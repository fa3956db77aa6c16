"""Errors and warnings that must name their real cause."""
import asyncio
import os
import signal
import ssl

from backups import Backup, prepared
from book import Book
from client import payment
from cluster import wait_until
from command_line import Cli
from exit_statuses import USAGE
from harness import case


@case(60)
async def a_cursor_from_dropped_history_is_foreign(run):
    old = await run.started(nodes=1)
    client = await run.client(old, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    kept = (await client.call("event.list"))["cursor"]
    backup = Backup(old)
    backup.add(1)
    for _ in range(3):
        await client.call("payment.create", payment(book.bank, account, 1))
    reads = [("event.list", {"limit": 100}), ("account.statement", {"id": account, "limit": 1}),
             ("payment.list", {"account": account, "limit": 1})]
    for method, params in reads:
        params["cursor"] = (await client.call(method, params))["cursor"]
    lost = reads[0][1]["cursor"]
    reads += [("event.list", {"cursor": lost, "wait": True}), ("event.subscribe", {"cursor": lost}),
              ("event.list", {"cursor": lost, "order": "newest"})]

    new = prepared(run, nodes=1)
    backup.restore(new)
    new.start()
    client = await run.client(new, await new.wait_leader())
    for method, params in reads:
        for mode in ({}, {"stale": True}, {"min_seq": 1})[:1 if "subscribe" in method else 3]:
            await client.refused(method, {**params, **mode}, "cursor_foreign", retryable=False,
                                 param="cursor")
    assert (await asyncio.to_thread(new.http, 1, "GET", f"/v1/events?cursor={lost}"))[0] == 409
    assert (await client.call("event.list", {"cursor": kept}))["events"] == []


@case()
async def a_scale_that_differs_from_iso_4217_gets_a_warning(run):
    cluster = await run.started(nodes=1)
    node = f"127.0.0.1:{cluster.nodes[1].client_port}"
    for code, scale, standard in (("JPY", 2, 0), ("KWD", 2, 3), ("USD", 0, 2), ("CLF", 2, 4),
                                  ("EUR", 2, None), ("KRW", 0, None), ("XAU", 6, None),
                                  ("JPYC", 2, None)):
        done = cluster.tool("currency", "create", code, str(scale), "--node", node)
        assert f"ISO 4217 says {standard}" in done.stderr if standard is not None \
            else not done.stderr, done


@case()
async def a_new_ca_keeps_the_nodes_and_their_names(run):
    cluster = run.cluster()
    done = cluster.tool("pki", "init", "--dir", "new", check=False)
    assert done.returncode != 0 and "--nodes" in done.stderr, done
    cluster.tool("pki", "init", "--dir", "pki", "--nodes", "2", "--host", "2=two.example")
    cluster.tool("pki", "add", "--dir", "pki", "--nodes", "7", "--host", "7=seven.example")
    cluster.tool("pki", "revoke", "--dir", "pki", "--node", "2")
    cluster.tool("pki", "init", "--dir", "new")
    new = os.path.join(cluster.dir, "new")
    assert sorted(name for name in os.listdir(new) if name.endswith(".pem")) == [
        "ca.pem", "node1.pem", "node2.pem", "node7.pem"]
    for number, name in ((2, "two.example"), (7, "seven.example")):
        server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.load_cert_chain(f"{new}/node{number}.pem", f"{new}/node{number}.key")
        async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0,
                                              ssl=server) as listener:
            _, writer = await asyncio.open_connection(
                *listener.sockets[0].getsockname(), server_hostname=name,
                ssl=ssl.create_default_context(cafile=f"{new}/ca.pem"))
            writer.close()


@case(60)
async def a_revoked_key_is_logged_as_revoked(run):
    cluster = await run.started()

    async def linked():
        return "link to node 3 is up" in cluster.log_text(1)
    await wait_until("the link to node 3", 10, linked)
    cluster.tool("pki", "revoke", "--dir", cluster.pki, "--node", "3")
    cluster.signal(1, signal.SIGHUP)

    async def refused():
        return any("connection refused" in line and "revoked" in line
                   for line in cluster.log_text(1).splitlines())
    await wait_until("node 3 to be refused", 10, refused)
    log = cluster.log_text(1)
    assert "link to node 3 is down: the certificate's key is revoked" in log, log
    assert "no error" not in log and "node 3 is up" not in log.split("revoked", 1)[1], log


@case()
async def a_filter_without_a_match_and_a_date_out_of_range_are_named(run):
    cli = Cli(await run.common()).setup()
    assert "starts with nob" in cli.run("totals", "--prefix", "nob").stderr
    assert cli.run("totals", "--prefix", cli.alice).stderr == ""
    assert "there is no user nob" in cli.run("mandate", "list", "nob").stderr
    for option in (("--to", "9999-12-31"), ("--from", "1969-12-31"), ("--month", "9999-12")):
        assert "1970 to 2261" in cli.run("statement", cli.alice, *option, status=USAGE).stderr
