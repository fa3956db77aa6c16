"""Targets of an operator's tasks: a node is replaced, a backup or a rebuild runs, a cluster is
restored."""

import asyncio
import concurrent.futures
import contextlib
import os
import re
import shutil
import threading
import time

from . import figures, payledger, rounds
from .context import SINGLE, Skipped
from .speed import Outcome, ms, rates
from .state import COPY_RATE, COPY_WAIT_S, settle_disk, time_to_ready
from .workspace import Wrong

NAME = "payledger-upkeep"
REPLACE_S_MAX = 120
BACKUP_TIMES = 1.5
RESTORED_PER_S = 100_000
EARLIER_RELEASE = "75058d70"
REBUILD_TIMES = 2.5
SWITCH_S_MAX = 10
PROGRAM_S_MAX = 3600


@contextlib.contextmanager
def holding(context, payments):
    """The cluster of these targets, with so many payments or more."""
    if NAME not in context.systems:
        context.systems[NAME] = payledger.Payledger(context.space, context.build, label=NAME)
        context.systems[NAME].start()
    system = context.systems[NAME]
    with rounds.turn(system):
        system.fill(payments, SINGLE.accounts, context.settings.fill_s)
        settle_disk(system)
        yield system


@contextlib.contextmanager
def again_and_again(work):
    """Beside the body."""
    over = threading.Event()

    def repeat():
        while not over.is_set():
            work()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            over.set()
        running.result()


def daemon(cluster, verb, number, *more):
    """Returns the seconds that it took, and what it printed."""
    begin = time.monotonic()
    done = cluster.daemon(verb, "--config", cluster.config, "--node", str(number), *more,
                          check=True, timeout_s=PROGRAM_S_MAX)
    return time.monotonic() - begin, done.stdout


def replace(context):
    seconds = {}
    for payments in (context.settings.payments // 10, context.settings.payments):
        with holding(context, payments) as system:
            stored = system.stored()
            seconds[stored] = replaced_s(context, system)
    text = "; ".join(f"{stored:,} payments: {took:.1f} s" for stored, took in seconds.items())
    return Outcome(f"{text}; with {COPY_RATE:,} payments/s meanwhile",
                   max(seconds.values()) <= REPLACE_S_MAX and stored >= payments,
                   {"seconds": seconds})


def replaced_s(context, system):
    """From `join` on an empty disk until the node knows of its vote, and has all payments."""
    cluster = system.cluster
    number = asyncio.run(cluster.follower())
    seq, _ = asyncio.run(cluster.wait_equal())
    cluster.kill(number)
    shutil.rmtree(cluster.data_dir(number))
    system.only = [one for one in cluster.nodes if one != number]

    async def votes():
        rows = (await cluster.status(number))["nodes"]
        return any(row["id"] == number and row["votes"] and row["seq"] >= seq for row in rows)
    with again_and_again(lambda: context.open_loop(system, COPY_RATE, context.seconds)):
        begin = time.monotonic()
        daemon(cluster, "join", number)
        cluster.start(number)
        asyncio.run(payledger.clusters.wait_until(f"node {number} to vote", COPY_WAIT_S, votes))
        took = time.monotonic() - begin
    system.only = None
    return took


def back_up(system, number):
    """The whole ledger, into an empty folder; returns that, the seconds, and what was printed."""
    folder = os.path.join(system.cluster.dir, "backup")
    shutil.rmtree(folder, ignore_errors=True)
    return folder, *daemon(system.cluster, "backup", number, "--to", folder)


def backup(context):
    with holding(context, context.settings.payments) as system:
        speed = context.peak(system) / 3
        leader = system.ready()

        def alone():
            return context.open_loop(system, speed, context.seconds)

        def beside():
            with again_and_again(lambda: back_up(system, leader)):
                return alone()
        found = context.alternate({"without": alone, "with": beside})
    times = found["with"]["latency_us"]["p99"] / found["without"]["latency_us"]["p99"]
    text = (f"payments at {speed:,.0f}/s, pairs: {context.rounds}; p99 {ms(found['with'], 'p99')}, "
            f"{figures.ratio_text(times)} x that without ({ms(found['without'], 'p99')})")
    return Outcome(text, times <= BACKUP_TIMES, rates(found))


def restore(context):
    with holding(context, context.settings.payments) as system:
        stored = system.stored()
        folder, backup_s, backed = back_up(system, system.ready())
    size = sum(entry.stat().st_size for entry in os.scandir(folder))
    with contextlib.closing(context.own()) as other:
        other.cluster.write_config()
        restore_s, restored = daemon(other.cluster, "restore", 1, "--from", folder)
    shutil.rmtree(folder)
    if re.search(r"digest \w+", backed).group() not in restored:
        raise Wrong(f"backed up: {backed} restored: {restored}")
    text = (f"{stored:,} payments in {restore_s:.1f} s, {stored / restore_s:,.0f}/s; the backup "
            f"took {backup_s:.1f} s and {size / stored:.0f} bytes a payment")
    return Outcome(text, stored / restore_s >= RESTORED_PER_S,
                   {"stored": stored, "restore_s": restore_s, "backup_s": backup_s, "bytes": size})


def rebuild(context):
    """A cluster of the earlier release. One follower is rebuilt under load, and then upgraded."""
    old = os.path.join(payledger.ROOT, "build", "releases", EARLIER_RELEASE)
    if not os.access(os.path.join(old, "payledgerd"), os.X_OK):
        raise Skipped(f"run scripts/build-release {EARLIER_RELEASE}")
    with contextlib.closing(payledger.Payledger(context.space, old, label=NAME + "-old")) as system:
        system.start()
        stored = system.fill(context.settings.payments, SINGLE.accounts, context.settings.fill_s)
        settle_disk(system)
        cluster = system.cluster
        cluster.build = context.build
        number = asyncio.run(cluster.follower())
        system.only = [one for one in cluster.nodes if one != number]
        rebuilds_s = []

        def alone():
            return context.open_loop(system, COPY_RATE, context.seconds)

        def beside():
            with again_and_again(
                    lambda: rebuilds_s.append(daemon(cluster, "rebuild", number, "--fresh")[0])):
                return alone()
        found = context.alternate({"without": alone, "with": beside})
        with again_and_again(alone):
            daemon(cluster, "rebuild", number)
            asyncio.run(cluster.terminate(number, payledger.READY_S))
            ready_s = time_to_ready(system, number)
        if "switched to the rebuilt ledger" not in cluster.log_text(number):
            raise Wrong(f"node {number} did not switch: {cluster.tails()}")
    times = found["with"]["latency_us"]["p99"] / found["without"]["latency_us"]["p99"]
    text = (f"{stored:,} payments, {COPY_RATE:,}/s meanwhile: rebuilt in {max(rebuilds_s):.0f} s; "
            f"p99 {ms(found['with'], 'p99')}, {figures.ratio_text(times)} x that without; ready "
            f"{ready_s:.1f} s after the restart")
    return Outcome(text, times <= REBUILD_TIMES and ready_s <= SWITCH_S_MAX,
                   {"stored": stored, "ready_s": ready_s, "rebuilds_s": rebuilds_s, **rates(found)})
