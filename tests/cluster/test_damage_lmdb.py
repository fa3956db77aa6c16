"""A bit flips in LMDB's own structures, which no checksum covers. Some matter only to a writer,
so the node must also store payments afterwards."""
import pathlib
import random
import struct

from book import posted
from cluster import wait_until
from corruption import PAYMENTS, filled, ledger_file
from exit_statuses import DATA_STATUS
from harness import case
from node_logs import logged
from rollback import pay, rest

REAL_TIMEOUTS = True

# Offsets in a meta page, in any other page, and in a row of the free list.
PAGE_BYTES, FREE_FLAGS, FREE_ROOT, MAIN_ROOT, LAST_PAGE, TXN = 40, 44, 80, 128, 136, 144
PAGE_FLAGS, FIRST_ROW = 10, 16
FREE_COUNT, FREE_PAGE = 16, 24
ROOT = 40  # in a row of the main table, after the name
OVERFLOW, DIRTY = 2, 4  # bits of a page's flags
COMMITS = 3  # LMDB reuses a page only two commits after it was freed


def number(data, offset, form="<Q"):
    return struct.unpack_from(form, data, offset)[0]


def flip(path, part, offset, bit):
    data = path.read_bytes()
    size = number(data, PAGE_BYTES, "<I")
    meta = max((0, size), key=lambda page: number(data, page + TXN))
    free, main = (number(data, meta + root) * size for root in (FREE_ROOT, MAIN_ROOT))
    tables = {name: number(data, data.index(name.encode() + bytes(4), main) + len(name) + ROOT)
              for name in ("payments", "meta")}
    start = {"meta": meta, "main": main, "free": free,
             "branch": tables["payments"] * size, "leaf": tables["meta"] * size,
             "row": free + number(data, free + FIRST_ROW, "<H")}[part]
    with path.open("r+b") as file:
        file.write(bytes([data[file.seek(start + offset + bit // 8)] ^ 1 << bit % 8]))


def check(cluster, node):
    return cluster.daemon("check", "--full", "--config", cluster.config, "--node", str(node))


async def heals_after(run, *place):
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    node = cluster.nodes[victim]
    await rest(cluster, victim)
    flip(pathlib.Path(ledger_file(cluster, victim)), *place)
    node.had_corrupt_pages = True

    async def commits_the_payment():
        if not node.alive():  # a crash over corruption asks for a restart
            cluster.start(victim)
            node.expected_end = True
        reply = cluster.post(victim, "account.get", {"id": account})
        assert reply.get("result", {}).get("posted") == str(paid), reply
        # Only a lookup meets a corrupt key in a branch page.
        assert "result" in cluster.post(victim, "event.list", {"limit": 1000})
        await rest(cluster, victim)
        # A commit can turn the flip into corrupt rows, which the next start must repair.
        checked = check(cluster, victim)
        assert checked.returncode == 0, checked.stderr
        return True

    for paid in range(PAYMENTS + 1, PAYMENTS + 1 + COMMITS):
        await pay(await run.client(cluster, await cluster.any_leader()), book, account, 1)
        await wait_until(f"payment {paid} after the flip {place}", 20, commits_the_payment)
    await rest(cluster, *cluster.running())


@case(150, long_only=True)
async def a_corrupt_meta_page_is_repaired(run):
    for place in ((PAGE_BYTES, 12), (PAGE_BYTES, 31), (FREE_FLAGS, 2), (LAST_PAGE, 36)):
        await heals_after(run, "meta", *place)


@case(150, long_only=True)
async def a_corrupt_free_list_is_repaired(run):
    for place in ((FREE_COUNT, 34), (FREE_PAGE, 39)):
        await heals_after(run, "row", *place)


@case(150, long_only=True)
async def a_corrupt_page_header_is_repaired(run):
    for part, bit in (("main", DIRTY), ("leaf", DIRTY), ("branch", OVERFLOW), ("free", OVERFLOW)):
        await heals_after(run, part, PAGE_FLAGS, bit)


@case(90, long_only=True)
async def a_crash_of_the_writer_marks_the_ledger(run):
    """The next start of a large ledger would not reach the page."""
    cluster, book, account = await filled(run)
    for victim, part in ((2, "main"), (3, "leaf")):
        await cluster.lead(1)
        await rest(cluster, victim)
        cluster.start(victim)
        await cluster.wait_leader()
        cluster.nodes[victim].expected_end = True
        flip(pathlib.Path(ledger_file(cluster, victim)), part, PAGE_FLAGS, DIRTY)
        await pay(await run.client(cluster, 1), book, account, 1)
        await cluster.wait_exit(victim, 40)
        assert pathlib.Path(cluster.data_dir(victim), "damaged").exists()
        cluster.start(victim)
        await cluster.wait_leader(60)


@case(90, long_only=True)
async def the_log_must_still_reach_a_ledger_with_a_corrupt_free_list(run):
    cluster, _, _ = await filled(run)
    await rest(cluster, *cluster.nodes)
    flip(pathlib.Path(ledger_file(cluster, 1)), "row", FREE_PAGE, 39)
    cluster.start(1)
    await logged(cluster, 1, "fetch: state transfer from node")
    assert pathlib.Path(cluster.data_dir(1), "log-index").exists()
    cluster.start(2, 3)
    await cluster.wait_leader(60)


async def rebuilds_beside_an_older_peer(run, *place):
    cluster, book, account = await filled(run)
    await cluster.lead(1)
    await rest(cluster, 3)
    await pay(await run.client(cluster, 1), book, account, 1)
    await cluster.wait_equal()
    await rest(cluster, 2, 1)
    flip(pathlib.Path(ledger_file(cluster, 2)), *place)
    assert check(cluster, 2).returncode == DATA_STATUS
    pathlib.Path(cluster.data_dir(2), "damaged").touch()  # as the crash of a write does
    cluster.start(2, 3)
    client = await run.client(cluster, await cluster.wait_leader(60))
    assert await posted(client, account) == PAYMENTS + 1
    assert "from its own journal" in cluster.log_text(2)


@case(150, long_only=True)
async def without_a_peer_a_corrupt_free_list_is_rebuilt(run):
    await rebuilds_beside_an_older_peer(run, "row", FREE_PAGE, 39)


@case(150, long_only=True)
async def without_a_peer_a_corrupt_page_header_is_rebuilt(run):
    await rebuilds_beside_an_older_peer(run, "leaf", PAGE_FLAGS, DIRTY)


@case(150, long_only=True)
async def random_flips_are_repaired_or_harmless(run):
    page = random.choice(("main", "branch", "leaf", "free"))
    for part, size in (("meta", TXN + 8), (page, FIRST_ROW + 4), ("row", FREE_PAGE + 8)):
        await heals_after(run, part, random.randrange(size), random.randrange(8))
