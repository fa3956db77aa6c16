"""Many runs: the matrix of workloads by faults, and the soak."""

import asyncio
import collections
import datetime
import json
import os
import random
import re
import time

from . import doctor, nemesis, paths, report, runner, store
from .totals import Totals

RUN_OVERHEAD_S = 20  # start, healing, final reads and checking of one run
AGAIN_SEED = 500  # how far the seed of a second try is from that of the first

# window_s: how long each fault is in force. pace, length: factors of the rate and of the time.
Cell = collections.namedtuple("Cell", "workload faults nodes window_s pace length",
                              defaults=(nemesis.WINDOW_S, 1, 1))

# The short matrix: each fault and task, and as many cells as the budget allows. At twice the
# rate the log is cut, so that who was away or joins has to copy the state.
SHORT = [
    Cell("transfer", "partition,kill", 3, pace=2),
    Cell("holds", "tasks", 3, pace=2),
    Cell("authority", "partition,kill", 3),
    Cell("credit", "partition,kill", 3, length=0.65),
    Cell("topups", "partition,kill", 3, length=0.65),
    Cell("set", "power-cut,slow-disk", 3, length=0.65),
    Cell("register", "pause,partition", 3, length=0.65),
    Cell("idempotency", "packet,disk-full,io-error", 3),
    Cell("session", "bit-flip,mixed-files,clock", 3),
]

DISKS = "disk-full,io-error,slow-disk"
TASKS = "tasks,kill,partition"
LONG_S = 20.0
FULL = [Cell(workload, faults, nodes) for nodes, rows in (
    (3, {
        "transfer": ("none", "partition", "packet", "kill", "pause", "power-cut", DISKS, "bit-flip",
                     "mixed-files", "clock", "partition,kill", "all", TASKS),
        "holds": ("partition", "kill", "pause", "power-cut", "bit-flip", "clock", "all", TASKS),
        "bank": ("partition", "packet", "kill", "power-cut", "bit-flip", "clock", "all"),
        "register": ("partition", "kill", "pause", "packet", "power-cut", "all"),
        "idempotency": ("partition", "packet", "kill", "power-cut", DISKS, "all"),
        "set": ("partition", "kill", "power-cut", DISKS, "bit-flip", "all", "join", "resize"),
        "session": ("partition", "packet", "kill", "pause", "all"),
        "authority": ("partition", "kill", "pause", "power-cut", "clock", "all", TASKS),
        "credit": ("partition,kill", "power-cut", "clock", TASKS),
        "topups": ("partition,kill", "pause", "power-cut"),
    }),
    (5, {
        "transfer": ("partition", "kill,pause", "power-cut", "all", TASKS),
        "set": ("join", "resize"),
        "register": ("partition",),
        "bank": ("packet,partition",),
    })) for workload, cells in rows.items() for faults in cells]
# Who was away for so long finds its place in the log gone: it fetches the state.
FULL += [Cell("transfer", "partition", 3, LONG_S), Cell("transfer", "partition", 5, LONG_S)]


def time_of(cell, time_s):
    """Seconds of load: room for two windows at least, and for each task."""
    names = cell.faults.split(",")
    if "tasks" in names:
        return max(time_s, nemesis.time_for(len(runner.known_faults(names))))
    return max(time_s, nemesis.QUIET_S + 2 * (cell.window_s + nemesis.PAUSE_S)) \
        if cell.window_s != nemesis.WINDOW_S else time_s * cell.length


class Course:
    """The runs of one command. options: time, rate, build, budget_s (None: without end), and
    second_try, skip_missing where the command has them."""

    def __init__(self, options, command, say, full=False):
        self.options = options
        self.say = say
        self.data = {"command": command, "full": full, "runs": [], "skipped": []}
        stamp = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        base = os.path.join(paths.STORE, "matrix")
        os.makedirs(base, exist_ok=True)
        self.path = os.path.join(base, f"{stamp}.json")
        self.missing = {}
        if getattr(options, "skip_missing", False):
            found = asyncio.run(doctor.examine(random.Random(1)))
            self.missing = {name: detail for name, (there, _, detail) in found.items() if not there}

    def run(self, cells):
        """Runs pairs of cell and seed while the budget lasts; returns the Totals."""
        begin = time.monotonic()
        for at, (cell, seed) in enumerate(cells):
            needed = time_of(cell, self.options.time) + RUN_OVERHEAD_S
            budget_s = self.options.budget_s
            if budget_s is not None and time.monotonic() - begin + needed > budget_s:
                self.say(f"the budget is used up after {len(self.data['runs'])} runs")
                for left, _ in cells[at:] if isinstance(cells, list) else ():  # a soak has no end
                    self._skip(left, "no time is left")
                break
            names = [n for n in cell.faults.split(",") if n != "none"]
            missing = [n for n in runner.known_faults(names) if n in self.missing]
            if missing:
                self._skip(cell, "; ".join(f"{name}: {self.missing[name]}" for name in missing))
            else:
                self._cell(cell, names, seed)
            write(self.path, self.data)
            store.prune()
        sums = Totals(self.data["runs"])
        self.say(sums.sentence())
        for line in sums.shortfalls(self.data["full"]):
            self.say(f"not reached: {line}")
        self.say(f"stored: {os.path.relpath(self.path)}")
        return sums

    @property
    def skipped(self):
        return len(self.data["skipped"])

    def _skip(self, cell, reason):
        self.data["skipped"].append({"workload": cell.workload, "faults": cell.faults.split(","),
                                     "reason": reason})
        self.say(f"skipped: {cell.workload} under {cell.faults}: {reason}")

    def _cell(self, cell, names, seed):
        row = self._one(cell, names, seed)
        if getattr(self.options, "second_try", False) and may_run_again(row):
            self.say(f"once more, with another seed: {cell.workload} under {cell.faults}")
            again = self._one(cell, names, seed + AGAIN_SEED)
            row = {**again, "before": {name: row.get(name) for name in (
                "valid", "first_error", "directory", "seed")}}
        self.data["runs"].append(row)

    def _one(self, cell, names, seed):
        options = self.options
        run = runner.Options(cell.workload, runner.known_faults(names), cell.nodes,
                             time_of(cell, options.time), options.rate * cell.pace, seed,
                             options.build, window_s=cell.window_s,
                             round_trip_ms=options.round_trip)
        self.say(run.command())
        directory, results = runner.run(run)
        row = row_of(directory, results, {"workload": cell.workload, "faults": names,
                                          "nodes": cell.nodes, "seed": seed})
        self.say(f"    {report.word(row['valid'])}: {row.get('acknowledged', 0)} acknowledged, "
                 f"{row.get('effective_windows', 0)} of {row.get('windows', 0)} fault windows "
                 f"effective, {row.get('leader_changes')} leader changes, "
                 f"{row.get('state_transfers', 0)} state transfers"
                 + (f"; {row['first_error']}" if row.get("first_error") else "")
                 + f"; {os.path.relpath(directory)}")
        return row


def row_of(directory, results, cell):
    """report.summary with the cell; the names of the cell stay as they were asked for."""
    return {**cell, **results.get("summary", {}), "valid": results["valid"],
            "faults": cell["faults"],
            "directory": os.path.relpath(directory, paths.STORE)}


def may_run_again(row):
    """Whether a busy machine may be what was wrong: too little was proved, or something was right
    but late. A contradiction is never tried again."""
    return row["valid"] == "unknown" or bool(row.get("only_slow"))


def check_again(path, say):
    """Judges the stored runs of a matrix anew; returns (Totals, whether it was a full matrix)."""
    with open(path, encoding="utf-8") as file:
        data = json.load(file)
    base = os.path.dirname(os.path.dirname(os.path.realpath(path)))
    for at, row in enumerate(data["runs"]):
        directory = os.path.join(base, row["directory"])
        if not os.path.isdir(directory):
            say(f"no longer stored: {directory}")
            continue
        again = row_of(directory, report.write_run(directory), {
            name: row.get(name) for name in ("workload", "faults", "nodes", "seed", "before")})
        data["runs"][at] = {**again, "directory": row["directory"]}
        say(f"{report.word(again['valid'])}: {os.path.relpath(directory)}"
            + (f": {again['first_error']}" if again.get("first_error") else ""))
    write(path, data)
    sums = Totals(data["runs"])
    say(sums.sentence())
    return sums, data.get("full", False)


def write(path, data):
    with open(path, "w", encoding="utf-8") as file:
        json.dump(data, file, indent=1, default=str)


def matrix_cells(full, seed, part="1/1"):
    """`part` is "K/N": every Nth cell from the Kth, with the seeds that they have in the whole."""
    cells = [(cell, seed * 1000 + at) for at, cell in enumerate(FULL if full else SHORT)]
    found = re.fullmatch("([0-9]+)/([0-9]+)", part)
    if not found or not 1 <= int(found[1]) <= int(found[2]) <= len(cells):
        raise ValueError(f"--part {part}: must be K/N, with 1 <= K <= N <= {len(cells)}")
    if full and int(found[2]) > 1:
        raise ValueError("--part does not apply to a full matrix, whose totals need every cell")
    return cells[int(found[1]) - 1::int(found[2])]


def soak_cells(seed):
    """Endless: cells of the full matrix in random order, each with a seed of its own."""
    rng = random.Random(f"{seed} soak")
    while True:
        for cell in rng.sample(FULL, len(FULL)):
            yield cell, rng.randrange(1, 1 << 31)
