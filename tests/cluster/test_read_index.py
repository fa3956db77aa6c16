"""Linearizable reads without a log entry, also at leaders that have been replaced."""
import asyncio
import time

from book import Book, posted_at_once
from client import payment
from harness import case
from proxy import proxied

REAL_TIMEOUTS = True

READS = 300


@case(60)
async def reads_of_an_idle_ledger_write_next_to_nothing(run):
    async with proxied(run, nodes=3) as (cluster, _):
        clients = [await run.client(cluster, number) for number in cluster.nodes]
        book = await Book.make(clients[0])
        alice = await book.customer(clients[0], 5)
        before = await cluster.metric_sum("payledger_entries_proposed_total")
        begin = time.monotonic()
        for count in range(READS):
            assert await posted_at_once(clients[count % 3], alice) == 5
        entries = await cluster.metric_sum("payledger_entries_proposed_total") - before
        # One a second advances ledger time, and a confirmation may take too long.
        assert entries <= 5 + 10 * (time.monotonic() - begin) and entries < READS / 2, entries


async def replaced_leader(run, nodes, pauses):
    """The old leader keeps a minority."""
    async with proxied(run, nodes=nodes) as (cluster, proxies):
        old = await cluster.wait_leader()
        others = [number for number in cluster.nodes if number != old]
        minority = [old, *others[:nodes // 2 - 1]]
        readers = [await run.client(cluster, number) for number in minority]
        writer = await run.client(cluster, others[-1])
        book = await Book.make(writer)
        alice = await book.customer(writer, 5)
        assert [await posted_at_once(reader, alice) for reader in readers] == [5] * len(readers)
        for (one, other), proxy in proxies.items():
            proxy.hangs = float("inf") if (one in minority) != (other in minority) else 0

        def ask():
            return asyncio.gather(*(reader.reply("account.get", {"id": alice}, 30)
                                    for reader in readers))
        for number in minority if pauses else []:
            cluster.pause(number)
        early = ask()
        await writer.settled("payment.create", payment(book.bank, alice, 1))
        late = ask()
        await asyncio.sleep(0)
        for number in minority if pauses else []:
            cluster.resume(number)
        for reply in await early + await late:
            assert "error" in reply, f"a minority has served a read: {reply}"
        for proxy in proxies.values():
            proxy.hangs = 0
            proxy.reset()
        await cluster.wait_leader(40)
        healed = await run.client(cluster, old)
        assert (await healed.settled("account.get", {"id": alice}))["posted"] == "6"


@case(90)
async def a_partitioned_leader_of_three_serves_no_read(run):
    await replaced_leader(run, 3, pauses=False)


@case(90)
async def a_partitioned_leader_of_five_serves_no_read(run):
    await replaced_leader(run, 5, pauses=False)


@case(90)
async def a_paused_leader_of_three_serves_no_read(run):
    await replaced_leader(run, 3, pauses=True)


@case(90)
async def a_paused_leader_of_five_serves_no_read(run):
    await replaced_leader(run, 5, pauses=True)


@case(60)
async def an_idle_follower_reports_the_time_of_its_barrier(run):
    """The leader logs a later time, and the follower learns of that commit only at a heartbeat."""
    cluster = await run.started()
    leader = await run.client(cluster, await cluster.wait_leader())
    follower = await run.client(cluster, await cluster.follower())
    book = await Book.make(leader)
    paid = payment(book.bank, await book.customer(leader), 1)
    await leader.call("payment.create", paid)
    reads = [("ledger.info", {}), ("account.get", {"id": book.bank}), ("currency.list", {}),
             ("ledger.digest", {}), ("ledger.totals", {}),
             ("period.get", {}), ("account.list", {}), ("rule.list", {}),
             ("payment.list", {"account": book.bank}),
             ("account.statement", {"id": book.bank}), ("event.list", {}), ("mandate.list", {}),
             ("account.sum", {"currency": book.currency}), ("user.list", {}),
             ("payment.simulate", {"mode": "atomic", "items": [paid]})]
    old = []
    for method, params in reads:
        for client in follower, leader:
            present = (await leader.call("ledger.info"))["time"]
            if (await client.call(method, params))["time"] < present:
                old.append((method, "follower" if client is follower else "leader"))
    assert not old, f"these reads report a time before the one that the leader reported: {old}"
    present = (await leader.call("ledger.info"))["time"]
    assert (await follower.call("ledger.info"))["time"] > present
