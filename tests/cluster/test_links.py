"""Connections between nodes that stay open and pass nothing on: nobody resets them, the kernels
take what is sent. They must be noticed, and others made."""
import asyncio
import contextlib
import time

from book import Book, check_cluster
from client import payment
from cluster import free_ports, wait_until
from harness import case
from proxy import Proxy


@contextlib.asynccontextmanager
async def proxied(run):
    """A running cluster, and {(from, to): the proxy through which one node dials another}."""
    cluster = run.cluster()
    cluster.format()
    ports = free_ports(40)
    proxies = {}
    try:
        for one in cluster.nodes:
            text = cluster.config_text()
            others = [node for node in cluster.nodes.values() if node.number != one]
            for node in others:
                port = ports.pop()
                proxies[one, node.number] = Proxy(port, node.peer_port)
                await proxies[one, node.number].start()
                text = text.replace(f'peer = "127.0.0.1:{node.peer_port}"',
                                    f'peer = "127.0.0.1:{port}"')
            cluster.start(one, config=cluster.write_config(text, f"{cluster.dir}/{one}.conf"))
        await cluster.wait_leader()
        yield cluster, proxies
    finally:
        for proxy in proxies.values():
            await proxy.close()


async def ready(cluster, number):
    code, _, text = await asyncio.to_thread(cluster.http, number, "GET", "/readyz")
    return code == 200, text


@case(60)
async def a_follower_whose_connections_hang_is_back_in_seconds(run):
    async with proxied(run) as (cluster, proxies):
        leader = await cluster.leader()
        victim = await cluster.follower()
        client = await run.client(cluster, victim)
        book = await Book.make(client)
        account = await book.customer(client, 500)
        proxies[leader, victim].hang()
        proxies[victim, leader].hang()
        begin = time.monotonic()

        async def not_ready():
            return not (await ready(cluster, victim))[0]
        await wait_until("the node to say that it serves nobody", 3, not_ready, 0.02)
        await cluster.wait_leader(10)
        run.note(f"ready again after {time.monotonic() - begin:.1f} s")
        # Each direction reconnects on its own, so the one to the leader may still hang.
        await client.settled("payment.create", payment(book.bank, account, 1), 5)
        assert "does not arrive" in cluster.log_text(leader)
        await check_cluster(cluster)


@case(60)
async def all_connections_may_hang_at_once(run):
    async with proxied(run) as (cluster, proxies):
        client = await run.client(cluster, await cluster.leader())
        book = await Book.make(client)
        account = await book.customer(client, 500)
        for proxy in proxies.values():
            proxy.hang()
        begin = time.monotonic()
        await client.settled("payment.create", payment(book.bank, account, 1), 20)
        run.note(f"payments again after {time.monotonic() - begin:.1f} s")
        await cluster.wait_leader(10)
        await check_cluster(cluster)
