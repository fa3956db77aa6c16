"""`bench/run scale --single`: one node that grows to many plain payments with random ids."""

import contextlib
import dataclasses
import os
import time

from . import figures, report, rounds, state, workspace
from .drivers import Result
from .loads import FULL
from .payledger import Payledger

LOAD = dataclasses.replace(FULL, ids="random", warmup=0)
ROUND_S_MAX = 60
FIRST_RATE = 200_000  # a guess, which sets the length of the first round
SCRUB_WHOLE_S = 100  # for the pass over the smaller ledger
SCRUB_SAMPLE_S = 60  # of the pass over the larger one
SCRUB_POLL_S = 0.25


def _fill(system: Payledger, payments: int) -> Result:
    """Pays until so many are stored. Returns the mean rate, and that of the slowest round."""
    rates: list[float] = []
    lengths: list[int] = []
    while not rates or system.stored() < payments:
        left_s = (payments - system.stored()) / (rates[-1] if rates else FIRST_RATE)
        lengths.append(max(1, min(ROUND_S_MAX, round(left_s))))
        done = system.run(dataclasses.replace(LOAD, seconds=lengths[-1]))
        rates.append(max(1.0, done["payments_per_s"]))
        rounds.say(f"{system.stored():,} stored, {rates[-1]:,.0f}/s")
    paid = sum(rate * seconds for rate, seconds in zip(rates, lengths, strict=True))
    return {"rate": paid / sum(lengths), "rate_lowest": min(rates)}


def _row_s(samples: list[tuple[float, float]]) -> float:
    """Seconds for each row, from samples of the time and the rows checked."""
    (first_s, first_rows), (last_s, last_rows) = samples[0], samples[-1]
    if last_rows <= first_rows:
        raise workspace.Failed("the scrub made no progress")
    return (last_s - first_s) / (last_rows - first_rows)


def _scrub(system: Payledger, stored: int, limit_s: float, id_s: float | None) -> Result:
    """Times the first pass of a node that has just started, and estimates what is left after
    limit_s. A pass reads the records and then the ids, which cost far less. If it does not reach
    the ids, each counts as id_s, or as a record without that figure."""
    begin = time.monotonic()
    samples: list[tuple[float, float]] = []
    while True:
        metrics = system.metrics(1)
        elapsed, rows = time.monotonic() - begin, metrics["payledger_scrub_rows"]
        samples.append((elapsed, rows))
        done = metrics["payledger_scrub_passes_total"] > 0
        if done or elapsed >= limit_s:
            break
        time.sleep(SCRUB_POLL_S)
    of_ids = [sample for sample in samples if sample[1] >= stored]
    if of_ids and of_ids[0][1] < rows:
        id_s = _row_s(of_ids)
    if not done:
        # The first half pays for mapping the index into the new process, which happens only once.
        row_s = _row_s(samples[len(samples) // 2:])
        left = max(0, 2 * stored - rows)
        ids_left = min(stored, left)
        elapsed += (left - ids_left) * row_s + ids_left * (id_s or row_s)
    return {"scrub_s": elapsed, "scrub_estimated": not done, "scrub_id_s": id_s}


def _stage(system: Payledger, payments: int, scrub_s: float, id_s: float | None) -> Result:
    stage = _fill(system, payments)
    stage.update(stored=system.stored(), memory=workspace.memory_bytes(system.roots()) / 2**20,
                 disk=system.disk_bytes(1) / 1e6)
    system.cluster.kill(1)
    with contextlib.suppress(FileNotFoundError):  # so that a whole pass begins
        os.remove(os.path.join(system.cluster.data_dir(1), "scrub"))
    stage["ready_s"] = state.time_to_ready(system, 1)
    stage.update(_scrub(system, stage["stored"], scrub_s, id_s))
    stage["index"] = system.metrics(1)["payledger_index_bytes"] / 1e6
    rounds.say(str(stage))
    return stage


def run(system: Payledger, payments: int) -> Result:
    """Measures at a tenth of the payments, and at the end."""
    system.start()
    tenth = _stage(system, payments // 10, SCRUB_WHOLE_S, None)
    return {"stages": [tenth, _stage(system, payments, SCRUB_SAMPLE_S, tenth["scrub_id_s"])]}


def text(content: Result) -> str:
    stages = content["stages"]

    def row(what: str, name: str) -> list[str]:
        return [what, *(figures.ratio_text(stage[name]) for stage in stages)]

    rows = [
        row("payments per second on the way there, mean", "rate"),
        row(f"the same in the slowest round of up to {ROUND_S_MAX} s", "rate_lowest"),
        row("memory without mapped files, MiB", "memory"),
        row("ledger file, MB", "disk"),
        row("`payledger_index_bytes`, MB", "index"),
        row("ready after `kill -9`, s", "ready_s"),
        ["scrub pass on the quiet node, s",
         *(figures.ratio_text(stage["scrub_s"])
           + (" (estimate)" if stage["scrub_estimated"] else "")
           for stage in stages)],
    ]
    head = ["", *(f"{stage['stored']:,} stored" for stage in stages)]
    return report.page(content, head, rows)
