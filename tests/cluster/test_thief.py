"""Somebody has one node's key, note `identity` and address: the state that he gives replaces no
ledger. He is a server of this test, in the place of that node."""
import asyncio
import calendar
import struct
import time

from book import Book, check_cluster, posted
from client import payment
from cluster import patient
from corruption import filled, flip_text, ledger_file, rest
from harness import case
from journal_transfer import mock_sender, other_journal
from node_logs import logged
from peer_port import peer_says

REAL_TIMEOUTS = True

COPY = 3
NOT_REACHED, CONFIRMED, DENIED, AHEAD = 1, 4, 5, 6


async def attacked(run, response_for):
    """A damaged node asks the thief first; gives what it says and has in the end."""
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    thief = min(number for number in cluster.nodes if number != victim)
    await rest(cluster, victim)
    cluster.kill(thief)
    flip_text(ledger_file(cluster, victim), account.encode())
    async with mock_sender(cluster, thief, response_for(cluster)) as requests:
        begin = len(cluster.log_text(victim))
        honest = next(number for number in cluster.nodes if number not in (victim, thief))
        cluster.pause(honest)
        cluster.start(victim)
        await logged(cluster, victim, f"starting a state transfer from node {thief}", begin)
        cluster.resume(honest)
        await logged(cluster, victim, "serves clients at", begin)
        assert requests, "nobody asked the thief"
    cluster.start(thief)
    await cluster.wait_leader()
    client = await run.client(cluster, victim)
    await client.refused("account.get", {"id": "mallory"}, "not_found")
    before = await posted(client, account)
    await client.call("payment.create", payment(book.bank, account, 1))
    assert await posted(client, account) == before + 1
    await check_cluster(cluster)
    return cluster.log_text(victim)


@case(120)
async def a_ledger_of_his_own_making_is_refused(run):
    journal = await other_journal(run)
    log = await attacked(run, lambda cluster: journal.response(journal.as_from(cluster)))
    assert "rejected the" in log, log


@case(120)
async def a_damaged_copy_ends_no_node(run):
    journal = await other_journal(run)
    log = await attacked(run, lambda cluster: journal.response(
        journal.as_from(cluster)[:200] + b"\xff" * 64 + journal.file[264:]))
    assert "is corrupt" in log and log.count("--- start of node") == 2, log


@case(60)
async def the_requests_of_old_releases_get_no_ledger(run):
    """After a broken connection, 0.6.3 tries each of them once."""
    cluster = await run.started()
    for request in (b"PCYJ" + bytes(73), b"PCYP" + bytes(20), b"PCYF" + bytes(20)):
        raw = await peer_says(cluster, 2, 1, COPY, request)
        assert await raw.ended()
        raw.close()
    assert "requests a state transfer" not in cluster.log_text(1)


def log_time(text):
    """Nanoseconds of "2026-12-22T02:03:04.123456789Z"."""
    seconds = calendar.timegm(time.strptime(text[:19], "%Y-%m-%dT%H:%M:%S"))
    return seconds * 10**9 + int(text[20:29])


@case(60)
async def a_state_is_confirmed_as_it_was(run):
    """What the nodes say that are asked about a copy."""
    cluster, book, account = await filled(run)
    target = await cluster.any_leader()
    sender = next(number for number in cluster.nodes if number != target)
    client = await run.client(cluster, target)
    state = await client.call("ledger.info")
    index = int((await cluster.metrics(target))["payledger_raft_index"])
    at, digest = log_time(state["time"]), bytes.fromhex(state["digest"])

    async def verdict(*question):
        data = b"PCYC" + struct.pack("<QQq32sI", *question)
        raw = await peer_says(cluster, sender, target, COPY, data)
        answer = await asyncio.wait_for(raw.reader.read(1), patient(10))
        raw.close()
        return answer[0]
    for _ in range(2):
        assert await verdict(index, state["seq"], at, digest, sender) == CONFIRMED
        assert await verdict(index, state["seq"], at, digest[::-1], sender) == DENIED
        assert await verdict(index, state["seq"] - 1, at, digest, sender) == DENIED
        assert await verdict(index, state["seq"] + 10**6, at, digest, sender) == DENIED
        assert await verdict(index, state["seq"], at + 3600 * 10**9, digest, sender) == DENIED
        assert await verdict(index + 10**6, state["seq"], at, digest, sender) == AHEAD
        assert await verdict(index + 10**6, state["seq"], at, digest, target) == NOT_REACHED
        for _ in range(10):  # it is in the history afterwards, too
            await client.call("payment.create", payment(book.bank, account, 1))
