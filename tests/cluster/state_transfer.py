"""Sets up a node that needs a state transfer, optionally over slow links."""
import asyncio
import contextlib
import random
import time

from book import Book
from client import payment
from cluster import free_ports, slow, wait_until
from proxy import Proxy

# So little log is kept that a few thousand payments leave a follower behind.
SMALL_LOG = "snapshot_mb = 1  snapshot_trailing = 64"
BATCH_ITEMS = 400
# libraft queues messages for an unreachable node, and drops them at a failed attempt to connect.
# A node that returns before that can still catch up from the queue. This is four such attempts.
QUEUE_DROPPED_S = 0.6


class Weight:
    """Makes the log and the state grow: batches of payments with much metadata."""

    def __init__(self, book, account):
        self.book = book
        self.account = account
        self.made = 0

    async def add(self, client, batches):
        for _ in range(batches):
            items = [payment(self.book.bank, self.account, 1,
                             metadata={"pad": "%030x" % random.getrandbits(120) * 100})
                     for _ in range(BATCH_ITEMS)]
            # Two nodes are left, and one that waits for its disk is no majority for a moment.
            result = await client.settled("payment.batch",
                                          {"mode": "independent", "items": items}, 60)
            assert all("result" in row for row in result["results"]), result["results"][0]
            self.made += BATCH_ITEMS


async def caught_up(cluster, number, seconds):
    """Waits until the node has applied what the leader has; returns the seconds it took."""
    begin = time.monotonic()

    async def equal():
        leader = await cluster.any_leader()
        wanted = (await cluster.metrics(leader))["payledger_seq"]
        values = await cluster.metrics(number)
        return values["payledger_seq"] >= wanted
    await wait_until(f"node {number} to catch up", seconds, equal, 0.1)
    took = time.monotonic() - begin
    await cluster.wait_leader()  # it may have the state before it knows who leads
    return took


async def prepared(run, batches, **options):
    """A cluster with one node down and the log moved beyond what is kept for it.

    Returns (cluster, leader, the node that is down, client of the leader, Weight)."""
    cluster = await run.started(raft=SMALL_LOG, **options)
    leader = await cluster.any_leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    weight = Weight(book, await book.customer(client))
    await weight.add(client, 1)
    down = next(number for number in cluster.nodes if number != leader)
    await cluster.wait_equal()
    before = await cluster.metric_sum("payledger_snapshots_taken_total", [leader])
    cluster.kill(down)
    await weight.add(client, batches)

    async def taken():
        return await cluster.metric_sum("payledger_snapshots_taken_total", [leader]) > before + 1
    await wait_until("the leader to take snapshots", 20, taken)
    await asyncio.sleep(slow(QUEUE_DROPPED_S))
    return cluster, await cluster.wait_leader(), down, client, weight


@contextlib.asynccontextmanager
async def slow_links(cluster):
    """Proxies in front of all nodes' peer ports."""
    proxies = {}
    try:
        for number, (listen, target) in cluster.proxied.items():
            proxies[number] = Proxy(listen, target)
            await proxies[number].start()
        yield proxies
    finally:
        for proxy in proxies.values():
            await proxy.close()


async def with_proxies(run):
    """A cluster whose peers reach each other through proxies; not yet started."""
    cluster = run.cluster(raft=SMALL_LOG)
    targets = free_ports(len(cluster.nodes))
    cluster.proxied = {}
    for node, target in zip(cluster.nodes.values(), targets):
        cluster.proxied[node.number] = (node.peer_port, target)
        cluster.node_lines[node.number] = f'    peer_listen = "127.0.0.1:{target}"'
    return cluster
