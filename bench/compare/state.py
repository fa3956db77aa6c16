"""Measures idle connections, slow nodes and recovery."""

import asyncio
import contextlib
import os
import resource
import sys
import threading
import time

from . import figures, payledger, plan, workspace
from .context import SINGLE, Skipped, middle
from .speed import Outcome, ms, rate, rates

sys.path.insert(0, os.path.join(payledger.ROOT, "tests", "cluster"))

from proxy import Proxy  # noqa: E402: the path comes first

IDLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "idle.py")
IDLE_WAIT_S = 120
IDLE_BYTES_MAX = 16 * 1024
FILES_MORE = 2000  # of a process besides the clients'
SLOW_LINK_BYTES_PER_S = 1_000_000
SLOW_DISK_MS = 200
SLOW_ROUNDS_MAX = 2  # each has four loads, for each of three faults
READY_POLL_S = 0.02
SETTLE_S = 5


def settle(system):
    """Until all nodes have applied the same, so that their files hold the same."""
    asyncio.run(system.cluster.wait_equal(120))


# ---- connections -----------------------------------------------------------------------------

def connections(context):
    count = context.settings.idle
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < count + FILES_MORE:
        raise Skipped(f"{count:,} clients need {count + FILES_MORE:,} open files, {hard:,} are "
                      "allowed (ulimit -Hn)")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    system = context.own()
    results = {"without": [], "with": []}
    try:
        system.start()
        system.open(SINGLE.accounts)
        # Before any load: memory that it gave back would hide what the clients take.
        memory = workspace.memory_bytes(system.roots())
        with idle_clients(context, system, count):
            each = (workspace.memory_bytes(system.roots()) - memory) / count
        speed = context.peak(system) / 3

        def run():
            # A third of the peak, so that the p99 is the system's and not the queue's.
            return context.open_loop(system, speed, context.seconds)
        for _ in range(context.rounds):
            results["without"].append(run())
            with idle_clients(context, system, count) as check:
                results["with"].append(run())
                check()
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
        system.close()
    without, those = middle(results["without"]), middle(results["with"])
    times = those["latency_us"]["p99"] / without["latency_us"]["p99"]
    text = (f"{count:,} idle clients: {each / 1024:.1f} KiB each; p99 {ms(those, 'p99')}, "
            f"{figures.ratio_text(times)} x that without them ({ms(without, 'p99')})")
    return Outcome(text, each <= IDLE_BYTES_MAX and times <= 1.2 and count >= 10_000,
                   {"bytes_each": each, **rates({"without": without, "with": those})})


@contextlib.contextmanager
def idle_clients(context, system, count):
    """Clients that only answer pings; gives a function that fails when one was closed."""
    name = f"idle{time.monotonic_ns()}"
    idle = context.space.spawn(
        name, "/usr/bin/python3", "-B", IDLE, str(count),
        *[str(node.client_port) for node in system.cluster.nodes.values()])

    def check():
        if "closed a connection" in context.space.log_tail(name) or idle.poll() is not None:
            raise workspace.Failed("an idle connection was closed: " + context.space.log_tail(name))
    try:
        wait_said(context, idle, name, "ready")
        time.sleep(1)
        yield check
    finally:
        context.space.stop(idle)


def wait_said(context, process, name, word):
    deadline = time.monotonic() + IDLE_WAIT_S
    while word not in context.space.log_tail(name):
        if process.poll() is not None or time.monotonic() > deadline:
            raise workspace.Failed(f"{name}: {context.space.log_tail(name).strip()}")
        time.sleep(0.1)


# ---- one slow follower -----------------------------------------------------------------------

class Link:
    """Proxies before a node's peer port, in a thread with a loop of its own."""

    def __init__(self, listen_port, target_port):
        self.loop = asyncio.new_event_loop()
        self.proxy = Proxy(listen_port, target_port)
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()
        self.call(self.proxy.start())

    def call(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(30)

    def close(self):
        self.call(self.proxy.close())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()


@contextlib.contextmanager
def paused(context):
    system = context.own()
    try:
        system.start()
        follower = asyncio.run(system.cluster.follower())
        system.only = [n for n in system.cluster.nodes if n != follower]
        yield (system, lambda: system.cluster.pause(follower),
               lambda: system.cluster.resume(follower))
    finally:
        system.close()


@contextlib.contextmanager
def slow_disk(context):
    try:
        _, shim = payledger.helpers(context.build)
    except workspace.Failed as error:
        raise Skipped(str(error)) from error
    system = context.own()

    def restart(env):
        follower = system.follower
        system.cluster.kill(follower)
        system.cluster.start(follower, env=env)
        system.ready()
        settle(system)
    try:
        system.start()
        system.follower = asyncio.run(system.cluster.follower())
        system.only = [n for n in system.cluster.nodes if n != system.follower]
        yield (system,
               lambda: restart({"LD_PRELOAD": shim, "SLOW_DISK_MS": str(SLOW_DISK_MS)}),
               lambda: restart({}))
    finally:
        system.close()


@contextlib.contextmanager
def slow_link(context):
    """The way to a node, limited in both directions of each connection that others make to it."""
    proxied = {}
    system = context.own(node_lines=proxied)
    link = None
    try:
        # The last node: which one leads is arranged afterwards.
        node = system.cluster.nodes[3]
        inner = payledger.clusters.free_ports(1)[0]
        proxied[3] = f'    peer_listen = "127.0.0.1:{inner}"'
        link = Link(node.peer_port, inner)
        system.start()
        if system.ready() == 3:
            system.cluster.kill(3)
            system.ready()
            system.cluster.start(3)
            system.ready()
        system.only = [1, 2]

        def limit(bytes_per_s):
            link.proxy.bytes_per_s = bytes_per_s
        yield system, lambda: limit(SLOW_LINK_BYTES_PER_S), lambda: limit(None)
    finally:
        system.close()
        if link is not None:
            link.close()


def slow_follower(context):
    parts = []
    found = {}
    reached = True
    for name, kind in (("paused", paused), ("disk of 200 ms", slow_disk),
                       ("link of 1 MB/s", slow_link)):
        try:
            results = with_and_without(context, kind)
        except Skipped as reason:
            parts.append(f"{name}: skipped, {reason}")
            reached = None if reached else reached
            continue
        share = rate(results["slow"]) / rate(results["well"])
        times = results["slow p99"]["latency_us"]["p99"] / results["well p99"]["latency_us"]["p99"]
        parts.append(f"{name}: {figures.percent_text(share)} of the peak, p99 "
                     f"{figures.ratio_text(times)} x")
        reached = reached and share >= 0.8 and times <= 1.2 if reached is not None else None
        found[name] = {"share": share, "p99_times": times, **rates(results)}
    return Outcome("; ".join(parts), reached, found)


def with_and_without(context, kind):
    with kind(context) as (system, begin, end):
        system.open(SINGLE.accounts)
        results = {label: [] for label in ("well", "well p99", "slow", "slow p99")}
        peak = context.peak(system)  # also warms up, so that no round is the first
        for number in range(min(SLOW_ROUNDS_MAX, context.rounds)):
            for label in plan.order(("well", "slow"), number):
                if label == "slow":
                    begin()
                try:
                    measure_both(context, system, results, label, peak)
                finally:
                    if label == "slow":
                        end()
                        system.ready()
                        settle_disk(system)
        return {label: middle_of(found) for label, found in results.items()}


def measure_both(context, system, results, label, peak):
    """The peak, and the p99 at a third of it."""
    results[label].append(system.run(context.timed(SINGLE)))
    results[label + " p99"].append(context.open_loop(system, peak / 3, context.seconds))
    if system.ready() not in system.only:
        raise workspace.Failed("the slow node leads")


def middle_of(results):
    return {"payments_per_s": figures.median([rate(result) for result in results]),
            "latency_us": {share: figures.median([r["latency_us"][share] for r in results])
                           for share in ("p50", "p99")}}


# ---- recovery --------------------------------------------------------------------------------

def time_to_ready(system, number: int) -> float:
    begin = time.monotonic()
    system.cluster.start(number)

    async def ready():
        status, _, _ = await asyncio.to_thread(system.cluster.http, number, "GET", "/readyz")
        return status == 200
    asyncio.run(payledger.clusters.wait_until(f"node {number}", 600, ready, READY_POLL_S))
    return time.monotonic() - begin


def settle_disk(system) -> None:
    """What storing so much has left to write is not what is measured."""
    settle(system)
    os.sync()
    time.sleep(SETTLE_S)
