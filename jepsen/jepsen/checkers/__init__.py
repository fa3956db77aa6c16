"""The checkers, one concept each. A module's `check(run)` returns a map:

valid        True, False, or "unknown", which counts as failed
error_count  how many errors were seen (a checker may stop after ten)
errors       the first ten, explained: text, ops (indices; the guilty one last), operations (the
             same as text), time, seqs, expected, seen
doubts       why it is unknown
and figures of its own.
"""

import time
import traceback

from . import (
    authority,
    availability,
    bank,
    credit,
    events,
    fate,
    idempotency,
    leaders,
    linearizable,
    originals,
    process,
    realtime,
    replay,
    replicas,
    sequence,
    session,
    tasks,
    topups,
    vacuity,
)
from .finding import worst
from ..operations import without_collector

ALL = {
    "replay": replay,
    "realtime": realtime,
    "sequence": sequence,
    "fate": fate,
    "bank": bank,
    "idempotency": idempotency,
    "originals": originals,
    "linearizable": linearizable,
    "session": session,
    "events": events,
    "authority": authority,
    "credit": credit,
    "topups": topups,
    "tasks": tasks,
    "replicas": replicas,
    "leaders": leaders,
    "availability": availability,
    "process": process,
    "vacuity": vacuity,
}


def fitting(run):
    """The names of the checkers for a run. The model knows no users, and one seq of a payment:
    where there are limits and approvals, `authority` goes through the events in its place.
    `credit` and `topups` do the same, and also replace `originals`, which knows no excess and
    needs the ends of holds in a list."""
    by_model = {"replay", "sequence", "idempotency"}
    by_events = {"authority": set(), "credit": {"originals"}, "topups": {"originals"}}
    workload = run.settings.get("workload")
    left_out = by_events.keys() - {workload}
    if workload in by_events:
        left_out |= by_model | by_events[workload]
    return [name for name in ALL if name not in left_out]


def check_all(run, names=None):
    """{"valid": the worst, "checkers": {name: result}}; a checker that breaks is unknown."""
    with without_collector():
        results = {name: _check(run, name) for name in names or fitting(run)}
    return {"valid": worst(r["valid"] for r in results.values()), "checkers": results}


def _check(run, name):
    begin = time.monotonic()
    try:
        result = ALL[name].check(run)
    except Exception:  # noqa: BLE001: a broken checker must not hide the others
        result = {"valid": "unknown", "error_count": 0, "errors": [],
                  "doubts": ["the checker broke:\n" + traceback.format_exc()]}
    result["seconds"] = round(time.monotonic() - begin, 3)
    return result
