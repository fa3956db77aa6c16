"""Runs pieces, and reports on each."""
import contextlib
import json
import os
import re
import shlex
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from piece import Lane, Piece, Stage

HANG_S = 3600
STOP_S = 20  # for a piece to clean up
EXCERPT_LINES = 25
EXCERPTS_MAX = 5
GIST_LINES_MAX = 28
COLUMNS_MAX = 300
CTEST_COUNTS = re.compile(r"(\d+) tests failed out of (\d+)$", re.M)
COUNTS = re.compile(r"^(?:[a-z]+: )?(\d+) passed, (\d+) failed", re.M)
SKIP = re.compile(r"^(\S+) +skipped +[0-9.]+ s|^skipped: (.*)", re.M)
FAILURE = re.compile(r"(^| )FAILED[ :]|: SURVIVED |^(FAIL|ERROR|SUMMARY): "
                     r"|\*\*\*(Failed|Timeout|Exception)|(WARNING|ERROR): [A-Za-z]+Sanitizer", re.M)


@dataclass
class Outcome:
    piece: Piece
    seed: str
    passed: int
    failed: int
    wall: float
    cpu: float
    log: Path
    is_timed: bool = True  # False for a build that reused earlier work


def counts(output: str, succeeded: bool) -> tuple[int, int]:
    """The passed and failed tests. A piece that reports no counts is one test."""
    pairs = [(int(passed), int(failed)) for passed, failed in COUNTS.findall(output)]
    pairs += [(int(total) - int(failed), int(failed))
              for failed, total in CTEST_COUNTS.findall(output)]
    passed, failed = map(sum, zip(*pairs)) if pairs else (int(succeeded), 0)
    return passed, failed if succeeded else max(failed, 1)


def excerpts(log: Path, length: int) -> list[str]:
    """The first failures in a log, each with its next lines, and the end of the log."""
    lines = log.read_text(errors="replace").splitlines()
    starts = [at for at, line in enumerate(lines) if FAILURE.search(line)][:EXCERPTS_MAX]
    starts.append(len(lines) - length)
    return [line[:COLUMNS_MAX] for at, line in enumerate(lines)
            if any(start <= at < start + length for start in starts)]


class Runner:
    def __init__(self, top: Path, logs: Path, allowed_skips: set[str] | None) -> None:
        """allowed_skips: any other skipped test fails its piece. None allows all."""
        self.top = top
        self.logs = logs
        self.allowed_skips = allowed_skips
        self.outcomes: list[Outcome] = []
        self.lock = threading.Lock()
        self.children: dict[int, Path] = {}  # the log of each process
        self.stopped = False
        self.failing: set[Path] = set()  # the logs that showed a failure before the stop

    def execute(self, command: str, seed: str, log: Path) -> tuple[bool, float]:
        """Returns whether the command succeeded, and its CPU seconds."""
        with self.lock, log.open("w") as file:
            if self.stopped:
                raise KeyboardInterrupt
            # timeout passes a signal on to its whole process group.
            child = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", "timeout", "--verbose", f"--kill-after={STOP_S}",
                 str(HANG_S), "bash", "-o", "pipefail", "-c", f"trap 'exit 143' TERM; {command}"],
                cwd=self.top, env={**os.environ, "PAYLEDGER_SEED": seed}, start_new_session=True,
                stdin=subprocess.DEVNULL, stdout=file, stderr=file)
            self.children[child.pid] = log
        _, child.returncode, usage = os.wait4(child.pid, 0)
        with self.lock:
            del self.children[child.pid]
            if self.stopped and log not in self.failing:
                raise KeyboardInterrupt
        return child.returncode == 0, usage.ru_utime + usage.ru_stime

    def run_piece(self, piece: Piece, seed: str) -> None:
        log = self.logs / f"{piece.name}.log"
        is_timed = not (piece.output and (self.top / piece.output).exists())
        begin = time.monotonic()
        succeeded, cpu = self.execute(f"{piece.command} {shlex.join(piece.items)}", seed, log)
        wall = time.monotonic() - begin
        output = log.read_text(errors="replace")
        skips = ["".join(found) for found in SKIP.findall(output)]
        for name in skips:
            if self.allowed_skips is not None and name not in self.allowed_skips:
                succeeded = False
                with log.open("a") as file:
                    print(f"ERROR: tests/skips.txt does not allow skipping {name}", file=file)
        passed, failed = counts(output, succeeded)
        verdict = "FAILED" if failed else f"ok, {passed} tests" if passed > 1 else "ok"
        lines = [f"== {piece.name}: {verdict} ({wall:.0f} s wall, {cpu:.0f} s CPU)"]
        lines += [f"   skipped: {name}" for name in skips]
        if failed:
            lines += [*excerpts(log, EXCERPT_LINES), f"   full output: {log}"]
        with self.lock:
            self.outcomes.append(Outcome(piece, seed, passed, failed, wall, cpu, log, is_timed))
            print("\n".join(lines), flush=True)

    def run_lane(self, lane: Lane, seed: str) -> None:
        for piece in lane:
            broken = [one.piece.name for one in self.outcomes
                      if one.failed and one.piece in piece.builds]
            if broken:
                print(f"== {piece.name}: not run, because {broken[0]} failed", flush=True)
            else:
                self.run_piece(piece, seed)

    def run_stage(self, stage: Stage, seed: str) -> None:
        """An interruption ends the running pieces. Only those that had failed get an outcome."""
        with ThreadPoolExecutor(len(stage)) as pool:
            try:
                list(pool.map(lambda lane: self.run_lane(lane, seed), stage))
            except BaseException:
                with self.lock:
                    self.stopped = True
                    for pid, log in self.children.items():
                        if FAILURE.search(log.read_text(errors="replace")):
                            self.failing.add(log)
                        with contextlib.suppress(ProcessLookupError):
                            os.kill(pid, signal.SIGTERM)
                raise

    def summarize(self, seconds: float) -> bool:
        """Saves the durations for budget.py, and prints the totals. True if nothing failed."""
        (self.logs / "seconds.json").write_text(json.dumps({
            one.piece.name: {"wall": round(one.wall), "cpu": round(one.cpu),
                             "size": round(one.piece.size)}
            for one in self.outcomes if one.is_timed and not one.failed}))
        for one in self.outcomes:
            if one.failed:
                print(f"== failed: {one.piece.name}", *excerpts(one.log, 6)[:GIST_LINES_MAX],
                      sep="\n")
        failed = sum(one.failed for one in self.outcomes)
        print(f"{seconds:.0f} s in all")
        print(f"{sum(one.passed for one in self.outcomes)} passed, {failed} failed")
        return failed == 0
