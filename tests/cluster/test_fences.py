"""A machine returns with another history, or with an incarnation that was replaced."""
import pathlib
import re
import shutil

from book import posted
from cluster import wait_until
from harness import case
from health import all_spare
from lmdb_pages import ledger_path
from membership import add_nodes, join
from raft_files import Ledger, closed_segments, raft_dir
from rollback import put_back
from state_transfer import Weight
from waits import proceed, reported_wait

REAL_TIMEOUTS = True

DIVERGED_STATUS = 76
LOST_ELECTIONS = 8
LOST_INDEX_MAX = 120


async def older_copies_make(ledger):
    await ledger.stop()
    for number in (2, 3):
        shutil.copytree(ledger.cluster.data_dir(number), f"{ledger.cluster.dir}/older{number}")


def older_copies_put_back(cluster):
    for number in (2, 3):
        put_back(f"{cluster.dir}/older{number}", cluster.data_dir(number))
        cluster.vouch(number, check=True)


async def forked(run):
    """Nodes 2 and 3 go on from an older point. Node 1 is down, with a snapshot beyond it."""
    ledger = await Ledger.start(run, payments=3, raft="snapshot_mb = 1\nsnapshot_trailing = 2")
    cluster = ledger.cluster
    await older_copies_make(ledger)
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    await Weight(ledger.book, ledger.account).add(client, 2)
    await ledger.logged(1, "snapshot index=")
    lost_seq, _ = await cluster.wait_equal()
    await ledger.stop()
    older_copies_put_back(cluster)
    cluster.start(2, 3)
    ledger.paid = 3
    await ledger.pay(5)
    await cluster.wait_equal()
    return ledger, lost_seq


@case(90)
async def a_node_of_another_history_is_no_part_of_a_quorum(run):
    ledger, lost_seq = await forked(run)
    cluster = ledger.cluster
    await ledger.stop(3)
    cluster.start(1)

    async def named():
        status = await cluster.status(2)
        return "ledgers differ" in status["summary"] and any(
            "node 1 has another history" in problem["text"] for problem in status["problems"])
    await wait_until("status to name the other history", 20, named)
    assert "error" in cluster.post(1, "account.get", {"id": ledger.account})

    # Node 3 must get node 2's ledger, and node 1 may neither send its own nor object.
    pathlib.Path(cluster.data_dir(3), "damaged").touch()
    cluster.start(3)
    assert await cluster.wait_exit(1, 30) == DIVERGED_STATUS
    await ledger.pay()
    assert await posted(await run.client(cluster, 3), ledger.account) == 9
    assert f"ends at seq {lost_seq}," in cluster.log_text(1)


@case(90)
async def only_the_later_history_offers_to_go_on(run):
    ledger, _ = await forked(run)
    cluster = ledger.cluster
    await ledger.stop(3)
    cluster.start(1)
    join(cluster, 3)
    assert await reported_wait(cluster, 2, "vote_withheld", 1) == 2
    assert "node 1, which has another history" in (await cluster.status(2))["summary"]
    assert "proceed" not in (await cluster.status(1))["summary"]
    assert proceed(cluster, 2, 1).returncode == 0
    assert await cluster.wait_exit(1, 30) == DIVERGED_STATUS
    assert await posted(await run.client(cluster, await cluster.wait_leader()), ledger.account) == 8


def snapshots(cluster, number):
    """The term and index of each, in libraft's order."""
    return sorted(tuple(map(int, path.name.split("-")[1:3]))
                  for path in raft_dir(cluster, number).glob("snap*.meta"))


def log_start(cluster, number):
    return min((int(path.name.split("-")[0]) for path in closed_segments(cluster, number)),
               default=0)


def last_term(cluster, number):
    return max(map(int, re.findall(r" term=(\d+)", cluster.log_text(number))))


async def elections_are_lost(run):
    """Node 1 is down, and seems only to lag. Its snapshots have later terms than the others'."""
    ledger = await Ledger.start(run, payments=3, raft="snapshot_seconds = 1")
    cluster = ledger.cluster
    await older_copies_make(ledger)
    for _ in range(LOST_ELECTIONS):
        before = snapshots(cluster, 1)[-1:]
        cluster.start()

        async def stored():
            return snapshots(cluster, 1)[-1:] != before
        await wait_until("node 1 to take a snapshot", 30, stored)
        await ledger.stop()
    older_copies_put_back(cluster)
    cluster.raft = "snapshot_mb = 1\nsnapshot_trailing = 2"
    cluster.write_config()
    cluster.start(2, 3)
    # A log that has node 1's indexes would show the other history, and so would an earlier term.
    await ledger.pay(LOST_INDEX_MAX)
    client = await run.client(cluster, await cluster.wait_leader())
    weight = Weight(ledger.book, await ledger.book.customer(client))
    while min(log_start(cluster, 2), log_start(cluster, 3)) <= LOST_INDEX_MAX:
        await weight.add(client, 1)
        await ledger.pay(3)
    cluster.raft = ""
    cluster.write_config()
    term = 0
    while term <= last_term(cluster, 1):
        await ledger.stop()
        cluster.start(2, 3)
        term = (await cluster.status(await cluster.wait_leader()))["term"]
    await ledger.pay()
    await cluster.wait_equal()
    assert snapshots(cluster, 1)[-1][0] > max(snapshots(cluster, 2) + snapshots(cluster, 3))[0]
    return ledger


@case(120)
async def a_snapshot_of_a_lower_term_replaces_those_of_the_lost_history(run):
    ledger = await elections_are_lost(run)
    cluster = ledger.cluster
    cluster.start(1)
    await all_spare(cluster, 40)
    await ledger.check()
    await ledger.stop(1)
    cluster.daemon("check", "--config", cluster.config, "--node", "1", check=True)
    cluster.start(1)
    await ledger.check()
    assert "Check the disk" not in cluster.log_text(1)


@case(150, long_only=True)
async def a_node_that_rejects_the_other_history_keeps_its_own(run):
    """It counts nodes 4 and 5, which were never added, so it finds no majority."""
    ledger, _ = await forked(run)
    cluster = ledger.cluster
    client = await run.client(cluster, await cluster.wait_leader())
    await Weight(ledger.book, ledger.account).add(client, 6)
    own = pathlib.Path(ledger_path(cluster, 1))
    before = own.stat().st_ino
    add_nodes(cluster, 4, 5)
    join(cluster, 4)
    cluster.start(1)

    async def rejected():
        return "does not contain this node's history" in cluster.log_text(1)
    await wait_until("node 1 to reject the ledger", 60, rejected)
    assert cluster.http(1, "GET", "/readyz")[0] == 503
    await ledger.stop(1, 4)
    assert own.stat().st_ino == before
    del cluster.nodes[4], cluster.nodes[5]
    cluster.write_config()
    join(cluster, 1)
    await all_spare(cluster, 60)
    await ledger.pay()
    await cluster.wait_equal()


@case(90)
async def a_copy_of_a_replaced_disk_cannot_rejoin(run):
    """It would take its successor's place. Both disks have joined, so neither is the first."""
    ledger = await Ledger.start(run, payments=3)
    cluster, own = ledger.cluster, ledger.cluster.data_dir(3)
    for name in ("first", "second"):
        await ledger.stop(3)
        shutil.copytree(own, f"{cluster.dir}/{name}")
        join(cluster, 3)
        await cluster.wait_leader(40)
        await ledger.pay()
        await cluster.wait_equal()
    await ledger.stop(3)
    shutil.move(own, f"{cluster.dir}/third")
    shutil.move(f"{cluster.dir}/second", own)
    cluster.start(3)
    await ledger.logged(3, "the node was replaced", count=4)
    await ledger.stop(3)
    assert not pathlib.Path(own, "raft.old").exists()
    shutil.rmtree(own)
    shutil.move(f"{cluster.dir}/third", own)
    cluster.start(3)
    await ledger.pay()
