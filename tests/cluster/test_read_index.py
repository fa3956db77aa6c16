"""Linearizable reads without a log entry, also at leaders that have been replaced."""
import asyncio
import time

from book import Book, posted
from client import payment
from harness import case
from proxy import proxied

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
            assert await posted(clients[count % 3], alice) == 5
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
        assert [await posted(reader, alice) for reader in readers] == [5] * len(readers)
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
