"""A state transfer over a slow line, readers that die, and a full map_mb."""
import asyncio
import os
import re
import shutil
import subprocess
import sys

from book import Book, check_cluster
from client import RpcError, payment
from cluster import wait_until
from harness import case
from membership import taken_in
from state_transfer import Weight, slow_links, with_proxies

REAL_TIMEOUTS = True

DISK_STATUS = 74
# Holds a read transaction of the ledger in argv[1], as a backup does for a moment.
READER = """
import ctypes, sys, time
lmdb = ctypes.CDLL("liblmdb.so.0")
env, txn, read_only = ctypes.c_void_p(), ctypes.c_void_p(), 0x20000
assert lmdb.mdb_env_create(ctypes.byref(env)) == 0
assert lmdb.mdb_env_open(env, sys.argv[1].encode(), read_only, 0o600) == 0
assert lmdb.mdb_txn_begin(env, None, read_only, ctypes.byref(txn)) == 0
print("reading", flush=True)
time.sleep(300)
"""


def file_bytes(cluster, number):
    return os.path.getsize(os.path.join(cluster.data_dir(number), "ledger", "data.mdb"))


async def readyz(cluster, number):
    return (await asyncio.to_thread(cluster.http, number, "GET", "/readyz"))[2].decode()


async def commit(cluster, number, client, weight, items):
    """Pays, and waits until the node has written its ledger."""
    async def flushes():
        return (await cluster.metrics(number))["payledger_flushes_total"]
    before = await flushes()
    batch = [payment(weight.book.bank, weight.account, 1) for _ in range(items)]
    await client.call("payment.batch", {"mode": "atomic", "items": batch}, 30)

    async def written():
        return await flushes() > before
    await wait_until("a commit", 20, written, 0.02)


async def replace_slowly(run, cluster, proxies, entries=0):
    """Replaces a follower; returns while the other follower sends it the ledger."""
    cluster.format()
    cluster.start()
    leader = await cluster.wait_leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    weight = Weight(book, await book.customer(client))
    for _ in range(entries):
        await client.settled("payment.create", payment(book.bank, weight.account, 1))
    await weight.add(client, 16)
    await cluster.wait_equal()
    leader = await cluster.wait_leader()  # the load may have caused an election
    client = await run.client(cluster, leader)
    sender, new = (number for number in cluster.nodes if number != leader)
    proxies[sender].bytes_per_s = proxies[leader].bytes_per_s = 500_000
    cluster.kill(new)
    shutil.rmtree(cluster.data_dir(new))
    os.remove(cluster.nodes[new].log_path)
    await asyncio.to_thread(cluster.daemon, "join", "--config", cluster.config, "--node", str(new),
                            check=True)
    cluster.start(new)

    async def copying():
        return f"starting a state transfer from node {sender}" in cluster.log_text(new)
    await wait_until("the transfer", 40, copying)
    return leader, sender, new, client, weight


async def finish(cluster, proxies, new):
    assert "transfer received" not in cluster.log_text(new), "the transfer was over too early"
    for proxy in proxies.values():
        proxy.bytes_per_s = None
    await taken_in(cluster, new)
    await check_cluster(cluster)


@case(120)
async def a_slow_transfer_does_not_grow_the_senders_ledger(run):
    cluster = await with_proxies(run)
    async with slow_links(cluster) as proxies:
        leader, sender, new, client, weight = await replace_slowly(run, cluster, proxies)

        async def reuses_pages():
            """Each of these commits rewrites more than 200 kB, and adds less than 40 kB."""
            before = file_bytes(cluster, sender)
            for _ in range(8):
                await commit(cluster, sender, client, weight, 100)
            return file_bytes(cluster, sender) - before < 800_000
        for _ in range(2):  # these may use up pages that were free before
            await reuses_pages()
        assert await reuses_pages(), (file_bytes(cluster, sender), file_bytes(cluster, leader))
        await finish(cluster, proxies, new)


@case(120)
async def a_restarted_leader_keeps_the_member_that_copies(run):
    cluster = await with_proxies(run)
    async with slow_links(cluster) as proxies:
        # Within 1,024 entries of the leader, a member would count as up to date.
        leader, _, new, _, weight = await replace_slowly(run, cluster, proxies, entries=1100)
        cluster.kill(leader)
        cluster.start(leader)

        async def leads():
            await asyncio.to_thread(cluster.tool, "cluster", "lead", str(leader), "--node",
                                    f"127.0.0.1:{cluster.nodes[leader].client_port}")
            return (await cluster.status(leader))["leader"] == leader and \
                await readyz(cluster, leader) == "ready\n"
        await wait_until("the restarted node to lead", 40, leads)
        client = await run.client(cluster, leader)
        for _ in range(3):
            await commit(cluster, leader, client, weight, 1)
        assert f"node {new} is being removed" not in cluster.log_text(leader)
        await finish(cluster, proxies, new)
        logs = "".join(cluster.log_text(number) for number in cluster.nodes)
        assert logs.count(f"node {new} is being added") == 1


def small_map(cluster):
    return cluster.write_config(cluster.config_text().replace("map_mb = 2048", "map_mb = 16"),
                                cluster.config + ".small")


async def pay_until_refused(cluster, client, weight):
    try:
        for _ in range(200):
            await commit(cluster, 1, client, weight, 50)
    except RpcError as error:
        return error
    raise AssertionError("the map never filled up")


async def reports(cluster):
    texts = [(await cluster.status(1))["summary"],
             *re.findall("error handover.*", cluster.log_text(1))]
    return len(texts) > 1 and "Storage is full" in texts[0] and texts


@case(90)
async def a_map_that_a_killed_reader_filled_is_free_again(run):
    """The reader runs in another PID namespace. While the map is full, every message names it."""
    cluster = run.cluster(nodes=1)
    cluster.format()
    cluster.start(config=small_map(cluster))
    await cluster.wait_leader()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    weight = Weight(book, await book.customer(client))
    await weight.add(client, 6)
    with subprocess.Popen(["unshare", "--map-root-user", "--pid", "--kill-child", sys.executable,
                           "-c", READER, os.path.join(cluster.data_dir(1), "ledger")],
                          stdout=subprocess.PIPE, text=True) as reader:
        try:
            assert reader.stdout.readline() == "reading\n"
            error = await pay_until_refused(cluster, client, weight)
            texts = await wait_until("the node to report it", 10, lambda: reports(cluster))
        finally:
            reader.kill()

    async def accepted():
        return (await cluster.status(1))["payments_accepted"]
    await wait_until("payments to be accepted", 15, accepted)
    full_bytes = file_bytes(cluster, 1)
    for _ in range(4):
        await commit(cluster, 1, client, weight, 50)
    assert file_bytes(cluster, 1) < full_bytes + 64 * 1024
    assert error.code == "storage_full" and "map_mb" in str(error), error
    assert all("raise map_mb" in text and "disk" not in text for text in texts), texts


@case(60)
async def a_follower_with_a_full_map_says_what_to_raise(run):
    cluster = await run.started()
    leader, follower = await cluster.leader(), await cluster.follower()
    cluster.kill(follower)
    cluster.start(follower, config=small_map(cluster))
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    await Weight(book, await book.customer(client)).add(client, 11)
    assert await cluster.wait_exit(follower, 30) == DISK_STATUS
    last = re.findall("error ledger.*", cluster.log_text(follower))[-1]
    assert "Raise map_mb" in last and "disk" not in last, last
    cluster.start(follower)
    await cluster.wait_leader()
    await check_cluster(cluster)


@case(60)
async def a_restore_into_a_small_map_says_what_to_raise(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    await Weight(book, await book.customer(client)).add(client, 11)
    assert (await cluster.terminate(1))[0] == 0
    backup, old = os.path.join(cluster.dir, "backup"), cluster.data_dir(1) + ".old"
    cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to", backup, check=True)
    os.rename(cluster.data_dir(1), old)
    for source in ([backup], [old, "--accept-loss"]):
        done = cluster.daemon("restore", "--config", small_map(cluster), "--node", "1", "--from",
                              *source)
        assert done.returncode == DISK_STATUS and "raise map_mb" in done.stderr, done
        shutil.rmtree(cluster.data_dir(1), ignore_errors=True)
