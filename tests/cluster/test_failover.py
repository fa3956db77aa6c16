"""A dead leader is replaced without an election timeout, and a living one is not replaced."""
import asyncio
import os

from book import Book, Stream, check_stream
from client import payment
from cluster import free_ports, wait_until
from harness import case
from proxy import Proxy

REAL_TIMEOUTS = True

# No test lasts as long as this timeout, so it cannot be the cause of an election.
PATIENT = "heartbeat_ms = 25  election_timeout_ms = 600000"


async def start_patient(cluster):
    """Only node 1 has a short election timeout, so it leads. Returns its term."""
    cluster.format()
    eager = cluster.write_config(cluster.config_text().replace("600000", "4000"),
                                 os.path.join(cluster.dir, "eager.conf"))
    cluster.start(1, config=eager)
    cluster.start()
    assert await cluster.wait_leader(30) == 1
    return (await cluster.status(1))["term"]


@case(90)
async def a_killed_leader_is_replaced_without_a_timeout(run):
    cluster = run.cluster(raft=PATIENT)
    term = await start_patient(cluster)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    leader = 1
    for _ in range(3):
        cluster.kill(leader)
        successor = await cluster.wait_leader()
        client = await run.client(cluster, successor)
        paid = await client.settled("payment.create", payment(book.bank, account, 1))
        assert paid["term"] > term
        cluster.start(leader)
        leader, term = await cluster.wait_leader(), paid["term"]


@case(90)
async def resets_and_a_slow_leader_cause_no_election(run):
    inner = free_ports(3)
    cluster = run.cluster(raft=PATIENT, node_lines={
        number: f'peer_listen = "127.0.0.1:{port}"' for number, port in enumerate(inner, 1)})
    proxies = [Proxy(node.peer_port, port) for node, port in zip(cluster.nodes.values(), inner)]
    try:
        for proxy in proxies:
            await proxy.start()
        term = await start_patient(cluster)
        for reset, is_slow in ((proxies[:1], False), (proxies, False), (proxies, True)):
            accepted = proxies[0].accepted

            async def redialed(accepted=accepted):
                return proxies[0].accepted >= accepted + 2

            if is_slow:
                cluster.pause(1)
            for proxy in reset:
                proxy.reset()
            await wait_until("the followers to connect again", 10, redialed)
            await asyncio.sleep(0.6)  # an early election would have begun by now
            cluster.resume(1)
            assert await cluster.wait_leader() == 1
            assert [(await cluster.status(n))["term"] for n in cluster.nodes] == [term] * 3
    finally:
        for proxy in proxies:
            await proxy.close()


@case(60, real_timeouts=False)
async def payments_go_through_a_killed_leader(run):
    cluster = await run.started()
    client = await run.client(cluster)
    book = await Book.make(client)
    stream = Stream(cluster, book, [await book.customer(client, overdraft="unlimited")
                                    for _ in range(4)])
    stream.start()
    await stream.flowing(100)
    leader, term = await cluster.wait_leader(), stream.newest_term
    cluster.kill(leader)
    await stream.term_above(term)
    await stream.stop()
    cluster.start(leader)
    await cluster.wait_leader()
    await check_stream(cluster, await run.client(cluster, leader), stream)
