"""Data directories with files from two moments, or from another node or cluster."""
import pathlib
import re
import shutil
import struct

from book import check_cluster, posted
from cluster import wait_until
from exit_statuses import DATA_STATUS
from harness import case
from membership import taken_in
from node_logs import logged
from raft_files import checksum
from rollback import filled, pay, rest
from state_transfer import SMALL_LOG, Weight

REAL_TIMEOUTS = True


def folder(cluster, number):
    return pathlib.Path(cluster.data_dir(number))


def keep(cluster, number, name):
    return shutil.copytree(folder(cluster, number), pathlib.Path(cluster.dir, name))


def replace(source, target):
    shutil.rmtree(target)
    shutil.copytree(source, target)


def second_pass(cluster, number, first):
    """As `rsync -a` without --delete; the copy then takes the place of the original."""
    shutil.copytree(folder(cluster, number), first, dirs_exist_ok=True)
    shutil.rmtree(folder(cluster, number))
    first.rename(folder(cluster, number))


def check(cluster, number):
    return cluster.daemon("check", "--config", cluster.config, "--node", str(number))


def closed(raft):
    """[(first index, last index, path)] of the closed segments, in order."""
    return sorted((*map(int, path.name.split("-")), path) for path in raft.glob("0*"))


def segment_name(first, last):
    return f"{first:016}-{last:016}"


def segment_of(term, entry):
    head = struct.pack("<QQB3xI", 1, term, 1, len(entry))
    return struct.pack("<QII", 1, checksum(head), checksum(entry)) + head + entry


@case(90)
async def a_copy_in_two_passes_loses_no_payment(run):
    cluster, book, account = await filled(run, 50)
    leader = await cluster.wait_leader()
    client = await run.client(cluster, leader)
    for number in set(cluster.nodes) - {leader}:
        first = keep(cluster, number, "first")
        await rest(cluster, number)
        second_pass(cluster, number, first)
        cluster.vouch(number, check=True)
        cluster.start(number)
        await cluster.wait_leader()
    await pay(client, book, account, 40)
    await rest(cluster, leader)
    assert await posted(await run.client(cluster, await cluster.wait_leader()), account) == 90
    cluster.start(leader)
    await cluster.wait_leader()
    await check_cluster(cluster)
    assert not any("rejoins as" in cluster.log_text(number) for number in cluster.nodes)


@case(60)
async def a_stale_segment_is_found_after_its_original_is_gone(run):
    """`check` reports it and changes nothing; the start repairs it, without a peer."""
    cluster, book, account = await filled(run, 5, nodes=1, raft=SMALL_LOG)
    raft = folder(cluster, 1) / "raft"
    stale = (raft / "open-1").read_bytes()
    client = await run.client(cluster, 1)
    weight = Weight(book, account)
    while min(path.name for path in raft.iterdir()) < segment_name(3, 0):
        await weight.add(client, 1)
        await pay(client, book, account, 70)
    total = await posted(client, account)
    cluster.kill(1)
    for name in ("open-1", "open-99"):  # before and after the true one
        assert not (raft / name).exists()
        (raft / name).write_bytes(stale)
    done = check(cluster, 1)
    assert done.returncode == DATA_STATUS and "open-1 is stale" in done.stderr, done
    assert (raft / "open-1").exists()
    cluster.start(1)
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 1)
    assert await posted(client, account) == total + 1
    assert (raft / "stale-open-1").read_bytes() == (raft / "stale-open-99").read_bytes() == stale
    await check_cluster(cluster)


@case(60)
async def accept_loss_refuses_a_survivor_with_mixed_files(run):
    """The stale segment has overwritten the one with the last acknowledged payments."""
    cluster, book, account = await filled(run, 5, nodes=1)
    stale = (folder(cluster, 1) / "raft/open-1").read_bytes()
    await rest(cluster, 1)
    earlier = keep(cluster, 1, "earlier")
    cluster.start(1)
    await pay(await run.client(cluster, await cluster.wait_leader()), book, account, 5)
    cluster.kill(1)
    survivor = folder(cluster, 1).rename(pathlib.Path(cluster.dir, "survivor"))
    replace(earlier / "ledger", survivor / "ledger")
    segment = survivor / "raft/open-1"
    whole = segment.read_bytes()
    restore = ("restore", "--config", cluster.config, "--node", "1", "--from", str(survivor),
               "--accept-loss")
    segment.write_bytes(stale)
    done = cluster.daemon(*restore)
    assert done.returncode == DATA_STATUS and "open-1 is stale" in done.stderr, done
    segment.write_bytes(whole)
    cluster.daemon(*restore, check=True)
    cluster.start(1)
    assert await posted(await run.client(cluster, await cluster.wait_leader()), account) == 10


def mixtures(own, earlier, peer, foreign):
    """(what is done to the directory `own`, the words of the refusal)."""
    raft = own / "raft"

    def take(source, pattern):
        for path in (source / "raft").glob(pattern):
            shutil.copy(path, raft)

    def without_owner():
        replace(foreign / "raft", raft)
        (raft / "owner").unlink(missing_ok=True)

    def overlap():
        first, last, path = closed(raft)[-1]
        shutil.copy(path, raft / segment_name(first + 1, last + 1))

    def repeat():
        first, last, path = closed(raft)[-1]
        shutil.copy(path, raft / segment_name(last + 1, 2 * last + 1 - first))

    def gap():
        *_, before, last = closed(raft)
        before[2].unlink()
        last[2].rename(raft / "open-1")

    def foreign_segment():
        shutil.copy(closed(foreign / "raft")[-1][2], raft / "open-1")

    return ((lambda: replace(peer / "raft", raft), "belongs to node 2"),
            (lambda: replace(foreign / "raft", raft), "another cluster"),
            (without_owner, "do not belong together"),
            (lambda: replace(foreign / "ledger", own / "ledger"), "do not belong together"),
            (lambda: take(foreign, "snapshot-*"), "snapshot-.* different logs"),
            (lambda: take(earlier, "metadata*"), "term and vote are lost"),
            (lambda: replace(earlier / "raft", raft), "lost its tail"),
            (overlap, "overlap"), (repeat, "does not continue"), (gap, "are missing"),
            (foreign_segment, "open-1 (is stale|does not continue)"))


@case(120)
async def check_and_moved_refuse_files_that_do_not_belong_together(run):
    cluster, book, account = await filled(run, 5)
    await rest(cluster, *cluster.nodes)
    earlier = keep(cluster, 1, "earlier")
    for _ in range(2):
        cluster.start()
        await pay(await run.client(cluster, await cluster.wait_leader()), book, account, 5)
        await cluster.wait_equal()
        await rest(cluster, *cluster.nodes)
    other, other_book, other_account = await filled(run, 8, nodes=1, name="other", raft=SMALL_LOG)
    await Weight(other_book, other_account).add(await run.client(other, 1), 2)

    async def has_snapshot():
        return list(folder(other, 1).glob("raft/snapshot-*[0-9]"))
    await wait_until("a snapshot", 20, has_snapshot)
    await rest(other, 1)
    own, whole = folder(cluster, 1), keep(cluster, 1, "whole")
    for mix, words in mixtures(own, earlier, folder(cluster, 2), folder(other, 1)):
        replace(whole, own)
        mix()
        identity = (own / "identity").read_bytes()
        done = check(cluster, 1)
        assert done.returncode == DATA_STATUS and re.search(words, done.stderr), (words, done)
        if "is stale" not in done.stderr:
            done = cluster.vouch(1)
            assert done.returncode == DATA_STATUS and re.search(words, done.stderr), (words, done)
            assert (own / "identity").read_bytes() == identity
    # The log brings an earlier ledger up to date, and an earlier release wrote no owner.
    replace(whole, own)
    replace(earlier / "ledger", own / "ledger")
    (own / "raft/owner").unlink()
    assert check(cluster, 1).returncode == 0
    cluster.vouch(1, check=True)
    cluster.start()
    await cluster.wait_leader()
    await check_cluster(cluster)
    assert "rejoins as" not in cluster.log_text(1)


@case(90)
async def a_node_with_a_foreign_ledger_or_log_rejoins(run):
    other, _, _ = await filled(run, 8, nodes=1, name="other")
    await rest(other, 1)
    cluster, book, account = await filled(run, 20)
    leader = await cluster.wait_leader()
    one, two = set(cluster.nodes) - {leader}
    await rest(cluster, one)
    log = keep(cluster, one, "log") / "raft"
    replace(folder(other, 1) / "ledger", folder(cluster, one) / "ledger")
    second_pass(cluster, one, keep(cluster, one, "copy"))  # a copy alone would keep its ledger
    cluster.start(one)
    assert "do not belong together" in await cluster.wait_new_life(one)
    await taken_in(cluster, one)
    await rest(cluster, two)
    replace(log, folder(cluster, two) / "raft")
    cluster.start(two)
    assert f"belongs to node {one}" in await cluster.wait_new_life(two)
    await taken_in(cluster, two)
    await pay(await run.client(cluster, await cluster.wait_leader()), book, account, 1)
    await check_cluster(cluster)


@case(90)
async def an_entry_that_only_has_the_right_term_is_not_acknowledged(run):
    """No file shows that this entry is not the leader's: it is a plausible next one."""
    cluster, book, account = await filled(run, 3)
    victim = await cluster.follower()
    client = await run.client(cluster, await cluster.wait_leader())
    status = await cluster.status(victim)
    term, seq = status["term"], max(row["seq"] for row in status["nodes"])
    await rest(cluster, victim)
    entry = struct.pack("<BBHIQQq16s48x", 2, 0, 1, 0, term, seq + 1, 4 * 10**18, b"phantom")
    (folder(cluster, victim) / "raft/open-1").write_bytes(segment_of(term, entry))
    await pay(client, book, account, 3)
    cluster.start(victim)
    await logged(cluster, victim, "The entry is not acknowledged")
    await taken_in(cluster, victim)
    await check_cluster(cluster)
