"""Times a follower that must catch up while payments continue: after an outage, or on an empty
disk."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import re
import shutil
import statistics
import threading
import time
from collections.abc import Callable, Iterator

from . import figures, payledger, rounds
from .context import OPEN
from .drivers import Result
from .loads import ORDERS
from .payledger import Payledger
from .speed import seconds_of
from .state import settle_disk, time_to_ready
from .workspace import Failed

RATE = 1000  # payments per second meanwhile
ROUND_S = 5
WARMUP_S = 1
MISSED = 100_000
MISSED_PER_S = 20_000
MISSED_LOAD_S = 14  # longer than the follower may take
SMALL_LOG = "snapshot_mb = 4  snapshot_trailing = 32"  # the missed orders fill several snapshots
FILL_BATCHES_MIN = 10  # a second. Arrivals are random, and a round without any fails.
FILL_FIRST_RATE = 100_000  # a guess, which sets the length of the first round
FILL_ROUND_S_MAX = 90
PROGRAM_S_MAX = 3600


def store_orders(system: Payledger, orders: int, rate: int | None = None) -> None:
    """Adds orders until the ledger has so many payments."""
    expected = rate or FILL_FIRST_RATE
    while (stored := system.stored()) < orders:
        seconds = max(1, min(FILL_ROUND_S_MAX, round((orders - stored) / expected)))
        paced = rate and min(rate, max(FILL_BATCHES_MIN * ORDERS.payments, orders - stored))
        done = system.run(dataclasses.replace(ORDERS, rate=paced, seconds=seconds, warmup=0))
        expected = rate or max(1, done["payments_per_s"])
        rounds.say(f"{system.stored():,} stored, {done['payments_per_s']:,.0f}/s")


def steady_load(system: Payledger, seconds: int = ROUND_S) -> Result:
    return system.run(dataclasses.replace(OPEN, rate=RATE, seconds=seconds, warmup=WARMUP_S))


def typical_p99(loads: list[Result]) -> float:
    """The median of each second's p99, in microseconds."""
    return float(statistics.median(row["p99_us"] for load in loads for row in seconds_of(load)))


@contextlib.contextmanager
def repeating(work: Callable[[], object]) -> Iterator[None]:
    """Repeats the work in a thread until the body ends."""
    over = threading.Event()

    def repeat() -> None:
        while not over.is_set():
            work()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            over.set()
        running.result()


def daemon(system: Payledger, verb: str, number: int, *more: str) -> tuple[float, str]:
    """Runs a command of payledgerd for a node. Returns its seconds and its output."""
    begin = time.monotonic()
    done = system.cluster.daemon(verb, "--config", system.cluster.config, "--node", str(number),
                                 *more, check=True, timeout_s=PROGRAM_S_MAX)
    return time.monotonic() - begin, done.stdout


@contextlib.contextmanager
def spared_follower(system: Payledger) -> Iterator[int]:
    """Yields a follower that gets no requests from the load."""
    settle_disk(system)
    follower = asyncio.run(system.cluster.follower())
    system.only = [number for number in system.cluster.nodes if number != follower]
    yield follower
    system.only = None


def replace(system: Payledger) -> Result:
    """From `join` on an empty disk until the node votes and has all earlier payments."""
    cluster = system.cluster
    with spared_follower(system) as follower:
        seq, _ = asyncio.run(cluster.wait_equal())
        calm = steady_load(system)
        cluster.kill(follower)
        shutil.rmtree(cluster.data_dir(follower))

        async def votes() -> bool:
            rows = (await cluster.status(follower))["nodes"]
            return any(row["id"] == follower and row["votes"] and row["seq"] >= seq for row in rows)
        during: list[Result] = []
        with repeating(lambda: during.append(steady_load(system))):
            begin = time.monotonic()
            daemon(system, "join", follower)
            cluster.start(follower)
            payledger.wait_until(f"node {follower} to vote", PROGRAM_S_MAX, votes)
            took = time.monotonic() - begin
    found = {"replace_s": took, "replace_p99": typical_p99(during) / typical_p99([calm])}
    rounds.say(str(found))
    return found


def restart_with(system: Payledger, raft: str) -> None:
    """Restarts each node with these Raft settings."""
    cluster = system.cluster
    cluster.raft = raft
    cluster.write_config()
    for number in cluster.nodes:
        cluster.kill(number)
        time_to_ready(system, number)


def missed(system: Payledger) -> Result:
    """From the start of a follower that missed orders and a snapshot until it is ready. The nodes
    must run with SMALL_LOG."""
    cluster = system.cluster
    with spared_follower(system) as follower:
        calm = steady_load(system)
        cluster.kill(follower)
        store_orders(system, system.stored() + MISSED, MISSED_PER_S)
        settle_disk(system)
        logged = len(cluster.log_text(follower))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            load = pool.submit(steady_load, system, MISSED_LOAD_S)
            time.sleep(WARMUP_S + 1)
            begin = time.time()
            took = time_to_ready(system, follower)
            during = load.result()
    sizes = re.findall(r"transfer received.* bytes=(\d+)", cluster.log_text(follower)[logged:])
    first = figures.time_s(during["started_at"]) + WARMUP_S
    seen = [row["p99_us"] for row in seconds_of(during)
            if begin - 1 <= first + row["second"] <= begin + took]
    if not sizes or not seen:
        raise Failed(f"node {follower} had no state transfer during the load")
    found = {"missed_s": took, "missed_mb": sum(map(int, sizes)) / 1e6,
             "missed_p99": statistics.median(seen) / typical_p99([calm])}
    rounds.say(str(found))
    return found
