"""A node whose clock is wrong leads: the ledger's time stays right, and payments go on."""
import json
import time
from datetime import datetime, timezone

from book import Book
from client import payment
from cluster import wait_until
from fake_clock import DAY_S, clocks
from harness import case

REAL_TIMEOUTS = True


def utc(seconds):
    return datetime.fromtimestamp(seconds, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


async def ahead_s(client, book, account):
    """Pays, in time; returns how far the payment's time is ahead of the true one."""
    sent = time.time()
    result = await client.call("payment.create", payment(book.bank, account, 1))
    shown = datetime.fromisoformat(result["time"][:19] + "+00:00").timestamp()
    return shown - min(max(shown, sent), time.time())  # a slow response is no clock error


@case(120)
async def a_wrong_clock_does_not_matter_where_it_leads(run):
    cluster = run.cluster()
    cluster.format()
    environment, shift = clocks(run, cluster)
    wrong = max(cluster.nodes)
    right = [number for number in cluster.nodes if number != wrong]
    shift(wrong, 300 * DAY_S)
    for number in cluster.nodes:
        cluster.start(number, env=environment(number))
    await cluster.lead(wrong)
    client = await run.client(cluster, wrong)
    book = await Book.make(client)
    account = await book.customer(client)
    assert abs(await ahead_s(client, book, account)) < 5
    in_time = payment(book.bank, account, 1, valid_until=utc(time.time() + 60))
    await client.call("payment.create", in_time)

    cluster.kill(right[0])  # one against one: nobody can say who is right
    assert abs(await ahead_s(client, book, account)) < 5

    async def held():
        return (await client.call("cluster.clock"))["state"] == "held"
    await wait_until("no majority agrees", 10, held)
    assert abs(await ahead_s(client, book, account)) < 5
    asked = f"127.0.0.1:{cluster.nodes[wrong].client_port}"
    shown = cluster.tool("cluster", "clock", "--node", asked).stdout
    assert "held" in shown and "300 days ahead" in shown, shown
    cluster.start(right[0], env=environment(right[0]))
    await cluster.wait_leader()

    for number in right:  # now a majority says so: only a person may agree
        shift(number, 300 * DAY_S)

    async def refused():
        reply = await client.call("cluster.clock")
        return reply["refused_ms"] > 299 * DAY_S * 1000
    await wait_until("the jump is refused", 30, refused)
    assert abs(await ahead_s(client, book, account)) < 5
    asked = f"127.0.0.1:{cluster.nodes[right[0]].client_port}"
    done = json.loads(cluster.tool("cluster", "clock", "--set", "--json", "--node", asked).stdout)
    assert done["refused_ms"] == 0, done
    assert abs(await ahead_s(client, book, account) - 300 * DAY_S) < 5


@case(90)
async def machines_without_a_battery_start_in_1970(run):
    """One of them, and after a power cut all: no certificate has begun there."""
    cluster = run.cluster()
    cluster.format()
    environment, shift = clocks(run, cluster)
    since_1970_s = int(time.time()) - 3600
    for wrong in ([max(cluster.nodes)], list(cluster.nodes)):
        cluster.kill(*cluster.nodes)
        for number in wrong:
            shift(number, -since_1970_s)
        for number in cluster.nodes:
            cluster.start(number, env=environment(number))
        await cluster.wait_leader()
        client = await run.client(cluster, wrong[0])
        book = await Book.make(client)
        await book.customer(client, 500)
        assert "before the start of this node's certificate" in cluster.log_text(wrong[0])
    for number in cluster.nodes:  # a time server answers
        shift(number, 0)
    account = await book.customer(client)

    async def right():
        return abs(await ahead_s(client, book, account)) < 5
    await wait_until("the right time", 30, right)
