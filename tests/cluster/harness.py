"""The test runner: which tests there are, what a test may ask for, and the report.

A test is an async function marked with @case in a file test_TOPIC.py. It gets a Run, from which it
takes clusters and clients; whatever it took is closed after it, also when it failed.
"""
import argparse
import asyncio
import glob
import importlib
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import time
import traceback

from client import Client
from cluster import Cluster, patient, stop_everything
from jobs import ALONE, run_jobs
from machines import Unavailable
from sanitizers import is_sanitized, report_directory, take_reports
from surroundings import SURROUNDINGS

HERE = os.path.dirname(os.path.abspath(__file__))
TREE = os.path.dirname(os.path.dirname(HERE))
# How long each test takes, as --record measured it. Tests above SLOW_S are left out by --quick.
SECONDS_FILE = os.path.join(HERE, "seconds.json")
SLOW_S = 5
# --long multiplies the time limit of each test by this, as it does the rounds.
LONG_FACTOR = 10
SEED = os.environ.get("PAYLEDGER_SEED", "1")

CASES = []


class Skip(Exception):
    """Raised by a test that can not run here; the text says why."""


class Case:
    def __init__(self, topic, function, limit_s, long_only, is_slow, sanitized):
        self.topic = topic
        self.function = function
        self.limit_s = limit_s
        self.long_only = long_only
        self.sanitized = sanitized
        self.is_slow = is_slow or topic in ALONE
        self.seconds = 1

    @property
    def name(self):
        return f"{self.topic}/{self.function.__name__}"


def case(limit_s=30, long_only=False, slow=False, sanitized=True):
    """Marks a test. limit_s: it has failed after patient(limit_s). slow: --quick leaves it out.
    sanitized=False: a sanitizer build leaves it out; say why in a comment."""
    def mark(function):
        topic = function.__module__.removeprefix("test_")
        CASES.append(Case(topic, function, limit_s, long_only, slow, sanitized))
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

    def __init__(self, options, shared):
        self.build = options.build
        self.is_sanitized = is_sanitized(options.build)
        self.long = options.long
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
        return long if self.long else short

    def binary(self, name):
        return os.path.join(self.build, name)

    def cluster(self, **options):
        """A cluster of this test's own, not yet started."""
        options.setdefault("nodes", self.nodes)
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


def report(case_, verdict, text, run, seconds):
    print(f"{case_.name:<58} {verdict:<8} {seconds:7.2f} s", flush=True)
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
    with open(SECONDS_FILE, encoding="utf-8") as file:
        recorded = json.load(file)
    for one in CASES:
        one.seconds = recorded.get(one.name, one.seconds)
        one.is_slow = one.is_slow or one.seconds > SLOW_S


def record(report_path):
    """Updates SECONDS_FILE from the saved report of a run."""
    seconds = {one.name: one.seconds for one in CASES}
    with open(report_path, encoding="utf-8") as file:
        for words in map(str.split, file):
            if len(words) == 4 and words[0] in seconds and words[1] == "ok":
                seconds[words[0]] = round(float(words[2]))
    with open(SECONDS_FILE, "w", encoding="utf-8") as file:
        json.dump({name: value for name, value in seconds.items() if value > 1}, file, indent=0)
        file.write("\n")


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
    parser.add_argument("--long", action="store_true", help="more rounds, and the long tests")
    parser.add_argument("--quick", action="store_true", help="leave out the slow tests")
    parser.add_argument("--under", choices=SURROUNDINGS,
                        help="start the nodes with the restrictions of the unit or the manifest")
    parser.add_argument("--record", metavar="REPORT",
                        help="update seconds.json from the saved output of a run, and stop")
    parser.add_argument("--list", action="store_true", help="print the names and stop")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args(arguments)
    options.build = os.path.abspath(options.build)
    return options


def run_one(case_, run, ends_topic, reports):
    """Runs and reports one test, and returns its verdict."""
    begin = time.monotonic()
    verdict, text = judge(case_, run)
    findings = (run.shared.check() if ends_topic else "") + take_reports(reports)
    if findings:
        verdict, text = "FAILED", findings + text
    report(case_, verdict, text, run, time.monotonic() - begin)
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
            verdict = run_one(case_, Run(options, shared), ends_topic, reports)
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
        record(options.record)
        return 0
    chosen = [one for one in choose(options.names) if not (options.quick and one.is_slow)]
    if options.long:
        for one in chosen:
            one.limit_s *= LONG_FACTOR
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
