"""Somebody has one node's key, note `identity` and address: the state that he gives replaces no
ledger. He is a server of this test, in the place of that node."""
import asyncio
import calendar
import contextlib
import hashlib
import os
import ssl
import struct
import time

from book import Book, check_cluster, posted
from client import payment
from cluster import patient
from corruption import filled, flip_text, ledger_file, read, rest
from harness import case
from node_logs import logged
from peer_port import hello, peer_says

REAL_TIMEOUTS = True

COPY = 3
NOT_REACHED, CONFIRMED, DENIED, AHEAD = 1, 4, 5, 6
CHUNK = 64 * 1024


def copy_of(state):
    """What a node sends that follows and has the state (docs/internals/formats.md)."""
    chunks = [state[at:at + CHUNK] for at in range(0, len(state), CHUNK)]
    return b"\0" + b"".join(struct.pack("<I", len(chunk)) + chunk for chunk in chunks) + \
        struct.pack("<IQ", 0, len(state)) + hashlib.sha256(state).digest()


class Thief:
    """Gives everybody who asks for a copy the same one; says nothing else."""

    def __init__(self, cluster, number, state):
        self.cluster = cluster
        self.number = number
        self.state = state
        self.given = 0

    async def serve(self, reader, writer):
        with contextlib.suppress(asyncio.IncompleteReadError, ConnectionError, ssl.SSLError):
            said = await reader.readexactly(64)
            sender, = struct.unpack_from("<Q", said, 40)
            writer.write(hello(self.cluster, self.number, sender, said[6]))
            if said[6] == COPY and (await reader.readexactly(4)) in (b"PCYP", b"PCYF"):
                self.given += 1
                writer.write(copy_of(self.state))
                await writer.drain()
                while await reader.read(4096):
                    pass
        writer.close()

    @contextlib.asynccontextmanager
    async def running(self):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        key = os.path.join(self.cluster.pki, f"node{self.number}")
        tls.load_cert_chain(key + ".pem", key + ".key")
        server = await asyncio.start_server(self.serve, "127.0.0.1",
                                            self.cluster.nodes[self.number].peer_port, ssl=tls)
        try:
            yield self
        finally:
            server.close()


async def foreign_ledger(run):
    """The file of a ledger of the thief's making, longer than the others'."""
    cluster = run.cluster(nodes=1)
    cluster.format()
    cluster.start()
    await cluster.wait_leader()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    await client.call("account.open", {"id": "mallory", "currency": book.currency})
    for _ in range(400):
        await client.call("payment.create", payment(book.bank, "mallory", 1000))
    await rest(cluster, 1)
    return read(ledger_file(cluster, 1))


async def attacked(run, state):
    """A damaged node asks the thief first; gives what it says and has in the end."""
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    thief = min(number for number in cluster.nodes if number != victim)
    await rest(cluster, victim)
    cluster.kill(thief)
    flip_text(ledger_file(cluster, victim), account.encode())
    async with Thief(cluster, thief, state).running() as server:
        begin = len(cluster.log_text(victim))
        # The thief acts as an earlier release, so the victim would prefer the other's journal.
        honest = next(number for number in cluster.nodes if number not in (victim, thief))
        cluster.pause(honest)
        cluster.start(victim)
        await logged(cluster, victim, f"starting a state transfer from node {thief}", begin)
        cluster.resume(honest)
        await logged(cluster, victim, "serves clients at", begin)
        assert server.given > 0, "nobody asked the thief"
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
    log = await attacked(run, await foreign_ledger(run))
    assert "rejected the ledger transferred" in log, log


@case(120, sanitized=False)  # the child process that checks the copy is meant to crash
async def a_damaged_copy_ends_no_node(run):
    """LMDB follows damaged pages anywhere, also out of its file."""
    state = bytearray(await foreign_ledger(run))
    for page in range(2 * 4096, len(state), 4096):
        state[page + 16:page + 80] = b"\xff" * 64
    log = await attacked(run, bytes(state))
    assert "is corrupt" in log and log.count("--- start of node") == 2, log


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
