"""Bits that flip in the ledger's file: a node notices at its next start, before it votes or
answers, or while it runs, and fetches the state from a peer; alone it stops."""
import asyncio
import os
import random
import re
import shutil

from book import Book, check_cluster, posted
from client import payment
from cluster import wait_until
from corruption import DAMAGED, PAYMENTS, filled, flip_text, ledger_file, read, rest
from harness import case
from node_logs import logged
from raft_files import newest_snapshot, raft_dir
from state_transfer import SMALL_LOG, Weight

REAL_TIMEOUTS = True

DATA_STATUS = 65
MENDED = "the transferred ledger is intact"
PAGE_BYTES = os.sysconf("SC_PAGESIZE")
TXNID_OFFSET = 144  # in a meta page of LMDB


def flip_anywhere(path, count):
    data = bytearray(read(path))
    places = [place for place, byte in enumerate(data) if byte != 0]
    for place in random.sample(places, count):
        data[place] ^= 1 << random.randrange(8)
    with open(path, "wb") as file:
        file.write(data)


async def answers(run, cluster, number, account, amount):
    """By itself, from its own ledger."""
    client = await run.client(cluster, number)
    assert await posted(client, account, stale=True) == amount


@case(90, real_timeouts=False)
async def a_damaged_row_is_fetched_anew(run):
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    await rest(cluster, victim)
    flip_text(ledger_file(cluster, victim), account.encode())
    cluster.start(victim)
    await logged(cluster, victim, MENDED)
    log = cluster.log_text(victim)
    assert DAMAGED in log and "table=account" in log, log
    await cluster.wait_leader()
    await check_cluster(cluster)
    await answers(run, cluster, victim, account, PAYMENTS)
    left = set(os.listdir(cluster.data_dir(victim)))
    assert not left & {"needs-state", "ledger.download", "damaged"}, left
    # It is a node like the others again: with it alone and another there is a majority.
    other = next(number for number in cluster.nodes if number != victim)
    cluster.kill(other)
    await cluster.wait_leader()
    client = await run.client(cluster, victim)
    await client.call("payment.create", payment(book.bank, account, 1))


@case(90)
async def a_file_without_its_head_is_fetched_anew(run):
    """LMDB itself does not know the file any more: nothing in it can be read."""
    cluster, _, account = await filled(run)
    victim = await cluster.follower()
    await rest(cluster, victim)
    with open(ledger_file(cluster, victim), "r+b") as file:
        file.write(b"\xa5" * (2 * PAGE_BYTES))
    cluster.start(victim)
    await logged(cluster, victim, MENDED)
    await cluster.wait_leader()
    await check_cluster(cluster)
    await answers(run, cluster, victim, account, PAYMENTS)


@case(120)
async def flips_anywhere_are_noticed_or_harmless(run):
    cluster, _, account = await filled(run)
    for _ in range(run.rounds(3, 20)):
        victim = random.choice(list(cluster.nodes))
        await rest(cluster, victim)
        flip_anywhere(ledger_file(cluster, victim), 64)
        cluster.nodes[victim].had_corrupt_pages = True
        for _ in range(10):
            cluster.start(victim)
            cluster.nodes[victim].expected_end = True  # a crash over damage asks for a restart
            await asyncio.sleep(0.5)
            if cluster.nodes[victim].alive():
                break
        await cluster.wait_leader()
        await check_cluster(cluster)
        await answers(run, cluster, victim, account, PAYMENTS)


@case(90)
async def the_damaged_file_stays_until_there_is_a_copy(run):
    cluster, _, account = await filled(run)
    victim = max(cluster.nodes)
    for number in cluster.nodes:
        await rest(cluster, number)
    path = ledger_file(cluster, victim)
    flip_text(path, account.encode())
    before = read(path)
    cluster.start(victim)
    await logged(cluster, victim, "fetch: state transfer from node")
    # Neither a restart nor the time makes it take part.
    cluster.kill(victim)
    begin = len(cluster.log_text(victim))
    cluster.start(victim)
    await logged(cluster, victim, "fetch: state transfer from node", begin)
    assert read(path)[2 * PAGE_BYTES:] == before[2 * PAGE_BYTES:], "the damaged file was changed"
    assert "serves clients at" not in cluster.log_text(victim)[begin:]
    cluster.start(*(number for number in cluster.nodes if number != victim))
    await cluster.wait_leader()
    await check_cluster(cluster)
    await answers(run, cluster, victim, account, PAYMENTS)


def mark(cluster, *numbers):
    """As a crash does while the ledger is read."""
    for number in numbers:
        with open(os.path.join(cluster.data_dir(number), "damaged"), "w", encoding="utf-8"):
            pass


@case(120)
async def nodes_that_all_wait_for_a_state_help_themselves(run):
    """All were marked as damaged, one is: the others find that they are whole."""
    cluster, book, account = await filled(run)
    victim = max(cluster.nodes)
    for number in cluster.nodes:
        await rest(cluster, number)
    mark(cluster, *cluster.nodes)
    flip_text(ledger_file(cluster, victim), account.encode())
    cluster.start()
    await cluster.wait_leader(60)
    for number in cluster.nodes:
        log = cluster.log_text(number)
        assert ("local ledger is intact after" in log) == (number != victim), log
    assert MENDED in cluster.log_text(victim)
    client = await run.client(cluster, victim)
    await client.call("payment.create", payment(book.bank, account, 1))
    await check_cluster(cluster)
    left = [set(os.listdir(cluster.data_dir(number))) for number in cluster.nodes]
    assert not any(one & {"needs-state", "ledger.download", "damaged"} for one in left), left


@case(60)
async def alone_a_damaged_node_stops(run):
    cluster, _, account = await filled(run, nodes=1)
    await rest(cluster, 1)
    whole = cluster.daemon("check", "--config", cluster.config, "--node", "1")
    assert whole.returncode == 0 and "is whole" in whole.stdout, whole
    flip_text(ledger_file(cluster, 1), account.encode())
    before = read(ledger_file(cluster, 1))
    for _ in range(2):
        done = cluster.daemon("start", "--config", cluster.config, "--node", "1", timeout_s=15)
        assert done.returncode == DATA_STATUS, f"status {done.returncode}: {done.stderr}"
        assert DAMAGED in done.stderr and "no peer" in done.stderr, done.stderr
    told = cluster.daemon("check", "--config", cluster.config, "--node", "1")
    assert told.returncode == DATA_STATUS and "table=account" in told.stderr, told
    assert read(ledger_file(cluster, 1))[2 * PAGE_BYTES:] == before[2 * PAGE_BYTES:]
    cluster.declare_damage(1, "table=account")


@case(90)
async def a_log_that_lost_its_tail_is_noticed_all_the_same(run):
    """The damaged ledger is given up, but what it said about the log is not forgotten."""
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    await rest(cluster, victim)
    raft = os.path.join(cluster.data_dir(victim), "raft")
    shutil.copytree(raft, raft + ".old")
    cluster.start(victim)
    await cluster.wait_leader()
    client = await run.client(cluster, await cluster.any_leader())
    for _ in range(20):
        await client.call("payment.create", payment(book.bank, account, 1))
    await cluster.wait_equal()
    await rest(cluster, victim)
    shutil.rmtree(raft)
    os.rename(raft + ".old", raft)
    flip_text(ledger_file(cluster, victim), account.encode())
    cluster.start(victim)
    log = await cluster.wait_new_life(victim)
    assert DAMAGED in log and MENDED in log and "the log lost its tail" in log, log


@case(90)
async def while_it_runs_what_the_log_must_have_is_not_forgotten(run):
    """One disk damages both: what came since the start must be in the log all the same."""
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    raft = os.path.join(cluster.data_dir(victim), "raft")
    shutil.copytree(raft, raft + ".old")
    client = await run.client(cluster, await cluster.any_leader())
    for _ in range(20):
        await client.call("payment.create", payment(book.bank, account, 1))
    await client.call("payment.create", payment(book.bank, account, 1, reference="the last one"))

    async def committed():  # an applied payment reaches the file only with the next commit
        return b"the last one" in read(ledger_file(cluster, victim))
    await wait_until("the follower to commit the last payment", 20, committed)
    for name in os.listdir(raft + ".old"):  # in place: a replaced file would stop the node
        with open(os.path.join(raft, name), "r+b") as file:
            file.write(read(os.path.join(raft + ".old", name)))
    flip_text(ledger_file(cluster, victim), account.encode())
    log = await cluster.wait_new_life(victim)
    assert DAMAGED in log and MENDED in log and "the log lost its tail" in log, log


def select_previous_commit(path):
    """Flips one bit, so that the older meta page has the higher transaction id."""
    data = read(path)
    txnid, place = min((int.from_bytes(data[at:at + 8], "little"), at)
                       for at in (TXNID_OFFSET, PAGE_BYTES + TXNID_OFFSET))
    with open(path, "r+b") as file:
        file.seek(place)
        file.write((txnid ^ 1 << 14).to_bytes(8, "little"))


def stored_seq(cluster, number):
    done = cluster.daemon("check", "--config", cluster.config, "--node", str(number))
    found = re.search(r"seq (\d+)", done.stdout + done.stderr)
    assert found, done
    return int(found[1])


async def lose_last_commit(run, cluster, victims, with_snapshot):
    """Pays a batch, and restarts the victims with ledger files from before it."""
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    weight = Weight(book, await book.customer(client))

    async def commit():  # a list waits for the ledger's file
        seq, _ = await cluster.wait_equal()
        for number in victims:
            assert "result" in cluster.post(number, "currency.list", {"min_seq": seq})
        return seq

    async def snapshot_taken():
        snapshot = newest_snapshot(cluster, victims[0])
        return snapshot not in files and os.path.exists(f"{snapshot}.meta")

    for _ in range(5):  # a further commit may come before the kill
        await commit()
        files = set(raft_dir(cluster, victims[0]).iterdir())
        await weight.add(await run.client(cluster, await cluster.any_leader()), 1)
        seq = await commit()
        if with_snapshot:
            await wait_until("a snapshot", 20, snapshot_taken, 0.005)
        cluster.kill(*victims)
        for number in victims:
            select_previous_commit(ledger_file(cluster, number))
        went_back = all(stored_seq(cluster, number) < seq for number in victims)
        cluster.start(*victims)
        await cluster.wait_leader()
        await check_cluster(cluster)
        for number in victims:
            await answers(run, cluster, number, weight.account, weight.made)
        if went_back:
            return
    raise AssertionError("the previous commit always had the batch")


@case(90)
async def a_ledger_that_opens_at_its_previous_commit_loses_no_payment(run):
    await lose_last_commit(run, await run.started(), [1, 2, 3], False)


@case(90)
async def a_previous_commit_behind_the_snapshot_is_caught_up(run):
    cluster = await run.started(raft=SMALL_LOG)
    victim = await cluster.follower()
    await lose_last_commit(run, cluster, [victim], True)
    assert MENDED in cluster.log_text(victim)
