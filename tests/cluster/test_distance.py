"""The runbooks with a round trip of 300 ms between all nodes, and the preferred leader."""
import asyncio
import contextlib
import re
import time

from book import Book, Stream
from cluster import free_ports
from harness import case
from health import all_spare, reload, shown
from membership import add_nodes, ends_well, join, taken_in
from proxy import DistantProxy
from releases import daemon

REAL_TIMEOUTS = True

TRIP_S = 0.3
FAR = "heartbeat_ms = 50  election_timeout_ms = 2000"


async def move_away(stack, cluster, *numbers):
    for number, port in zip(numbers, free_ports(len(numbers))):
        cluster.node_lines[number] = f'peer_listen = "127.0.0.1:{port}"'
        proxy = DistantProxy(cluster.nodes[number].peer_port, port, TRIP_S)
        await proxy.start()
        stack.push_async_callback(proxy.close)
    cluster.write_config()


async def paying_far(run, stack, **options):
    cluster = run.cluster(nodes=3, **options)
    await move_away(stack, cluster, 1, 2, 3)
    cluster.format()
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader(40))
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(2)]
    stream = Stream(cluster, book, accounts)
    stream.start()
    await all_spare(cluster)
    return cluster, stream


async def replace(cluster):
    number = await cluster.follower()
    cluster.kill(number)
    await asyncio.to_thread(join, cluster, number)
    await taken_in(cluster, number)
    await all_spare(cluster)


def watch_alarms(cluster):
    """Returns a function that lists the problems which begin from now on, so a slow first election
    does not count. It leaves out one true alarm: the test's backup is on the disk of the data."""
    begin = {number: len(cluster.log_text(number)) for number in cluster.nodes}

    def alarms():
        logs = "".join(cluster.log_text(number)[begin.get(number, 0):] for number in cluster.nodes)
        return set(re.findall(r"problem\W+(\w+): (?!resolved)", logs)) - {"backup_same_disk"}
    return alarms


@case(150)
async def a_distant_node_is_replaced_under_load(run):
    async with contextlib.AsyncExitStack() as stack:
        cluster, stream = await paying_far(run, stack, raft=FAR)
        await replace(cluster)
        for number in cluster.nodes:
            await shown(cluster, number, "equal clocks and no lag", lambda status: all(
                abs(node["clock_offset_ns"]) < 50e6 and node["behind_seconds"] == 0
                for node in status["nodes"]))
        assert (await cluster.metrics(1))["payledger_round_trip_seconds"] >= TRIP_S - 0.01
        await stream.stop()
        await cluster.wait_equal()


async def runbooks(run, **options):
    async with contextlib.AsyncExitStack() as stack:
        cluster, stream = await paying_far(run, stack, **options)
        alarms = watch_alarms(cluster)

        async def command(*words):
            await asyncio.to_thread(cluster.tool, *words, "--node", cluster.url(1), timeout_s=90)
        # The links between the nodes pass through this event loop, so nothing may block it.
        await asyncio.to_thread(cluster.tool, "pki", "renew", "--dir", cluster.pki)
        await reload(cluster, 1, 2, 3)
        for number in (2, 3, 1):
            await command("cluster", "lead", str(number))
            await asyncio.to_thread(daemon, cluster, "backup", "--to", "backup", node=2)
            await all_spare(cluster)
        await stream.flowing(300)
        assert alarms() == set(), alarms()
        for how in ("stop", "kill"):
            leader, term, begin = await cluster.leader(), stream.newest_term, time.monotonic()
            if how == "kill":
                cluster.kill(leader)
            else:
                assert (await cluster.terminate(leader, 10))[0] == 0
            run.note(f"{how}: {await stream.term_above(term) - begin:.1f} s")
            cluster.start(leader)
            await all_spare(cluster, 60)
        await replace(cluster)
        add_nodes(cluster, 4, 5)
        await move_away(stack, cluster, 4, 5)
        await reload(cluster, 1, 2, 3)
        for number in (4, 5):
            await asyncio.to_thread(join, cluster, number)
        await command("cluster", "add", "4", "5")
        await all_spare(cluster)
        await command("cluster", "remove", "4", "5")
        for number in (4, 5):
            await cluster.wait_exit(number, 30)
        await all_spare(cluster)
        run.note(f"{len(stream.done)} payments; problems: {sorted(alarms())}")
        assert alarms() <= {"no_spare", "node_silent", "payments_stopped"}, alarms()
        await ends_well(run, cluster, stream)


@case(400, long_only=True)
async def the_runbooks_raise_no_false_alarm(run):
    await runbooks(run, raft=FAR)


@case(400, long_only=True)
async def they_also_work_with_default_timers_and_state_transfers(run):
    await runbooks(run, raft="snapshot_seconds = 10  snapshot_trailing = 256")


@case(150)
async def leadership_returns_to_the_preferred_node(run):
    cluster = await run.started(nodes=3)
    await cluster.lead(1)
    cluster.top = "preferred_leader = 4"
    cluster.write_config()
    assert "no such node" in daemon(cluster, "test", status=78)
    cluster.top = "preferred_leader = 3"
    cluster.write_config()
    await reload(cluster, 1, 2, 3)
    await shown(cluster, 1, "node 3 to lead", lambda status: status["leader"] == 3, 120)
