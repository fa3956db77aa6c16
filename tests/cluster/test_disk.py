"""A node whose disk fails stops with status 74 and a clear message; the others go on."""
import asyncio
import contextlib
import os
import random
import re
import shutil
import subprocess

from backups import Backup, prepared
from book import Book, check_cluster
from client import RpcError, payment
from cluster import patient, wait_until
from harness import Skip, case, require_program
from preload import preloaded
from releases import SECOND, unpacked

REAL_TIMEOUTS = True

DISK_STATUS = 74
DISK_MIB = 420  # above the reserve of 256 MiB, below which a leader refuses payments
MEBIBYTE = 1024 * 1024
MESSAGE = re.compile(r"error.*(no space|space left|input/output|disk|i/o|write|sync)", re.I)


def own_disk(cluster, number, size=f"{DISK_MIB}m", verb="format"):
    """A command that runs what follows it on a small disk of its own (tmpfs in a mount namespace),
    freshly formatted. The disk goes with the process."""
    if os.geteuid() != 0:
        raise Skip("a file system of its own can be mounted by root only")
    require_program("unshare", "util-linux")
    path = cluster.data_dir(number)
    os.makedirs(path, exist_ok=True)
    probe = subprocess.run(["unshare", "-m", "mount", "-t", "tmpfs", "none", path],
                           capture_output=True, text=True, check=False)
    if probe.returncode != 0:
        raise Skip(f"no mount namespaces here: {probe.stderr.strip()}")
    script = (f"mount -t tmpfs -o size={size} none {path} && "
              f"{cluster.build}/payledgerd {verb} --config {cluster.config} --node {number} && "
              'exec "$@"')
    return ["unshare", "-m", "--propagation", "private", "sh", "-c", script, "sh"]


class Balloon:
    """A file on a node's own disk that takes the space away."""

    def __init__(self, cluster, number):
        pid = cluster.nodes[number].process.pid
        self.dir = f"/proc/{pid}/root{cluster.data_dir(number)}"
        self.path = os.path.join(self.dir, "balloon")

    def free_bytes(self):
        about = os.statvfs(self.dir)
        return about.f_bavail * about.f_frsize

    def leave(self, free_bytes):
        """Grows until only so much is free; down to the last page."""
        # Full is what was wanted, and the node may end of it at any moment, and its disk with it.
        with contextlib.suppress(OSError), open(self.path, "ab", buffering=0) as file:
            while self.free_bytes() > free_bytes:
                file.write(b"\0" * max(1, min(MEBIBYTE, self.free_bytes() - free_bytes)))

    def burst(self):
        os.unlink(self.path)


async def with_small_disk(run):
    """A cluster of which one node has a small disk of its own; returns (cluster, its number)."""
    cluster = run.cluster()
    victim = max(cluster.nodes)
    cluster.format(*(number for number in cluster.nodes if number != victim))
    prefix = own_disk(cluster, victim)
    cluster.start(*(number for number in cluster.nodes if number != victim))
    cluster.start(victim, prefix=prefix)
    await cluster.wait_leader()
    return cluster, victim


async def not_leading(cluster, victim):
    """Makes another node lead without restarting the victim, which would lose its disk."""
    while await cluster.wait_leader() == victim:
        cluster.pause(victim)
        await cluster.wait_leader()
        cluster.resume(victim)


async def heavy(client, book, account, count=200):
    """A batch of payments with much metadata; its results."""
    items = [payment(book.bank, account, 1, metadata={"pad": random.randbytes(1900).hex()})
             for _ in range(count)]
    return await client.reply("payment.batch", {"mode": "independent", "items": items}, 20)


async def check_ended(cluster, victim, seconds):
    status = await cluster.wait_exit(victim, seconds)
    assert status == DISK_STATUS, f"status {status}, wanted {DISK_STATUS}"
    assert MESSAGE.search(cluster.log_text(victim)), "the log does not say why"


async def check_others_go_on(run, cluster, victim, book, account):
    before = None
    for number in cluster.nodes:
        if number != victim:
            client = await run.client(cluster, number)
            await client.call("payment.create", payment(book.bank, account, 1))
            before = (await client.call("account.get", {"id": account}))["posted"]
    assert int(before) >= len(cluster.nodes) - 1
    await check_cluster(cluster)


@case(150)
async def a_full_disk_stops_a_follower(run):
    cluster, victim = await with_small_disk(run)
    await not_leading(cluster, victim)
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    account = await book.customer(client)
    await heavy(client, book, account)
    await cluster.wait_equal()
    balloon = Balloon(cluster, victim)
    balloon.leave(0)
    for _ in range(100):
        reply = await heavy(client, book, account)
        assert "result" in reply, f"the others were disturbed: {reply}"
        if not cluster.nodes[victim].alive():
            break
        balloon.leave(0)  # what a snapshot has freed meanwhile
    await check_ended(cluster, victim, 15)
    await check_others_go_on(run, cluster, victim, book, account)


@case(150)
async def a_leader_short_of_space_hands_over(run):
    """The others have room: payments go on."""
    cluster, victim = await with_small_disk(run)
    others = [number for number in cluster.nodes if number != victim]
    await cluster.lead(victim)
    client = await run.client(cluster, others[0])
    book = await Book.make(client)
    account = await book.customer(client)
    balloon = Balloon(cluster, victim)
    balloon.leave(100 * MEBIBYTE)
    await wait_until("another node to lead", 20, lambda: other_leads(cluster, victim))
    for _ in range(50):
        await client.call("payment.create", payment(book.bank, account, 1))
    balloon.burst()
    await check_cluster(cluster)


async def other_leads(cluster, victim):
    return await cluster.leader() not in (None, victim)


@case(real_timeouts=False)
async def where_all_are_short_of_space_payments_are_refused(run):
    """storage_full comes early and is not recorded; every node stays ready for reads."""
    cluster = run.cluster(top="disk_reserve_mb = 1048576")
    if shutil.disk_usage(cluster.dir).free >= 1048576 * MEBIBYTE:
        raise Skip("this disk has more room than any reserve")
    cluster.format()
    cluster.start()

    async def refused():
        replies = [await asyncio.to_thread(cluster.post, number, "currency.create",
                                           {"code": "EUR", "scale": 2}) for number in cluster.nodes]
        return [RpcError(reply["error"]) for reply in replies if
                reply.get("error", {}).get("data", {}).get("code") == "storage_full"]
    errors = await wait_until("payments to be refused", 20, refused)
    assert errors[0].number == -32014 and errors[0].retryable and not errors[0].recorded, errors

    async def told():
        texts = [await asyncio.to_thread(cluster.http, number, "GET", "/readyz")
                 for number in cluster.nodes]
        summaries = [(await cluster.status(number))["summary"] for number in cluster.nodes]
        return all(code == 200 for code, _, _ in texts) and all(
            "Storage is full" in summary for summary in summaries)
    await wait_until("all nodes to say so", 10, told)


def faulty_disk(run, cluster):
    """Builds the shim that makes writes fail; returns (environment, path of the switch)."""
    shim = preloaded(run, cluster, "tests/cluster/faulty_disk.c")
    switch = os.path.join(cluster.dir, "fault")
    return {"LD_PRELOAD": shim, "PAYLEDGER_TEST_FAULT": switch}, switch


async def write_error(run, kind, leads):
    cluster = run.cluster()
    env, switch = faulty_disk(run, cluster)
    cluster.format()
    victim = max(cluster.nodes)
    cluster.start(*(number for number in cluster.nodes if number != victim))
    cluster.start(victim, env=env)
    await (cluster.lead(victim) if leads else not_leading(cluster, victim))
    client = await run.client(cluster, next(n for n in cluster.nodes if n != victim))
    book = await Book.make(client)
    account = await book.customer(client)
    await cluster.wait_equal()
    with open(switch, "w", encoding="ascii") as file:
        file.write(kind)
    # Something to write; if the node leads, its fate may well be unknown.
    begin = asyncio.get_running_loop().time()
    while cluster.nodes[victim].alive() and asyncio.get_running_loop().time() < begin + patient(15):
        await client.reply("payment.create", payment(book.bank, account, 1), 20)
        await asyncio.sleep(0.05)
    await check_ended(cluster, victim, 15)
    await cluster.wait_leader()
    await check_others_go_on(run, cluster, victim, book, account)
    # Once the disk is well, a supervisor starts it again and it catches up.
    os.unlink(switch)
    cluster.start(victim)
    await cluster.wait_leader()
    await check_cluster(cluster)


@case(90)
async def a_write_error_of_the_log_stops_a_follower(run):
    await write_error(run, "r", leads=False)


@case(120)
async def a_write_error_of_the_log_stops_the_leader(run):
    await write_error(run, "r", leads=True)


@case(90)
async def a_write_error_of_the_ledger_stops_the_node(run):
    await write_error(run, "l", leads=False)


@case(60)
async def a_disk_that_hangs_is_told_by_its_node(run):
    """Its threads stand still in a write: whoever asks the node hears that, and in time."""
    cluster = run.cluster(top="request_timeout_ms = 1000")
    env, switch = faulty_disk(run, cluster)
    cluster.format()
    victim = max(cluster.nodes)
    cluster.start(*(number for number in cluster.nodes if number != victim))
    cluster.start(victim, env=env)
    await not_leading(cluster, victim)
    other = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(other)
    account = await book.customer(other)
    await cluster.wait_equal()
    with open(switch, "w", encoding="ascii") as file:
        file.write("h")
    await other.call("payment.create", payment(book.bank, account, 1))

    async def told(status, words):
        code, _, text = await asyncio.to_thread(cluster.http, victim, "GET", "/readyz")
        return code == status and words in text
    await wait_until("the node to say that it hangs", 20, lambda: told(503, b"check its disk"))
    for method, params, wanted in (
            ("payment.create", payment(book.bank, account, 1), "unknown"),
            ("account.get", {"id": account}, "read_timeout")):
        reply = await asyncio.to_thread(cluster.post, victim, method, params)
        assert reply["error"]["data"]["code"] == wanted, reply
    os.unlink(switch)
    await wait_until("the node to serve again", 20, lambda: told(200, b"ready"))
    await check_cluster(cluster)


@case()
async def used_up_places_for_writes_are_named(run):
    """Other programs of the machine may have taken them all; raft says only that it can't go on."""
    cluster = run.cluster(nodes=1)
    env, switch = faulty_disk(run, cluster)
    cluster.format()
    with open(switch, "w", encoding="ascii") as file:
        file.write("a")
    done = cluster.daemon("start", "--config", cluster.config, "--node", "1", env=env)
    assert done.returncode == DISK_STATUS, done
    assert "fs.aio-max-nr" in done.stderr, done.stderr


@case(60)
async def a_truncated_log_is_noticed(run):
    """Below what the ledger has applied the log's tail is missing: such a node must not vote."""
    cluster = await run.started()
    victim = await cluster.follower()
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    account = await book.customer(client)
    await heavy(client, book, account)
    copy = cluster.data_dir(victim) + ".old"
    await cluster.wait_equal()
    status, _ = await cluster.terminate(victim, 8)
    assert status == 0, status
    shutil.copytree(os.path.join(cluster.data_dir(victim), "raft"), copy)
    cluster.start(victim)
    await cluster.wait_leader()
    await heavy(client, book, account)
    await cluster.wait_equal()
    status, _ = await cluster.terminate(victim, 8)  # commits the ledger
    assert status == 0, status
    shutil.rmtree(os.path.join(cluster.data_dir(victim), "raft"))
    os.rename(copy, os.path.join(cluster.data_dir(victim), "raft"))
    cluster.start(victim)
    assert "the log lost its tail" in await cluster.wait_new_life(victim)
    cluster.kill(victim)
    await check_others_go_on(run, cluster, victim, book, account)


@case(90)
async def a_copy_without_room_waits_for_it(run):
    """After one copy it is known how much is missing: nobody is asked again before it is there."""
    cluster = run.cluster()
    victim = max(cluster.nodes)
    others = [number for number in cluster.nodes if number != victim]
    cluster.format(*others)
    prefix = own_disk(cluster, victim)
    path = cluster.data_dir(victim)
    prefix[-2] = prefix[-2].replace('exec "$@"', (
        f"touch {path}/damaged && free=$(df --output=avail -B1 {path} | tail -n 1) && "
        f'fallocate -l $((free - 65536)) {path}/balloon && exec "$@"'))
    cluster.start(*others)
    await cluster.wait_leader()
    client = await run.client(cluster, others[0])
    book = await Book.make(client)
    account = await book.customer(client)
    items = [payment(book.bank, account, 1, metadata={"pad": "x" * 3000}) for _ in range(400)]
    await client.settled("payment.batch", {"mode": "independent", "items": items})
    cluster.start(victim, prefix=prefix)

    async def told():
        return re.search(r"error.* it needs \d+ MB, .* has 0\. Free", cluster.log_text(victim))
    await wait_until("the missing room to be told", 30, told)
    await asyncio.sleep(2)  # four times its pause between two questions
    assert cluster.log_text(victim).count("starting a state transfer from node") == 1
    Balloon(cluster, victim).burst()
    await cluster.wait_leader()
    await check_cluster(cluster)


@case(60)
async def a_restore_onto_a_full_disk_names_the_cause_and_the_path(run):
    old = await run.started(nodes=1)
    client = await run.client(old, 1)
    book = await Book.make(client)
    backup = Backup(old)
    done = await heavy(client, book, await book.customer(client))
    await backup.reach(1, done["result"]["seq"])
    new = prepared(run, nodes=1)
    for size in ("200k", "600k"):
        done = subprocess.run(own_disk(new, 1, size, f"restore --from {backup.dir}"), cwd=new.dir,
                              capture_output=True, text=True, timeout=patient(30), check=False)
        assert done.returncode == DISK_STATUS, done
        assert f"{new.data_dir(1)}/ledger: cannot write the ledger: the disk is full" in done.stderr


@case(60)
async def a_rebuild_on_a_full_disk_names_the_cause(run):
    cluster, old, _ = unpacked(run, SECOND, 3)
    command = f"{cluster.build}/payledgerd %s --config {cluster.config} --node 1"
    for verb in ("start", "check"):
        # There is room for a new, empty ledger, and for only a part of its first commit.
        script = (f"cd {cluster.data_dir(1)} && rm -r * && cp -r {old}/data/node1/* . && "
                  f"{command % 'moved'} && "
                  "fallocate -l $(($(stat -f -c '%a * %S' .) - 70000)) balloon && "
                  f"{command % verb}")
        done = subprocess.run([*own_disk(cluster, 1, "200m"), "sh", "-c", script],
                              capture_output=True, text=True, timeout=patient(30), check=False)
        assert done.returncode == DISK_STATUS and "Free some space" in done.stderr, done
