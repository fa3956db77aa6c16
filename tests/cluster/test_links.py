"""Connections between nodes that stay open and pass nothing on: nobody resets them, the kernels
take what is sent. They must be noticed, and others made."""
import asyncio
import time

from book import Book, check_cluster
from client import payment
from cluster import wait_until
from harness import case
from proxy import proxied

REAL_TIMEOUTS = True


async def ready(cluster, number):
    code, _, text = await asyncio.to_thread(cluster.http, number, "GET", "/readyz")
    return code == 200, text


@case(60)
async def a_follower_whose_connections_hang_is_back_in_seconds(run):
    async with proxied(run) as (cluster, proxies):
        leader = await cluster.any_leader()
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
        assert time.monotonic() - begin < run.deadline(3)
        await cluster.wait_leader(10)
        assert time.monotonic() - begin < run.deadline(13)
        run.note(f"ready again after {time.monotonic() - begin:.1f} s")
        # Each direction reconnects on its own, so the one to the leader may still hang.
        await client.settled("payment.create", payment(book.bank, account, 1), 5)
        assert "does not arrive" in cluster.log_text(leader)
        await check_cluster(cluster)


@case(60)
async def all_connections_may_hang_at_once(run):
    async with proxied(run) as (cluster, proxies):
        client = await run.client(cluster, await cluster.any_leader())
        book = await Book.make(client)
        account = await book.customer(client, 500)
        for proxy in proxies.values():
            proxy.hang()
        begin = time.monotonic()
        await client.settled("payment.create", payment(book.bank, account, 1), 20)
        run.note(f"payments again after {time.monotonic() - begin:.1f} s")
        await cluster.wait_leader(10)
        await check_cluster(cluster)
