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
    `credit` does the same, and also replaces `originals`, which knows no excess."""
    by_model = {"replay", "sequence", "idempotency"}
    left_out = {"authority": by_model | {"credit"},
                "credit": by_model | {"authority", "originals"},
                }.get(run.settings.get("workload"), {"authority", "credit"})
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
