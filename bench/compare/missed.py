"""Measures a follower that missed 100,000 orders and a snapshot, on a small and a large ledger."""

import asyncio
import concurrent.futures
import dataclasses
import re
import statistics
import time

from . import figures
from .context import Context
from .loads import ORDERS
from .payledger import Payledger
from .speed import Outcome, seconds_of
from .state import COPY_RATE, settle_disk, time_to_ready
from .workspace import Failed

MISSED = 100_000
MISSED_PER_S = 20_000
LOAD_S = 30  # longer than the follower may take
VOTES_S_MAX = 10
BYTES_MAX = 50_000_000
GROWTH_MAX = 1.5
P99_TIMES_MAX = 2.5
SMALL_LOG = "snapshot_mb = 4  snapshot_trailing = 32"  # the missed orders fill several snapshots


def _store(system: Payledger, accounts: int, orders: int, rate: int | None = None) -> int:
    """Adds orders until the ledger has so many, and returns how many it has."""
    while (stored := system.stored()) < orders:
        seconds = max(1, min(10, (orders - stored) // (rate or 100_000)))
        system.run(dataclasses.replace(ORDERS, accounts=accounts, rate=rate, seconds=seconds,
                                       warmup=0))
    return stored


def _restart_with(system: Payledger, raft: str) -> None:
    system.cluster.raft = raft
    system.cluster.write_config()
    for number in system.cluster.nodes:
        system.cluster.kill(number)
        system.cluster.start(number)
        system.ready()


def _measure(context: Context, system: Payledger, orders: int) -> dict[str, float]:
    cluster, accounts = system.cluster, context.settings.many_accounts
    _restart_with(system, "")
    stored = _store(system, accounts, orders)
    _restart_with(system, SMALL_LOG)
    follower = asyncio.run(cluster.follower())
    system.only = [number for number in cluster.nodes if number != follower]
    settle_disk(system)
    calm = context.open_loop(system, COPY_RATE, context.seconds)
    cluster.kill(follower)
    _store(system, accounts, system.stored() + MISSED, MISSED_PER_S)
    settle_disk(system)
    logged = len(cluster.log_text(follower))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(context.open_loop, system, COPY_RATE, LOAD_S)
        time.sleep(context.warmup + 1)
        begin = time.time()
        took = time_to_ready(system, follower)
        during = load.result()
    system.only = None
    sizes = re.findall(r"transfer received.* bytes=(\d+)", cluster.log_text(follower)[logged:])
    first = figures.time_s(during["started_at"]) + context.warmup
    seen = [row["p99_us"] for row in seconds_of(during)
            if begin - 1 <= first + row["second"] <= begin + took]
    if not sizes or not seen:
        raise Failed(f"node {follower} had no state transfer during the load")
    return {"stored": stored, "votes_s": took, "bytes": sum(map(int, sizes)),
            "p99_us": statistics.median(seen), "p99_max_us": max(seen),
            "calm_p99_us": statistics.median([row["p99_us"] for row in seconds_of(calm)])}


def missed(context: Context) -> Outcome:
    """`--payments` sets the stored orders of the large ledger. The small one has a tenth."""
    system = context.own()
    try:
        system.start()
        system.open(context.settings.many_accounts)
        small, large = (_measure(context, system, context.settings.payments // part)
                        for part in (10, 1))
    finally:
        system.close()
    text = "; ".join(
        f"{one['stored']:,} orders: votes after {one['votes_s']:.1f} s, "
        f"{one['bytes'] / 1e6:.0f} MB received, "
        f"p99 {figures.ratio_text(one['p99_us'] / one['calm_p99_us'])} x"
        for one in (small, large))
    reached = (large["votes_s"] <= min(VOTES_S_MAX, GROWTH_MAX * small["votes_s"])
               and large["bytes"] <= BYTES_MAX
               and large["p99_us"] <= P99_TIMES_MAX * large["calm_p99_us"])
    return Outcome(f"{text}; with {COPY_RATE:,} payments/s meanwhile", reached,
                   {"small": small, "large": large})
