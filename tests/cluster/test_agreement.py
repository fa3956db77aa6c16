"""Only results that a quorum has confirmed reach a snapshot, a peer's ledger or a complete backup.

Node 3 is away for so long that it needs a state transfer. Meanwhile node 1 leads, and one of the
two running nodes decides a payment wrongly."""
import asyncio
import contextlib
import pathlib
import signal

from backups import Backup, prepared
from book import posted
from client import Lost, RpcError, payment
from cluster import PATIENCE, wait_until
from harness import case
from journal_transfer import killed_after
from lmdb_pages import committed, counter_set, lose_write
from raft_files import Ledger, batches, closed_segments, flip
from waits import proceed, reported_wait

REAL_TIMEOUTS = True

SHORT_LOG = "snapshot_seconds = 1  snapshot_trailing = 1"
OUTVOTED = "differs from the majority's"
TRANSFERRED = "the transferred ledger is intact"
SNAPSHOTS = "payledger_snapshots_taken_total"
SCRUB_PASSES = "payledger_scrub_passes_total"


async def node_3_left_behind(run, top="", raft=SHORT_LOG):
    ledger = await Ledger.start(run, 1, raft=raft, top=top)
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(3)
    await ledger.pay(5)
    for number in (1, 2) if raft else ():
        await counted(cluster, number, SNAPSHOTS, 2)
    return ledger, await run.client(cluster, 1)


async def counted(cluster, number, metric, count):
    before = (await cluster.metrics(number))[metric]

    async def risen():
        return (await cluster.metrics(number))[metric] >= before + count
    await wait_until(f"{metric} of node {number} to rise", 20, risen)


async def write_lost(ledger, client, number, table, params):
    await ledger.cluster.wait_equal()
    before = await committed(ledger.cluster, number)
    await client.call("payment.create", params)
    await ledger.cluster.wait_equal()
    await counted(ledger.cluster, number, SCRUB_PASSES, 1)  # as in a ledger too large to scrub soon
    await lose_write(ledger.cluster, number, table, before)


async def follower_voids(run, raft=SHORT_LOG):
    """Node 2 has a wrong limit counter, and voids a valid hold. Returns the ledger and its id."""
    ledger, client = await node_3_left_behind(run, raft=raft)
    cluster = ledger.cluster
    await client.call("rule.create", {"id": "limit", "debit": ledger.account, "max": "2",
                                      "currency": ledger.book.currency, "per": "total"})
    first, second = (payment(ledger.account, ledger.book.bank, 1, hold_seconds=3600)
                     for _ in range(2))
    await client.call("payment.create", first)
    await cluster.wait_equal()
    await ledger.stop(2)  # a running node decides from its copy of the counter
    counter_set(cluster, 2, 2)
    cluster.start(2)
    await cluster.lead(1)
    client = await run.client(cluster, 1)
    await client.send("payment.create", second)  # no quorum confirms it yet
    await ledger.logged(2, "no majority agrees")
    return ledger, second["id"]


async def stands(ledger, hold):
    cluster = ledger.cluster
    await ledger.logged(2, TRANSFERRED)
    await cluster.wait_leader(60)
    await ledger.check()
    for number in cluster.running():
        client = await ledger.run.client(cluster, number)
        assert (await client.settled("payment.get", {"id": hold}))["status"] == "held"
    assert all(OUTVOTED not in cluster.log_text(number) for number in (1, 3))


@case(120)
async def a_copy_of_the_faulty_follower_is_no_second_opinion(run):
    ledger, hold = await follower_voids(run)
    await ledger.stop(1)
    ledger.cluster.start(3)
    await ledger.logged(3, TRANSFERRED)
    ledger.cluster.start(1)
    await stands(ledger, hold)


@case(120)
async def a_copy_of_the_faulty_leader_pays_no_order_twice(run):
    ledger, client = await node_3_left_behind(run)
    cluster = ledger.cluster
    orders = [payment(ledger.book.bank, ledger.account, 1, reference=name) for name in "abb"]
    await client.call("payment.create", orders[0])
    await write_lost(ledger, client, 1, "references", orders[1])
    ledger.paid += 2
    with contextlib.suppress(RpcError, Lost, asyncio.TimeoutError):
        await client.call("payment.create", orders[2], 1 / PATIENCE)
    await ledger.logged(2, "outcome differs")
    await ledger.stop(2)
    cluster.start(3)
    await ledger.logged(3, TRANSFERRED)
    cluster.start(2)
    await ledger.logged(1, TRANSFERRED)
    await ledger.check()
    assert OUTVOTED not in cluster.log_text(2)


@case(120)
async def a_lagging_node_breaks_the_tie(run):
    ledger, hold = await follower_voids(run)
    cluster = ledger.cluster

    async def log_is_kept():
        return (await cluster.metrics(2))["payledger_snapshot_wait_seconds"] >= 2
    await wait_until("a snapshot to wait for agreement", 20, log_is_kept)
    cluster.start(3)
    await stands(ledger, hold)


@case(120)
async def one_peer_is_enough_for_an_outvoted_node(run):
    ledger, hold = await follower_voids(run)
    cluster = ledger.cluster
    await ledger.stop(2)
    cluster.start(3)
    await cluster.wait_leader(40)
    await ledger.pay()
    cluster.start(2, env=killed_after(run, cluster, 2, "rename needs-state"))
    assert await cluster.wait_exit(2, 40) == -signal.SIGKILL
    cluster.kill(3)
    cluster.start(2)
    await stands(ledger, hold)


@case(120)
async def one_command_ends_a_tie_without_the_third_node(run):
    ledger, hold = await follower_voids(run)
    await reported_wait(ledger.cluster, 1, "no_agreement", 3)
    assert proceed(ledger.cluster, 1, 3).returncode == 0
    await stands(ledger, hold)


@case(120)
async def a_ledger_that_no_peer_can_replace_is_rebuilt_from_its_journal(run):
    ledger, client = await node_3_left_behind(run)
    cluster = ledger.cluster
    await write_lost(ledger, client, 2, "payment_ids", payment(ledger.book.bank, ledger.account, 1))
    ledger.paid += 1
    cluster.kill(1, 2)
    cluster.start(2, 3)
    await cluster.wait_leader(60)
    await ledger.check()
    assert "from its own journal" in cluster.log_text(2)


async def log_repaired(ledger, number):
    """Restarts the node with a corrupt entry that it has applied, and that node 3 lacks."""
    await ledger.stop(number)
    segment = max(closed_segments(ledger.cluster, number), key=lambda path: path.stat().st_size)
    flip(segment, batches(segment)[-2][1] + 4)
    ledger.cluster.start(number)
    await ledger.logged(number, "repaired the log")


@case(150)
async def the_snapshot_of_a_log_repair_is_not_agreed(run):
    ledger, hold = await follower_voids(run, raft="")
    cluster = ledger.cluster
    await ledger.stop(1)
    await log_repaired(ledger, 2)
    cluster.start(3)
    await reported_wait(cluster, 2, "no_agreement", 1)
    assert TRANSFERRED not in cluster.log_text(3)
    cluster.start(1)
    await cluster.wait_leader(90)
    await stands(ledger, hold)
    assert "no quorum confirms its snapshot" not in cluster.log_text(1)


@case(120)
async def the_operator_can_accept_an_unconfirmed_snapshot(run):
    ledger, _ = await node_3_left_behind(run, raft="")
    cluster = ledger.cluster
    marker = pathlib.Path(cluster.data_dir(2), "agreed")
    earlier = marker.read_bytes()
    await ledger.pay(5)
    await cluster.wait_equal()
    await ledger.stop(1)
    await log_repaired(ledger, 2)
    await ledger.stop(2)
    marker.write_bytes(earlier)  # as after a crash under load
    cluster.start(2, 3)
    assert proceed(cluster, await reported_wait(cluster, 2, "no_agreement", 1), 1).returncode == 0
    await cluster.wait_leader(60)
    await ledger.check()


@case(150)
async def an_agreed_history_corrects_the_backup(run):
    ledger, hold = await follower_voids(run)
    cluster, backup = ledger.cluster, Backup(ledger.cluster)
    await ledger.stop(1, 2)
    assert backup.add(2, check=False).returncode == 75
    wrong = backup.restore(prepared(run, nodes=1))
    unconfirmed = backup.add(1, check=False)
    assert unconfirmed.returncode == 75 and "other results" in unconfirmed.stderr, unconfirmed
    assert backup.restore(prepared(run, nodes=1)) == wrong
    cluster.start()
    await stands(ledger, hold)
    restored = prepared(run, nodes=1)
    assert backup.add(2) == await cluster.wait_equal() == backup.restore(restored)
    assert len(list(pathlib.Path(backup.dir).glob("*.outvoted"))) == 1
    restored.start()
    client = await run.client(restored, await restored.wait_leader())
    assert (await client.call("payment.get", {"id": hold}))["status"] == "held"
    assert await posted(client, ledger.account) == ledger.paid


@case(150)
async def a_backup_that_pays_an_id_twice_restores_all_before_it(run):
    ledger, client = await node_3_left_behind(run)
    cluster, backup = ledger.cluster, Backup(ledger.cluster)
    twice, beside = (payment(ledger.book.bank, ledger.account, 1) for _ in range(2))
    standby = prepared(run, nodes=1)
    assert backup.add(1) == backup.restore(standby)
    await write_lost(ledger, client, 1, "payment_ids", twice)
    agreed = await cluster.wait_equal()
    with contextlib.suppress(RpcError, Lost, asyncio.TimeoutError):
        await client.call("payment.batch", {"mode": "independent", "items": [beside, twice]},
                          1 / PATIENCE)
    await ledger.logged(2, "outcome differs")
    await ledger.stop(1, 2)
    assert backup.add(1, check=False).returncode == 75
    assert backup.check("--full").returncode == 65
    for target, *more in ((prepared(run, nodes=1),), (standby, "--continue")):
        done = target.daemon("restore", "--config", target.config, "--node", "1",
                             "--from", backup.dir, *more)
        assert done.returncode == 65 and f"--until-seq {agreed[0]}`" in done.stderr, done
        assert backup.restore(target, *more, "--until-seq", str(agreed[0])) == agreed
        target.start()
        await target.wait_leader()
    cluster.start()
    await ledger.logged(1, TRANSFERRED)
    await cluster.wait_leader(60)
    assert backup.add(2) == await cluster.wait_equal() == backup.restore(prepared(run, nodes=1))


async def upgraded_node_serves_its_old_snapshot(run, name):
    ledger = Ledger.of_case(run, name, 3, raft=SHORT_LOG)
    ledger.cluster.start(2, 3)
    await ledger.logged(3, TRANSFERRED)
    await ledger.check()


@case(120)
async def a_snapshot_from_before_the_upgrade_is_served(run):
    await upgraded_node_serves_its_old_snapshot(run, "old_snapshot")


@case(120)
async def a_snapshot_from_a_rollback_is_served(run):
    await upgraded_node_serves_its_old_snapshot(run, "rolled_back_snapshot")
