"""The test runner: which tests there are, what a test may ask for, and the report.

A test is an async function marked with @case in a file test_TOPIC.py. It gets a Run, from which it
takes clusters and clients; whatever it took is closed after it, also when it failed.

Clusters have a stable leader (see Cluster). A test of elections, pauses, partitions or recovery
asks for the product's timeouts with @case(real_timeouts=True), and a topic with REAL_TIMEOUTS.
"""
import argparse
import asyncio
import contextlib
import glob
import importlib
import json
import math
import os
import random
import shutil
import signal
import subprocess
import sys
import time
import traceback

import tiers
from client import Client
from cluster import SLOW_LEADER_STAYS, STABLE_LEADER, Cluster, patient, slow, stop_everything
from cpu_time import cpu_seconds
from jobs import ALONE, run_jobs
from machines import Unavailable
from sanitizers import is_sanitized, report_directory, take_reports
from surroundings import SURROUNDINGS

HERE = os.path.dirname(os.path.abspath(__file__))
TREE = os.path.dirname(os.path.dirname(HERE))
SEED = os.environ.get("PAYLEDGER_SEED", "1")

CASES = []


class Skip(Exception):
    """Raised by a test that can not run here; the text says why."""


class Case:
    def __init__(self, topic, function, limit_s, long_only, real_timeouts, sanitized):
        self.topic = topic
        self.function = function
        self.limit_s = limit_s
        self.long_only = long_only
        self.sanitized = sanitized
        self.real_timeouts = real_timeouts
        self.tier = tiers.DEFAULT_TIER
        self.cost = tiers.UNRECORDED

    @property
    def name(self):
        return f"{self.topic}/{self.function.__name__}"

    @property
    def stable_leader(self):
        """A neighbor can starve any leader, so only a topic that runs alone lets it hand over."""
        if not self.real_timeouts:
            return True
        return False if self.topic in ALONE else SLOW_LEADER_STAYS

    def description(self):
        # A new test or deadline must run with --long even before its cost is recorded.
        may_differ = self.cost is tiers.UNRECORDED or {"within", "deadline", "rounds"} & set(
            self.function.__code__.co_names)
        unrecorded_long = (self.limit_s if self.long_only else
                           self.cost["seconds"] if may_differ else None)
        return {"name": self.name, "tier": self.tier, "seconds": self.cost["seconds"],
                "cpu": self.cost["cpu"], "recorded": self.cost is not tiers.UNRECORDED,
                "alone": self.topic in ALONE, "sanitized": self.sanitized,
                "long_only": self.long_only, "long_seconds": self.cost.get("long", unrecorded_long)}


def case(limit_s=30, long_only=False, real_timeouts=None, sanitized=True):
    """Marks a test. limit_s: it hangs if it runs for patient(limit_s). real_timeouts: overrides the
    topic's REAL_TIMEOUTS. sanitized=False: a sanitizer build omits it; say why in a comment."""
    def mark(function):
        topic = function.__module__.removeprefix("test_")
        default = function.__globals__.get("REAL_TIMEOUTS", False)
        CASES.append(Case(topic, function, limit_s, long_only,
                          default if real_timeouts is None else real_timeouts, sanitized))
        return function
    return mark


class Shared:
    """The clusters that the tests of one topic share, by their options."""

    def __init__(self):
        self.clusters = {}

    def check(self):
        """Stops and checks the clusters. Returns the text of a failure, or an empty string."""
        try:
            for cluster in self.clusters.values():
                cluster.check_no_crash()
                cluster.check_records()
        except (AssertionError, subprocess.TimeoutExpired) as error:
            return f"a cluster that the topic's tests share: {error}\n"
        return ""

    def close(self):
        for cluster in self.clusters.values():
            cluster.close()
        self.clusters.clear()


class Run:
    """What a test may ask for."""

    def __init__(self, options, shared, stable_leader):
        self.build = options.build
        self.is_sanitized = is_sanitized(options.build)
        self.stable_leader = stable_leader
        self._long = options.long
        self.form = None  # "short" or "long", once the test has shown that it has both
        self.nodes = options.nodes
        self.surroundings = SURROUNDINGS.get(options.under)
        self.notes = []
        self.clusters = []
        self.shared = shared
        self.clients = []
        self.used = []

    def note(self, text):
        """A line below the test's own in the report: figures, what was skipped."""
        self.notes.append(text)

    def rounds(self, short, long):
        self.form = "long" if self._long else "short"
        return long if self._long else short

    def deadline(self, seconds):
        """An upper bound on wall time. A crowded machine can miss any, so only --long has one."""
        return self.rounds(math.inf, slow(seconds))

    @contextlib.contextmanager
    def within(self, seconds):
        """The block must meet this deadline."""
        begin = time.monotonic()
        yield
        took = time.monotonic() - begin
        assert took <= self.deadline(seconds), f"took {took:.1f} s; the deadline is {seconds} s"

    def binary(self, name):
        return os.path.join(self.build, name)

    def cluster(self, **options):
        """A cluster of this test's own, not yet started."""
        options.setdefault("nodes", self.nodes)
        options.setdefault("stable_leader", self.stable_leader)
        cluster = Cluster(self.build, **options)
        self.clusters.append(cluster)
        self.used.append(cluster)
        cluster.surroundings = self.surroundings and self.surroundings(cluster)
        return cluster

    async def started(self, **options):
        """A cluster of this test's own, with a leader."""
        cluster = self.cluster(**options)
        cluster.format()
        cluster.start()
        await cluster.wait_leader()
        return cluster

    async def common(self, **options):
        """A running cluster shared with the topic's other tests: to be left as it was found."""
        options.setdefault("stable_leader", self.stable_leader)
        key = repr(sorted(options.items()))
        cluster = self.shared.clusters.get(key)
        if cluster is None:
            options.setdefault("nodes", self.nodes)
            cluster = Cluster(self.build, **options)
            self.shared.clusters[key] = cluster
            cluster.surroundings = self.surroundings and self.surroundings(cluster)
            cluster.format()
            cluster.start()
        self.used.append(cluster)
        await cluster.wait_leader()
        return cluster

    async def client(self, cluster, node=1, **options):
        client = await Client.open(cluster.url(node), cluster.ssl_context(), **options)
        self.clients.append(client)
        return client

    async def finish(self):
        for client in self.clients:
            await client.close()
        self.clients.clear()

    def close(self):
        for cluster in self.clusters:
            cluster.close()


def require_program(name, package):
    """The path of a program, or Skip with the package that brings it."""
    path = shutil.which(name)
    if path is None:
        raise Skip(f"{name} is not installed (Debian package {package})")
    return path


async def execute(case_, run):
    # A process that died by itself explains a failure better than the failure does, so that a
    # cluster is looked at before it is torn down.
    try:
        await asyncio.wait_for(case_.function(run), patient(case_.limit_s))
    finally:
        await asyncio.wait_for(run.finish(), patient(20))
    for cluster in run.used:
        cluster.check_no_crash()
    signal.alarm(0)  # the checks have their own time limit
    for cluster in run.clusters:
        cluster.check_records()


def where(error):
    """The error, then those frames of its traceback that are ours, the innermost first."""
    frames = []
    while error is not None:
        frames += [frame for frame in traceback.extract_tb(error.__traceback__)
                   if frame.filename.startswith(HERE) and frame.name not in ("judge", "execute")]
        text = "".join(traceback.format_exception_only(error))
        error = error.__cause__ or error.__context__ if isinstance(error, TimeoutError) else None
    return text + "".join(traceback.format_list(frames[::-1]))


def judge(case_, run):
    """Runs one test. Returns (verdict, text of the failure or reason)."""
    limit_s = patient(case_.limit_s)

    def alarm(_number, _frame):
        raise TimeoutError(f"blocked for more than {limit_s:.0f} s")

    os.environ[STABLE_LEADER] = str(int(run.stable_leader))  # for nodes that scripts start
    random.seed(f"{SEED} {case_.name}")
    begin = time.monotonic()
    signal.signal(signal.SIGALRM, alarm)
    # Behind asyncio's own limit: for tests that block the loop itself.
    signal.alarm(int(limit_s) + 30)
    try:
        asyncio.run(execute(case_, run))
        return "ok", ""
    except (Skip, Unavailable) as reason:
        return "skipped", str(reason)
    except (asyncio.TimeoutError, TimeoutError) as error:
        over = time.monotonic() - begin >= limit_s
        what = f"the test's limit of {limit_s:.0f} s" if over else "a limit within it"
        return "FAILED", f"{what} has passed: {error}\n" + where(error)
    except Exception as error:  # noqa: BLE001 - whatever a test raises is its failure
        return "FAILED", where(error)
    finally:
        signal.alarm(0)


def report(case_, verdict, text, run, seconds, cpu):
    line = f"{case_.name:<58} {verdict:<8} {seconds:7.2f} s"
    if verdict == "ok":
        line += f" {cpu:6.2f} s CPU" + (f" ({run.form})" if run.form else "")
    print(line, flush=True)
    for note in run.notes:
        print(f"    {note}")
    if verdict == "skipped":
        print(f"    {text}")
    if verdict == "FAILED":
        print(f"    PAYLEDGER_SEED={SEED}")
        print("\n".join("    " + line for line in text.rstrip().split("\n")))
        for cluster in run.used:
            print(cluster.tails())
    sys.stdout.flush()


def load(names):
    """Imports the topics of the named tests, or all. Each job of run_jobs needs only one."""
    topics = {name.partition("/")[0] for name in names}
    for path in sorted(glob.glob(os.path.join(HERE, "test_*.py"))):
        module = os.path.basename(path)[:-3]
        if not topics or module.removeprefix("test_") in topics:
            importlib.import_module(module)
    tiers.annotate(CASES)
    if not topics:
        tiers.check_names(CASES)


def choose(names):
    if not names:
        return list(CASES)
    chosen = []
    for name in names:
        found = [one for one in CASES if one.topic == name or one.name == name]
        if not found:
            raise SystemExit(f"there is no test or topic named {name}; --list shows them")
        chosen += [one for one in found if one not in chosen]
    return chosen


def parse(arguments):
    parser = argparse.ArgumentParser(prog="tests/cluster/run", description="cluster tests")
    parser.add_argument("--build", default=os.path.join(TREE, "build", "release"))
    parser.add_argument("--nodes", type=int, default=3, choices=(3, 5))
    parser.add_argument("--jobs", type=int, default=1, choices=range(1, 9), metavar="N",
                        help="topics that run at the same time")
    parser.add_argument("--long", action="store_true", help="add rounds, deadlines and long tests")
    parser.add_argument("--tier", choices=tiers.TIERS, help="run only the tests of this tier")
    parser.add_argument("--quick", action="store_const", dest="tier", const="quick",
                        help="the same as --tier quick")
    parser.add_argument("--under", choices=SURROUNDINGS,
                        help="start the nodes with the restrictions of the unit or the manifest")
    parser.add_argument("--record", metavar="REPORT",
                        help="update seconds.json from the saved output of a run, and stop")
    parser.add_argument("--list", action="store_true", help="print the names and stop")
    parser.add_argument("--describe", action="store_true",
                        help="print each test's tier and cost as JSON, and stop")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args(arguments)
    options.build = os.path.abspath(options.build)
    return options


def run_one(case_, run, ends_topic, reports):
    """Runs and reports one test, and returns its verdict."""
    begin, cpu_before = time.monotonic(), cpu_seconds(run.shared.clusters.values())
    verdict, text = judge(case_, run)
    findings = (run.shared.check() if ends_topic else "") + take_reports(reports)
    if findings:
        verdict, text = "FAILED", findings + text
    cpu = max(0, cpu_seconds(run.shared.clusters.values()) - cpu_before)
    report(case_, verdict, text, run, time.monotonic() - begin, cpu)
    run.close()
    # The next test shall not suffer from what a failed one left behind.
    if ends_topic or verdict == "FAILED":
        run.shared.close()
    return verdict


def run_all(chosen, options):
    counts = {"ok": 0, "FAILED": 0, "skipped": 0}
    failed = []
    shared = Shared()
    with report_directory() as reports:
        for case_, following in zip(chosen, [*chosen[1:], None]):
            ends_topic = following is None or following.topic != case_.topic
            run = Run(options, shared, case_.stable_leader)
            verdict = run_one(case_, run, ends_topic, reports)
            if verdict == "FAILED":
                failed.append(case_.name)
            counts[verdict] += 1
    print(f"{counts['ok']} passed, {counts['FAILED']} failed, {counts['skipped']} skipped")
    if failed:
        print("failed: " + " ".join(failed))
    return 1 if failed else 0


def main(arguments):
    options = parse(arguments)
    load([] if options.record else options.names)
    if options.record:
        tiers.record(CASES, options.record)
        return 0
    chosen = [one for one in choose(options.names) if options.tier in (None, one.tier)]
    if options.describe:
        print(json.dumps([one.description() for one in chosen], indent=1))
        return 0
    if options.long:
        for one in chosen:
            one.limit_s *= tiers.LONG_FACTOR
    else:
        chosen = [one for one in chosen if not one.long_only or one.name in options.names]
    if options.list:
        for case_ in chosen:
            print(case_.name)
        return 0
    for name in ("payledgerd", "payledger"):
        if not os.access(os.path.join(options.build, name), os.X_OK):
            print(f"tests/cluster/run: there is no {name} in {options.build}; "
                  "build it, or name its folder with --build", file=sys.stderr)
            return 2
    chosen = [one for one in chosen if one.sanitized or not is_sanitized(options.build)]

    def stop(_number, _frame):
        raise KeyboardInterrupt

    signal.signal(signal.SIGTERM, stop)
    begin = time.monotonic()
    try:
        return (run_all if options.jobs == 1 else run_jobs)(chosen, options)
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr)
        return 130
    finally:
        stop_everything()
        print(f"{time.monotonic() - begin:.0f} s in all", flush=True)
