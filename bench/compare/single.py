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
SCRUB_SETTLE_S = 3  # until the node counts as quiet
SCRUB_SAMPLE_S = 20
SCRUB_POLL_S = 0.25
ROWS_PER_PAYMENT = 2  # its record and its id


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


def _scrub(system: Payledger, stored: int) -> Result:
    """Times the first pass of a node that has just started. A long one is extrapolated from its
    beginning, where the rows cost most."""
    begin = time.monotonic()
    samples: list[tuple[float, float]] = []
    while (elapsed := time.monotonic() - begin) < SCRUB_SETTLE_S + SCRUB_SAMPLE_S:
        metrics = system.metrics(1)
        if metrics["payledger_scrub_passes_total"] > 0:
            return {"scrub_s": elapsed, "scrub_estimated": False}
        if elapsed >= SCRUB_SETTLE_S:
            samples.append((elapsed, metrics["payledger_scrub_rows"]))
        time.sleep(SCRUB_POLL_S)
    (first_s, first_rows), (last_s, last_rows) = samples[0], samples[-1]
    if last_rows <= first_rows:
        raise workspace.Failed("the scrub made no progress")
    return {"scrub_s": ROWS_PER_PAYMENT * stored * (last_s - first_s) / (last_rows - first_rows),
            "scrub_estimated": True}


def _stage(system: Payledger, payments: int) -> Result:
    stage = _fill(system, payments)
    stage.update(stored=system.stored(), memory=workspace.memory_bytes(system.roots()) / 2**20,
                 disk=system.disk_bytes(1) / 1e6)
    system.cluster.kill(1)
    with contextlib.suppress(FileNotFoundError):  # so that a whole pass begins
        os.remove(os.path.join(system.cluster.data_dir(1), "scrub"))
    stage["ready_s"] = state.time_to_ready(system, 1)
    stage.update(_scrub(system, stage["stored"]))
    stage["index"] = system.metrics(1)["payledger_index_bytes"] / 1e6
    rounds.say(str(stage))
    return stage


def run(system: Payledger, payments: int) -> Result:
    """Measures at a tenth of the payments, and at the end."""
    system.start()
    return {"stages": [_stage(system, payments // 10), _stage(system, payments)]}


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
           + (f" (estimate from {SCRUB_SAMPLE_S} s)" if stage["scrub_estimated"] else "")
           for stage in stages)],
    ]
    head = ["", *(f"{stage['stored']:,} stored" for stage in stages)]
    return report.page(content, head, rows)
