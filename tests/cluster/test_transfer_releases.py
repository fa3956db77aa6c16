"""State transfers to and from the programs of earlier releases, and across `cluster upgrade`."""
from harness import case
from journal_transfer import check_transferred, kill_in_transfer, leftovers
from kill_procedures import episode, folder, leave_behind, pay, plain, stop
from kill_sweep import DOWN, PEER, VICTIM
from releases import (EIGHTH, FIFTH, FOURTH, NINTH, SECOND, SEVENTH, SIXTH, TENTH, THIRD,
                      release_build)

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


async def both_directions(run, commit):
    old = release_build(commit)
    scene = await plain(run, old)
    assert "a whole copy of its ledger" in await transfer_between(run, scene, old, run.build)
    await transfer_between(run, scene, run.build, old)
    assert "gets a whole copy" in scene.cluster.log_text(PEER) + scene.cluster.log_text(DOWN)
    await check_transferred(run, scene)


@case(150)
async def with_the_second_release(run):
    await both_directions(run, SECOND)


@case(150)
async def with_the_third_release(run):
    await both_directions(run, THIRD)


async def journals_in_both_directions(run, commit):
    old = release_build(commit)
    scene = await plain(run, old)
    for senders, receiver in ((old, run.build), (run.build, old)):
        assert "the journal after" in await transfer_between(run, scene, senders, receiver)
    await check_transferred(run, scene)


@case(150)
async def with_the_fourth_release(run):
    await journals_in_both_directions(run, FOURTH)


@case(150)
async def with_the_fifth_release(run):
    await journals_in_both_directions(run, FIFTH)


@case(150)
async def with_the_sixth_release(run):
    await journals_in_both_directions(run, SIXTH)


@case(150)
async def with_the_seventh_release(run):
    await journals_in_both_directions(run, SEVENTH)


@case(150)
async def with_the_eighth_release(run):
    await journals_in_both_directions(run, EIGHTH)


@case(150)
async def with_the_ninth_release(run):
    await journals_in_both_directions(run, NINTH)


@case(150)
async def with_the_tenth_release(run):
    await journals_in_both_directions(run, TENTH)


@case(150)
async def the_journal_of_the_leader_is_preferred_to_a_whole_copy(run):
    old = release_build(THIRD)
    scene = await leave_behind(run, await plain(run, old))
    cluster = scene.cluster
    cluster.start(PEER)  # the victim asks this one first
    cluster.build = run.build
    cluster.start(DOWN)
    await cluster.wait_leader(40)
    await cluster.lead(DOWN)
    await check_transferred(run, scene)
    log = cluster.log_text(VICTIM)
    assert f"from node {DOWN}: the journal after" in log, log


@case(150)
async def a_transfer_keeps_the_level_and_crosses_an_upgrade(run):
    scene = await plain(run, release_build(THIRD))
    cluster = scene.cluster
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
    old = release_build(THIRD)
    scene = await plain(run, old)
    cluster = scene.cluster
    for is_corrupt in (False, True):  # the replay extends the ledger, or builds a new one
        cluster.build = run.build
        if is_corrupt:
            await episode(run, scene, PEER, DOWN)
            (folder(cluster) / "damaged").touch()
        else:
            await leave_behind(run, scene)
        await kill_in_transfer(run, cluster, "rename replay")
        cluster.start(VICTIM, build=old)
        await cluster.wait_leader(40)
        await pay(run, scene, 5)
        await stop(cluster)
        begin = len(cluster.log_text(VICTIM))
        await check_transferred(run, scene)
        log = cluster.log_text(VICTIM)[begin:]
        assert "stale marker file" in log and "needs a state transfer" not in log, log
        assert [path.name for path in folder(cluster).glob("ledger*")] == ["ledger"]
        await stop(cluster)
