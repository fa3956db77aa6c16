"""State transfers to and from release 0.6.3, and on the data of earlier releases."""
from backups import prepared
from book import Book
from harness import case
from journal_transfer import check_transferred, leftovers
from kill_procedures import episode, folder, leave_behind, plain, stop
from kill_sweep import DOWN, PEER, SMALL_LOG, VICTIM, Scene
from releases import TENTH, THIRD, extract_case, in_place, release_build

REAL_TIMEOUTS = True


async def transfer_between(run, scene, senders, receiver):
    """Returns what the receiver logged."""
    cluster = scene.cluster
    cluster.build = senders
    await leave_behind(run, scene)
    begin = len(cluster.log_text(VICTIM))
    cluster.start(PEER, DOWN)
    cluster.start(VICTIM, build=receiver)
    await cluster.wait_leader(40)
    await cluster.wait_equal(40)
    assert (await cluster.metrics(VICTIM))["payledger_snapshots_installed_total"] >= 1
    assert not leftovers(cluster)
    await stop(cluster)
    return cluster.log_text(VICTIM)[begin:]


@case(150)
async def with_the_last_release(run):
    old = release_build(TENTH)
    scene = await plain(run, old)
    for senders, receiver in ((old, run.build), (run.build, old)):
        assert "the journal after" in await transfer_between(run, scene, senders, receiver)
    await check_transferred(run, scene)


@case(150)
async def a_transfer_keeps_the_level_and_crosses_an_upgrade(run):
    cluster, _ = in_place(run, THIRD, raft=SMALL_LOG)
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    scene = Scene(cluster, book.bank, await book.customer(client), [])
    await episode(run, scene)
    assert "the journal after" in await transfer_between(run, scene, run.build, run.build)
    file = folder(cluster) / "ledger/data.mdb"
    before = file.read_bytes()
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    assert (await cluster.status(VICTIM))["level"] == 2
    level = (await client.settled("cluster.upgrade", {}))["level"]
    await stop(cluster)
    # An upgrade needs all nodes, so the victim gets back its ledger from before the upgrade.
    await leave_behind(run, scene)
    file.write_bytes(before)
    begin = len(cluster.log_text(VICTIM))
    await check_transferred(run, scene)
    assert "into the local ledger" in cluster.log_text(VICTIM)[begin:]
    assert (await cluster.status(VICTIM))["level"] == level > 2


@case(200)
async def a_rollback_and_a_later_upgrade_ignore_an_unfinished_transfer(run):
    for name in ("stale_replay", "stale_new_ledger"):
        cluster = prepared(run, nodes=3, raft=SMALL_LOG)
        facts = extract_case(name, cluster.dir)
        # Only an unpacked directory needs `moved`, which would not pass this marker.
        marker = (folder(cluster) / "replay").rename(f"{cluster.dir}/replay")
        for number in cluster.nodes:
            cluster.vouch(number, check=True)
        marker.rename(folder(cluster) / "replay")
        await check_transferred(run, Scene(cluster, **facts))
        log = cluster.log_text(VICTIM)
        assert "stale marker file" in log and "needs a state transfer" not in log, log
        assert [path.name for path in folder(cluster).glob("ledger*")] == ["ledger"]
        await stop(cluster)
