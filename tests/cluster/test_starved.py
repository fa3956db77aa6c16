"""Nodes that lack what others use up: descriptors, and somebody who reads their log."""
import asyncio
import contextlib
import os
import select
import socket
import threading

from book import Book, posted
from client import payment
from cluster import slow, wait_until
from harness import case
from raw import Raw

REAL_TIMEOUTS = True

PAGE = b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
LIMIT = 640  # open files: 512 are kept, the two workers of a node have 64 for clients each


async def pay(client, debit, credit, count=20):
    for _ in range(count):
        await client.settled("payment.create", payment(debit, credit, 1))


@case(90)
async def more_clients_than_descriptors(run):
    """What clients hold idle is refused them in time: raft, files and who is there go on."""
    cluster = run.cluster()
    cluster.format()
    cluster.start(prefix=("prlimit", f"--nofile={LIMIT}:{LIMIT}"))
    leader = await cluster.wait_leader()
    term = (await cluster.status(leader))["term"]
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    payer, payee = await book.customer(client, 1000), await book.customer(client)
    for _ in range(3):
        raws = [await Raw.connect(cluster, leader) for _ in range(LIMIT + 50)]
        await pay(client, payer, payee)
        asked = 0
        for raw in reversed(raws):  # a closed one would give its place to a later one
            with contextlib.suppress(OSError):  # beyond those who are told, they are closed at once
                await raw.send(PAGE)
                status, _ = await raw.head()
                assert status in (200, 503, None), status
                asked += status == 503
            raw.close()
        assert asked > 0, "nobody was told that there are too many"
        await pay(client, payer, payee)
    assert await posted(client, payee) == 120

    async def welcome():
        raw = await Raw.connect(cluster, leader)
        await raw.send(PAGE)
        status, _ = await raw.head()
        raw.close()
        return status == 200
    await wait_until("a new client to be served", 10, welcome)
    assert (await cluster.status(leader))["term"] == term, "the leader was lost"


@case(60)
async def idle_connections_keep_nobody_out(run):
    """One program holds all places and asks nothing; who wants to pay gets one of them."""
    cluster = run.cluster()
    cluster.format()
    cluster.start(prefix=("prlimit", f"--nofile={LIMIT}:{LIMIT}"))
    leader = await cluster.wait_leader()
    book = await Book.make(await run.client(cluster, leader))
    raws = [await Raw.connect(cluster, leader) for _ in range(LIMIT)]
    await asyncio.sleep(2.5)
    for _ in range(20):
        client = await run.client(cluster, leader)
        payer, payee = await book.customer(client, 1000), await book.customer(client)
        await pay(client, payer, payee, 1)
    for raw in raws:
        raw.close()


def opened_anew(port, stop):
    """Holds more connections than there are places, and opens each anew that the node closes."""
    held = {}
    poll = select.poll()
    while not stop.is_set():
        while len(held) < LIMIT:
            try:
                connection = socket.create_connection(("127.0.0.1", port), timeout=1)
            except OSError:
                break
            held[connection.fileno()] = connection
            poll.register(connection, select.POLLIN | select.POLLHUP)
        for number, _ in poll.poll(20):
            poll.unregister(number)
            held.pop(number).close()
    for connection in held.values():
        connection.close()


@case(60)
async def a_probe_is_answered_however_many_one_client_opens(run):
    """Else a supervisor ends a node that is well, and the next one too."""
    cluster = run.cluster(nodes=1)
    cluster.format()
    cluster.start(1, prefix=("prlimit", f"--nofile={LIMIT}:{LIMIT}"))
    await cluster.wait_leader()
    stop = threading.Event()
    flood = asyncio.create_task(
        asyncio.to_thread(opened_anew, cluster.nodes[1].client_port, stop))
    try:
        await asyncio.sleep(1)
        found = []
        for _ in range(40):
            raw = await Raw.connect(cluster, 1)
            with contextlib.suppress(OSError):
                await raw.send(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
                found.append((await raw.head())[0])
            raw.close()
            await asyncio.sleep(0.05)
    finally:
        stop.set()
        await flood
    # A supervisor asks several times before it ends a node.
    assert found.count(200) >= 36, found


@case()
async def too_few_descriptors_to_start(run):
    cluster = run.cluster(nodes=1)
    cluster.format()
    cluster.start(1, prefix=("prlimit", "--nofile=256:256"))
    assert await cluster.wait_exit(1, 10) == 78
    assert "LimitNOFILE" in cluster.log_text(1), cluster.log_text(1)


@case(60)
async def nobody_reads_the_log(run):
    """All nodes log much into pipes that are full: payments and elections go on, and are told."""
    cluster = run.cluster(top='log = "debug"')
    cluster.format()
    pipes = {}
    for number in cluster.nodes:
        path = os.path.join(cluster.dir, f"log{number}")
        os.mkfifo(path)
        pipes[number] = os.open(path, os.O_RDWR | os.O_NONBLOCK)
        with contextlib.suppress(BlockingIOError):
            while os.write(pipes[number], b"." * 4095 + b"\n"):
                pass
        cluster.start(number, prefix=("sh", "-c", f'exec "$0" "$@" 2>{path}'))
    try:
        leader = await cluster.wait_leader()
        client = await run.client(cluster, next(one for one in cluster.nodes if one != leader))
        book = await Book.make(client)
        payer, payee = await book.customer(client, 1000), await book.customer(client)
        await pay(client, payer, payee)
        status, _ = await cluster.terminate(leader)
        assert status == 0, status
        await cluster.wait_leader(but=leader)
        await pay(client, payer, payee)
        assert await posted(client, payee) == 40
        for number in cluster.running():
            await check_log(cluster, number, pipes[number])
    finally:
        for pipe in pipes.values():
            os.close(pipe)


@case(90)
async def a_leader_without_time_hands_over(run):
    """Stopped and continued in turns it is never silent for long enough to be deposed."""
    cluster = await run.started()
    leader = await cluster.any_leader()
    client = await run.client(cluster, next(one for one in cluster.nodes if one != leader))
    book = await Book.make(client)
    payee = await book.customer(client)

    async def another_leads():
        cluster.pause(leader)
        await asyncio.sleep(slow(0.4))
        cluster.resume(leader)
        await asyncio.sleep(slow(0.1))
        return "too slow to lead: transferring leadership" in cluster.log_text(leader)
    await wait_until("the leader to hand over", 30, another_leads, 0)
    assert "was stalled for" in cluster.log_text(leader)
    await cluster.wait_leader()
    await pay(client, book.bank, payee)
    assert await posted(client, payee) == 20


@case()
async def a_closed_standard_error(run):
    """No file of the node gets its number, and with it the log."""
    cluster = run.cluster(nodes=1)
    cluster.format()
    cluster.start(1, prefix=("sh", "-c", 'exec "$0" "$@" <&- >&- 2>&-'))
    await cluster.wait_leader()
    for number in range(3):
        path = f"/proc/{cluster.nodes[1].process.pid}/fd/{number}"
        assert os.readlink(path) == "/dev/null", f"{number} is {os.readlink(path)}"


async def check_log(cluster, number, pipe):
    """Once somebody reads, whole lines come, the oldest first."""
    text = b""

    async def told():
        nonlocal text
        with contextlib.suppress(BlockingIOError):
            while piece := os.read(pipe, 65536):
                text += piece
        return b"serves clients at" in text and text.endswith(b"\n")
    await wait_until(f"the log of node {number}", 10, told)
    lines = [line for line in text.split(b"\n")[:-1] if not line.startswith(b"....")]
    assert all(line[4:5] == b"-" and line[23:24] == b"Z" for line in lines), lines
    assert "payledger_log_lines_dropped_total" in await cluster.metrics(number)
