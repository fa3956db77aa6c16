"""The command line of scripts/test, which has the help text and installs the packages."""
import argparse
import fcntl
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import budget
import builds
import plan
import release_plan
from piece import FIXED_SEED, TOP, Piece, Tree
from release import Release
from results import Results, Unreadable
from runner import Runner

LOGS = TOP / "build/test-logs"
RESULTS = Path(os.environ.get("PAYLEDGER_RESULTS") or TOP / "build/test-results")
SEED = os.environ.get("PAYLEDGER_SEED")
PARSER = argparse.ArgumentParser(prog="test", usage="see scripts/test --help")


def duration(text: str) -> float:
    found = re.fullmatch(r"([1-9][0-9]{0,5})([smh])", text)
    if not found:
        raise argparse.ArgumentTypeError(f"{text!r} is not a duration such as 90s, 30m or 2h")
    return int(found[1]) * {"s": 1, "m": 60, "h": 3600}[found[2]]


def parse() -> argparse.Namespace:
    for flag in ("--ci", "--faults", "--no-install", "--no-cluster", "--release"):
        PARSER.add_argument(flag, action="store_true")
    mode = PARSER.add_mutually_exclusive_group()
    mode.add_argument("--list", action="store_true")
    mode.add_argument("--status", action="store_true")
    mode.add_argument("--for", type=duration, dest="seconds")
    PARSER.add_argument("names", nargs="*")
    options = PARSER.parse_intermixed_args()
    if (options.status or options.seconds) and not options.release:
        PARSER.error("--status and --for need --release")
    if options.status and options.no_cluster:
        PARSER.error("--status cannot leave out pieces with --no-cluster")
    if SEED and not re.fullmatch(r"[0-9]{1,20}", SEED):
        PARSER.error(f"PAYLEDGER_SEED={SEED!r} is not a whole number")
    return options


def choose(pieces: list[Piece], options: argparse.Namespace) -> list[Piece]:
    for name in options.names:
        if not any(name in (piece.part, piece.name) for piece in pieces):
            PARSER.error(f"there is no part or piece {name!r}: see --list and --status")
    return [piece for piece in pieces if not (piece.cluster and options.no_cluster)
            and (not options.names or {piece.part, piece.name} & set(options.names))]


def prepare(strict: bool, cluster: bool) -> Runner:
    temporary = os.path.abspath(os.environ.get("TMPDIR") or "/tmp")
    if not os.path.isdir(temporary) or not os.access(temporary, os.W_OK):
        sys.exit(f"test: TMPDIR={temporary} is not a writable directory")
    if "TMPDIR" in os.environ:
        os.environ["TMPDIR"] = temporary
    # A node cannot recognize a copied data directory on overlayfs, and some tests need it to.
    kind = subprocess.check_output(["stat", "-f", "-c", "%T", temporary], text=True).strip()
    if strict and cluster and kind == "overlayfs":
        sys.exit(f"test: {temporary} is on overlayfs, which payledger does not support. "
                 "Mount a volume there, or set TMPDIR.")
    for name in ("PAYLEDGER_TEST", "PAYLEDGER_MUTANT", "PAYLEDGER_TEST_STABLE_LEADER"):
        os.environ.pop(name, None)  # they would change what a pass means
    if strict:
        os.environ["PAYLEDGER_WERROR"] = "1"
    LOGS.parent.mkdir(exist_ok=True)
    try:  # the descriptor stays open until the exit
        fcntl.flock(os.open(LOGS.parent, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"test: another scripts/test is using {LOGS.parent}")
    if LOGS.exists():
        shutil.rmtree(LOGS)
    LOGS.mkdir()
    return Runner(TOP, LOGS, set(plan.entries("tests/skips.txt")) if strict else None)


def release_tier() -> Release:
    return Release(TOP, budget.with_durations(release_plan.pieces()), Results(RESULTS))


def run_fixed(runner: Runner, options: argparse.Namespace) -> None:
    stages = [[[builds.PROGRAMS]], *plan.quick()]
    stages += plan.ci() if options.ci else []
    stages += plan.faults() if options.faults else []
    before = Tree(TOP) if options.ci else None
    try:
        for stage in stages:
            runner.run_stage([[piece for piece in lane if not piece.cluster or
                               not options.no_cluster] for lane in stage], SEED or FIXED_SEED)
    finally:
        if before:
            release_tier().record(runner.outcomes, before)


def main() -> int:
    options = parse()
    begin = time.monotonic()
    if options.list:
        print("\n".join(release_plan.PARTS))
        return 0
    if not options.release:
        runner = prepare(options.ci, not options.no_cluster)
        run_fixed(runner, options)
        return 0 if runner.summarize(time.monotonic() - begin) else 1
    release = release_tier()
    chosen = choose(list(release.pieces.values()), options)
    if options.status:
        return 1 if any(release.status(chosen, list_owed=True)) else 0
    if os.geteuid() != 0 and any(piece.part not in ("fuzz", "newest", "analysis")
                                 for piece in chosen):
        sys.exit("test: --release needs root, for network namespaces and mounts")
    runner = prepare(True, not options.no_cluster)
    release.run(runner, chosen, SEED, only_owed=bool(options.seconds or not options.names),
                seconds=options.seconds or math.inf)
    succeeded = runner.summarize(time.monotonic() - begin)
    failed, owed = release.status(chosen, list_owed=False)
    if owed and not runner.outcomes:
        print("No owed piece fits into that time, with its builds.")
    return 0 if succeeded and not failed and (options.seconds or not owed) else 1


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("test: interrupted", file=sys.stderr)
        sys.exit(130)
    except (OSError, Unreadable, subprocess.CalledProcessError) as error:
        sys.exit(f"test: {error}")
