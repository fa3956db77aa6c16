"""What a rolling restart relies on: an honest status, and a leader that stops without a gap."""
import asyncio
import random
import re
import signal

from book import Book, Stream, check_stream, posted
from client import payment
from cluster import wait_until
from harness import case

REAL_TIMEOUTS = True

MEBIBYTE = 1024 * 1024


async def wait_spare(cluster, spare):
    """Returns the moment that any node reports it, as an impatient script would."""
    async def reported():
        return any([(await cluster.status(number))["spare"] == spare
                    for number in cluster.running()])
    await wait_until(f"{spare} spare nodes", 30, reported, 0.005)


async def readyz(cluster, number):
    code, _, text = await asyncio.to_thread(cluster.http, number, "GET", "/readyz")
    return code, text.decode()


async def pay_heavily(client, book, account):
    items = [payment(book.bank, account, 1, metadata={"pad": random.randbytes(1500).hex()})
             for _ in range(100)]
    return await client.reply("payment.batch", {"mode": "independent", "items": items}, 30)


@case(90)
async def a_node_behind_the_log_counts_only_after_its_transfer(run):
    cluster = await run.started(nodes=3, raft="snapshot_mb = 1  snapshot_trailing = 4")
    leader = await cluster.any_leader()
    late, other = (number for number in cluster.nodes if number != leader)
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    account = await book.customer(client)
    await cluster.terminate(late)
    while (await cluster.metrics(leader))["payledger_snapshots_taken_total"] < 3:
        await pay_heavily(client, book, account)
    index = (await cluster.metrics(leader))["payledger_raft_index"]
    cluster.start(late)
    summaries = set()

    async def counted():
        status = await cluster.status(leader)
        summaries.add(status["summary"])
        signs = [status["spare"] == 1, status["up"] == 3, "any one" in status["summary"],
                 (await cluster.metrics(other))["payledger_spare_nodes"] == 1,
                 (await readyz(cluster, late))[0] == 200]
        return any(signs)
    await wait_until(f"node {late} to count", 60, counted, 0.005)
    assert (await cluster.metrics(late))["payledger_raft_index"] >= index
    assert "state transfer" in cluster.log_text(late)
    assert any(f"Node {late} is catching up" in summary for summary in summaries), summaries
    await cluster.terminate(other)
    await client.call("payment.create", payment(book.bank, account, 1))


async def restart_leaders(run, nodes, rounds):
    """Every stop must raise the term by one, and end only when the successor has won."""
    cluster = await run.started(nodes=nodes)
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    stream = Stream(cluster, book,
                    [await book.customer(client, overdraft="unlimited") for _ in range(4)], 30)
    for done in range(rounds):
        if done == rounds // 2:
            stream.start()
        leader = await wait_until("a leader", 10, cluster.leader, 0.005)
        term = (await cluster.status(leader))["term"]
        logged = len(cluster.log_text(leader))
        assert (await cluster.terminate(leader))[0] == 0
        roles = re.findall(r"role=\w+ term=(\d+) leader=(\d+)", cluster.log_text(leader)[logged:])
        assert roles and int(roles[-1][0]) == term + 1 and roles[-1][1] != "0", (done, roles)
        await wait_until("the stop to be noticed", 10, lambda: none_spare(cluster), 0.005)
        cluster.start(leader)
        await wait_spare(cluster, nodes // 2)
    await stream.flowing(10)
    await stream.stop()
    await check_stream(cluster, await run.client(cluster, await cluster.wait_leader()), stream)


async def none_spare(cluster):
    return all([(await cluster.status(number))["spare"] < len(cluster.nodes) // 2
                for number in cluster.running()])


@case(90)
async def three_nodes_hand_over_again_and_again(run):
    await restart_leaders(run, 3, run.rounds(10, 100))


@case(120)
async def five_nodes_hand_over_again_and_again(run):
    await restart_leaders(run, 5, run.rounds(14, 100))


def configure(cluster, number, old, new):
    """A configuration file for this node alone."""
    return cluster.write_config(cluster.config_text().replace(old, new),
                                f"{cluster.config}.{number}")


async def check_only_reads_work(run, cluster, book, account, words):
    async def refused():
        replies = [await asyncio.to_thread(cluster.post, number, "payment.create",
                                           payment(book.bank, account, 1))
                   for number in cluster.running()]
        return all(reply.get("error", {}).get("data", {}).get("code") == "storage_full"
                   for reply in replies)
    await wait_until("storage_full on every node", 10, refused)
    for number in cluster.running():
        async def reported(number=number):
            status = await cluster.status(number)
            return not status["payments_accepted"] and all(w in status["summary"] for w in words)
        await wait_until(f"node {number} to name {words}", 10, reported)
        assert await posted(await run.client(cluster, number), account) >= 0
        assert (await readyz(cluster, number))[0] == 200


@case(60)
async def payments_need_a_quorum_with_disk_space(run):
    """A reserve above any disk's size makes a node low on space. A reload changes the reserve."""
    cluster = run.cluster(nodes=3, top="disk_reserve_mb = 1")
    cluster.format()

    def reserve(number, megabytes):
        path = configure(cluster, number, "reserve_mb = 1\n", f"reserve_mb = {megabytes}\n")
        cluster.signal(number, signal.SIGHUP)
        return path
    for number in cluster.nodes:
        cluster.start(number, config=reserve(number, 1))
    leader = await cluster.wait_leader()
    first, second = (number for number in cluster.nodes if number != leader)
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    account = await book.customer(client)

    reserve(first, MEBIBYTE)
    await wait_until("no spare node", 10, lambda: none_spare(cluster))
    await client.call("payment.create", payment(book.bank, account, 1))
    reserve(second, MEBIBYTE)
    low = [f"Node {number} is low on storage (free disk space)" for number in (first, second)]
    await check_only_reads_work(run, cluster, book, account, low)
    reserve(second, 1)

    async def paid():
        return "result" in await client.reply("payment.create", payment(book.bank, account, 1))
    await wait_until("payments to resume", 10, paid)
    await cluster.terminate(second)
    await check_only_reads_work(run, cluster, book, account, [low[0], "unreachable"])


@case(90)
async def followers_with_a_small_map_do_not_fill_up(run):
    cluster = run.cluster(nodes=3)
    cluster.format()
    cluster.start(1)
    for number in (2, 3):
        cluster.start(number, config=configure(cluster, number, "map_mb = 2048", "map_mb = 32"))

    async def leads():
        await asyncio.to_thread(cluster.post, 1, "cluster.lead", {"node": 1})
        return await cluster.leader() == 1
    await wait_until("node 1 to lead", 20, leads, 0.2)
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    account = await book.customer(client)

    async def flood():
        code = None
        while code != "storage_full":
            reply = await pay_heavily(client, book, account)
            code = reply["error"]["data"]["code"] if "error" in reply else None
            handovers = ("unknown", "leadership_lost", "no_leader")  # of a leader that lacks CPU
            assert code in (None, "overloaded", "storage_full", *handovers), reply
            await asyncio.sleep(0.05 if code else 0)
    await asyncio.gather(*[flood() for _ in range(4)])
    await check_only_reads_work(run, cluster, book, account, ["is low on storage (raise map_mb"])
