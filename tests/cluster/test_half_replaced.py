"""Half of the voters are replaced during a shrink, and the old machines return without node 1."""
import asyncio
import pathlib
import signal

from client import payment
from cluster import wait_until
from harness import case
from health import all_spare, shown
from journal_transfer import killed_after
from membership import join
from preload import preloaded
from raft_files import Ledger, batches, open_segment

REAL_TIMEOUTS = True


async def restart(ledger, number, env):
    await ledger.stop(number)
    ledger.cluster.start(number, env=env)
    await ledger.cluster.wait_leader()


async def stores_more(cluster, before):
    async def stored():
        return batches(open_segment(cluster, 1)) != before

    await wait_until("node 1 to store a change", 30, stored, 0.02)


async def replace_in_a_shrink(ledger, removed, replaced, absent=()):
    """Leader 1 removes the first node. The disks that are then replaced never store that."""
    cluster = ledger.cluster
    fault = pathlib.Path(cluster.dir, "fault")
    library = preloaded(ledger.run, cluster, "tests/cluster/faulty_disk.c")
    for number in replaced:
        await restart(ledger, number, {"LD_PRELOAD": library, "PAYLEDGER_TEST_FAULT": str(fault)})
    await cluster.lead(1)
    await ledger.pay()
    await cluster.wait_equal()
    before = batches(open_segment(cluster, 1))
    fault.write_text("h")
    await asyncio.to_thread(cluster.post, 1, "cluster.remove", {"nodes": removed})
    await ledger.logged(1, f"node {removed[0]} is being removed")
    await stores_more(cluster, before)
    cluster.kill(*replaced, *absent)
    for number in replaced:
        join(cluster, number)


def swap_disks(cluster, numbers):
    for number in numbers:
        own = pathlib.Path(cluster.data_dir(number))
        other, = own.parent.glob(f"{own.name}.[0-9]*")
        aside = own.rename(f"{own}-aside")
        other.rename(own)
        aside.rename(other)


async def old_machines_get_no_quorum(ledger, removed, replaced):
    cluster = ledger.cluster
    await replace_in_a_shrink(ledger, removed, replaced)
    await ledger.logged(1, "half of the voters have lost their disks", seconds=30)
    client = await ledger.run.client(cluster, await cluster.any_leader())
    await client.settled("payment.create", payment(ledger.book.bank, ledger.account, 1))
    ledger.paid += 1
    cluster.kill(*cluster.running())
    swap_disks(cluster, replaced)
    mark = len(cluster.log_text(removed[0]))
    cluster.start(removed[0], *replaced)

    async def decided():
        return await cluster.leader() or "no leader for" in cluster.log_text(removed[0])[mark:]

    await wait_until("an election to succeed or fail", 30, decided)
    assert await cluster.leader() is None, "the old machines are part of a second quorum"
    cluster.kill(*cluster.running())
    swap_disks(cluster, replaced)
    cluster.start()
    await all_spare(cluster, 40)
    await ledger.check()


@case(150, long_only=True)
async def one_of_two_voters(run):
    await old_machines_get_no_quorum(await Ledger.start(run), [2, 3], [3])


@case(150, long_only=True)
async def two_of_four_voters(run):
    await old_machines_get_no_quorum(await Ledger.start(run, nodes=5), [4, 5], [3, 5])


@case(150, long_only=True)
async def payments_of_the_old_quorum_outrank_an_unsent_change(run):
    """Node 1 must undo both its changes, and so take node 2 for a voter again."""
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await replace_in_a_shrink(ledger, [2, 3], [3])
    await stores_more(cluster, batches(open_segment(cluster, 1)))
    cluster.kill(1, 3)  # node 1 stands for election only after a timeout
    swap_disks(cluster, [3])
    cluster.start(3)
    await ledger.pay(3)
    cluster.start(1)
    await all_spare(cluster, 40)
    await restart(ledger, 1, None)
    await all_spare(cluster, 40)
    await ledger.check()


@case(150, long_only=True)
async def the_change_of_proceed_replaces_an_unsent_one(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await replace_in_a_shrink(ledger, [2, 3], [3])
    await stores_more(cluster, batches(open_segment(cluster, 1)))
    cluster.kill(1)
    await ledger.logged(2, "proceed --without 1", seconds=40)
    cluster.daemon("proceed", "--config", cluster.config, "--node", "2", "--without", "1",
                   check=True)
    await ledger.pay(3)
    cluster.start(1)
    await all_spare(cluster, 40)
    await ledger.stop(2)
    await ledger.check()


@case(150, long_only=True)
async def a_crash_before_the_change_is_stored_only_delays_it(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await restart(ledger, 1, {**killed_after(run, cluster, 1, "rename change"),
                              "PAYLEDGER_TEST_KILL_COUNT": "2"})
    await replace_in_a_shrink(ledger, [2, 3], [3])
    assert await cluster.wait_exit(1, 40) == -signal.SIGKILL
    cluster.start(1)
    await all_spare(cluster, 40)
    await ledger.check()


@case(150, long_only=True)
async def status_names_the_absent_node_whose_return_ends_the_wait(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await replace_in_a_shrink(ledger, [2, 3], [3], absent=[2])
    for number in (1, 3):
        status = await shown(cluster, number, "the wait", lambda one: "proceed" in one["summary"])
        assert "Node 1 waits for node 2" in status["summary"], status["summary"]
        assert "start node 2, or run `payledgerd proceed --without 3`" in status["summary"]
    cluster.start(2)
    await all_spare(cluster, 40)
    await ledger.check()
