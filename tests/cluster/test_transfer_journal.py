"""State transfer from the journal: what a node fetches, and what it rejects."""
import asyncio
import contextlib
import re
import shutil
import struct

from book import Book, Pulse, check_cluster, posted
from cluster import wait_until
from harness import case
from journal_transfer import (check_transferred, leftovers, mock_sender, other_journal, sealed,
                              victim_logs)
from kill_procedures import (PAD, SNAPSHOT_PAYMENTS, episode, folder, log_end, marked_corrupt, pay,
                             plain, stop, stop_after_snapshots)
from kill_sweep import DOWN, PEER, RAFT, SMALL_LOG, VICTIM
from node_logs import logged
from state_transfer import Weight, caught_up, slow_links, with_proxies

REAL_TIMEOUTS = True

NEWER_STATUS = 69
RECORDS = "payledger_transfer_records_total"


def reconfigure(cluster, raft):
    cluster.raft = raft
    cluster.write_config()


async def missing_a_snapshot(run, payments):
    """The victim has more than a megabyte of records, and misses a snapshot and so many more."""
    scene = await plain(run)
    cluster = scene.cluster
    reconfigure(cluster, RAFT)
    cluster.start()
    await pay(run, scene, SNAPSHOT_PAYMENTS, metadata=PAD)
    await stop(cluster)
    cluster.start(PEER, DOWN)
    if payments:
        await pay(run, scene, payments)
    client = await run.client(cluster, await cluster.wait_leader())
    for _ in range(10):
        await posted(client, scene.credit)  # each read is an entry without records
    await stop(cluster)
    reconfigure(cluster, SMALL_LOG)
    cluster.start(PEER, DOWN)
    await stop_after_snapshots(cluster, log_end(cluster, VICTIM))
    return scene


async def extended_by(run, payments):
    scene = await missing_a_snapshot(run, payments)
    cluster, file = scene.cluster, folder(scene.cluster) / "ledger/data.mdb"
    inode = file.stat().st_ino
    await check_transferred(run, scene)
    metrics = await cluster.metrics(VICTIM)
    assert (metrics["payledger_snapshots_installed_total"], metrics[RECORDS]) == (1, payments)
    assert await cluster.metric_sum("payledger_copies_served_total") == 1
    assert int(re.search(r"verifying it: bytes=(\d+)", cluster.log_text(VICTIM))[1]) < 10_000
    assert file.stat().st_ino == inode, "the ledger was replaced"


@case(90)
async def only_the_missed_records_are_fetched(run):
    await extended_by(run, 20)


@case(90)
async def a_node_that_missed_only_empty_entries_fetches_no_record(run):
    await extended_by(run, 0)


@case(90)
async def a_corrupt_ledger_is_replaced_without_a_leader(run):
    scene = await marked_corrupt(run)
    cluster, file = scene.cluster, folder(scene.cluster) / "ledger/data.mdb"
    inode, begin = file.stat().st_ino, len(cluster.log_text(VICTIM))
    cluster.start(PEER, VICTIM)
    await victim_logs(cluster, "serves clients at", begin)
    assert "the journal after seq 0" in cluster.log_text(VICTIM) and file.stat().st_ino != inode
    await check_transferred(run, scene)


@case(90)
async def a_ledger_that_no_peer_continues_is_replaced_and_preserved(run):
    other, scene = await other_journal(run), await plain(run)
    cluster, own = scene.cluster, folder(scene.cluster)
    await episode(run, scene, PEER, DOWN)
    shutil.copy(other.ledger / "data.mdb", own / "ledger/data.mdb")
    cluster.start(PEER, DOWN)
    await cluster.wait_leader()
    index = int(min([(await cluster.metrics(one))["payledger_raft_index"] for one in (PEER, DOWN)]))
    # As if its Raft snapshot were ahead of the ledger, which is no reason to distrust the ledger.
    (own / "needs-state").write_bytes(sealed(struct.pack("<8sIIQQQ32x", b"paylNEED", 1, 56,
                                                         index, 0, 1)))
    await check_transferred(run, scene)
    log = cluster.log_text(VICTIM)
    for peer in (PEER, DOWN):
        assert f"the journal of node {peer} does not continue the local ledger" in log, log
    assert "it is preserved in" in log and list(own.glob("ledger.kept-*/data.mdb"))


@case(90)
async def a_download_that_does_not_continue_is_deleted(run):
    other, scene = await other_journal(run), await marked_corrupt(run)
    download = folder(scene.cluster) / "ledger.download"
    download.mkdir()
    (download / "1.journal").write_bytes(other.as_from(scene.cluster))
    await check_transferred(run, scene)
    log = scene.cluster.log_text(VICTIM)
    assert "does not continue the download" in log and "rejected" not in log, log


@case(90)
async def an_offer_that_no_peer_serves_is_dropped_with_its_download(run):
    other, scene = await other_journal(run), await plain(run)
    cluster, own = scene.cluster, folder(scene.cluster)
    (own / "ledger.download").mkdir()
    (own / "ledger.download/1.journal").write_bytes(other.as_from(cluster))
    (own / "offered").write_bytes(sealed(struct.pack("<8sIIQQ", b"paylOFFR", 1, 16, 1, 10**6)))
    cluster.start(VICTIM)
    await victim_logs(cluster, "continuing with the local ledger")
    assert leftovers(cluster) == ["ledger.download"], "the leader may repeat its offer"
    cluster.start()
    await pay(run, scene, 1)

    async def removed():
        return not leftovers(cluster)
    await wait_until("the download to be removed", 20, removed)
    await check_transferred(run, scene)


@case(90)
async def a_corrupt_or_foreign_journal_changes_nothing(run):
    other, scene = await other_journal(run), await marked_corrupt(run)
    cluster, file = scene.cluster, folder(scene.cluster) / "ledger/data.mdb"
    good, before = other.as_from(cluster), file.read_bytes()
    for data, reason in ((good[:100] + bytes([good[100] ^ 1]) + good[101:], "is corrupt"),
                         (other.file, "belongs to another cluster"),
                         (sealed(good[:-64] + bytes(32)), "does not continue the digest")):
        begin = len(cluster.log_text(VICTIM))
        async with mock_sender(cluster, PEER, other.response(data)) as requests:
            cluster.start(VICTIM)
            await victim_logs(cluster, f"{reason}. Keeping the local ledger", begin)

            async def asked_the_other_twice(begin=begin):
                return cluster.log_text(VICTIM)[begin:].count(f"transfer from node {DOWN}:") >= 2
            await wait_until("further attempts", 20, asked_the_other_twice)
            cluster.kill(VICTIM)
            assert len(requests) == 1, "the sender was not ignored"
        assert leftovers(cluster) == ["needs-state"] and file.read_bytes() == before
    await check_transferred(run, scene)


@case(90)
async def an_invented_journal_is_never_replayed(run):
    other, scene = await other_journal(run), await marked_corrupt(run)
    cluster = scene.cluster
    begin = len(cluster.log_text(DOWN))
    cluster.start(DOWN)
    await logged(cluster, DOWN, "serves clients at", begin)  # /metrics responds earlier
    async with mock_sender(cluster, PEER, other.response(other.as_from(cluster))):
        cluster.start(VICTIM)
        await victim_logs(cluster, "replaying the transferred journal")
    log = cluster.log_text(VICTIM).partition("replaying the transferred journal")[0]
    assert f"transferred from node {PEER}: seq=" in log, "replayed an invented journal"
    await check_transferred(run, scene)
    await (await run.client(cluster, VICTIM)).refused("account.get", {"id": "mallory"}, "not_found")


@case(90)
async def a_node_exits_if_all_peers_have_a_newer_level(run):
    other, scene = await other_journal(run), await marked_corrupt(run)
    cluster, response = scene.cluster, other.response(other.file, level=99)
    async with mock_sender(cluster, PEER, response), mock_sender(cluster, DOWN, response):
        cluster.start(VICTIM)
        assert await cluster.wait_exit(VICTIM, 30) == NEWER_STATUS
    assert f"node {PEER} has a ledger from a newer version" in cluster.log_text(VICTIM)
    await check_transferred(run, scene)


@contextlib.asynccontextmanager
async def slow_download(run, raft=""):
    """Yields while a follower has stored the first of four files: (cluster, leader, follower,
    client, Weight, proxies)."""
    cluster = await with_proxies(run)
    cluster.raft += raft
    async with slow_links(cluster) as proxies:
        cluster.format()
        cluster.start()
        leader = await cluster.wait_leader()
        client = await run.client(cluster, leader)
        book = await Book.make(client)
        weight = Weight(book, await book.customer(client))
        await cluster.wait_equal()
        down = await cluster.follower()
        await cluster.terminate(down, 10)
        await weight.add(client, 12)
        for _ in range(70):  # more than snapshot_trailing
            await posted(client, weight.account)
        await weight.add(client, 1)
        for proxy in proxies.values():
            proxy.bytes_per_s = 2_000_000
        cluster.start(down)

        async def stored():
            text = (await asyncio.to_thread(cluster.http, down, "GET", "/readyz"))[2].decode()
            found = re.search(r"bytes received, at seq (\d+) of (\d+)", text)
            return found and 1000 < int(found[1]) < int(found[2])
        await wait_until("/readyz to show the first file", 60, stored)
        yield cluster, leader, down, client, weight, proxies


@case(180)
async def a_download_resumes_after_a_restart_with_another_peer(run):
    async with slow_download(run) as (cluster, _, down, _, weight, proxies):
        sender = int(re.findall(r"starting a state transfer from node (\d)",
                                cluster.log_text(down))[-1])
        cluster.kill(down, sender)
        for proxy in proxies.values():
            proxy.bytes_per_s = None
        begin = len(cluster.log_text(down))
        cluster.start(down)
        await logged(cluster, down, "the transferred ledger is intact", begin)
        await cluster.wait_leader(40)
        starts = re.findall(r"from node (\d): the journal after seq (\d+)",
                            cluster.log_text(down)[begin:])
        assert starts and all(int(peer) != sender and int(seq) > 1000 for peer, seq in starts)
        assert await posted(await run.client(cluster, down), weight.account) == weight.made
        assert not leftovers(cluster, down)


@case(300)
async def a_node_rejoins_although_the_peers_cut_their_logs_meanwhile(run):
    async with slow_download(run, "  copy_hold_mb = 64") as found:
        cluster, leader, down, client, weight, proxies = found
        cluster.pause(down)
        for proxy in proxies.values():
            proxy.bytes_per_s = None
        taken = "payledger_snapshots_taken_total"
        before = await cluster.metric_sum(taken, [leader])
        other = await weight.book.customer(client)
        async with Pulse(cluster, leader, weight.book.bank, other) as pulse:
            while await cluster.metric_sum(taken, [leader]) == before:
                await weight.add(client, 1)
            cluster.resume(down)
            await caught_up(cluster, down, 120)
        assert pulse.latencies and "whole copy" not in cluster.log_text(down)
        assert await posted(await run.client(cluster, down), weight.account) == weight.made
        await check_cluster(cluster)


@case(600, long_only=True)
async def a_long_round_is_followed_by_another(run):
    scene = await plain(run)
    cluster = scene.cluster
    cluster.start(PEER, DOWN)
    leader = await cluster.wait_leader()
    while (await cluster.metrics(leader))["payledger_seq"] < 1_001_000:
        await asyncio.to_thread(
            cluster.tool, "bench", "--node", f"127.0.0.1:{cluster.nodes[leader].client_port}",
            "--connections", "2", "--in-flight", "2", "--payments", "1000", "--seconds", "3",
            "--warmup", "0", timeout_s=120)
    await check_transferred(run, scene)
    assert cluster.log_text(VICTIM).count("fetching those that were added meanwhile") == 1
    assert (await cluster.metrics(VICTIM))["payledger_snapshots_installed_total"] == 2
