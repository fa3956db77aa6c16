"""`bench/run scale`: one cluster at a tenth of a number of orders, and at the whole number."""

import asyncio
import dataclasses
import time

from . import figures, report, rounds, state, workspace
from .drivers import Result, call, payment
from .loads import ORDERS
from .payledger import Payledger

ROWS = 20  # payments, refusals and holds of the quiet account
ORDERS_PER_HOLD = 100  # open holds of other accounts grow with the ledger
HOLDS_PER_BATCH = 1000
HOLD_S = 86400
RATE_KEPT_MIN = 0.9
MEMORY_MIB_MAX = 768
READY_S_MAX = 5
SAME_TIMES, SAME_MS = 1.5, 1  # a read takes the same time if it is within this factor, plus noise
READS: dict[str, tuple[str, str, Result]] = {
    "events": ("event.list", "events", {"accounts": ["quiet"]}),
    "refusals": ("event.list", "events", {"accounts": ["quiet"], "types": ["payment.refused"]}),
    "holds": ("payment.list", "payments", {"status": "held", "party": "quiet"}),
}


def _batch(system: Payledger, items: list[Result]) -> None:
    call(system, system.ready(), "payment.batch", {"mode": "independent", "items": items})


def _open_quiet(system: Payledger) -> None:
    call(system, system.ready(), "account.open", {"id": "quiet", "currency": "BENCH"})
    for _ in range(ROWS):
        _batch(system, [payment("bench-0000002", "quiet"), payment("quiet", "bench-0000002", 9999),
                        {**payment("quiet", "bench-0000002"), "hold_seconds": HOLD_S}])


def _read_ms(system: Payledger, node: int, name: str) -> float:
    """The time for all pages of one of the quiet account's lists."""
    method, field, params = READS[name]
    begin = time.monotonic()
    page = call(system, node, method, params)
    count = len(page[field])
    while page["cursor"] is not None and not page.get("end"):
        page = call(system, node, method, {**params, "cursor": page["cursor"]})
        count += len(page[field])
    if count < ROWS:
        raise workspace.Wrong(f"the quiet account has {count} {name} instead of {ROWS}")
    return (time.monotonic() - begin) * 1000


def _fill(system: Payledger, orders: int, seconds: int, holds: int) -> list[float]:
    """Stores orders up to this number, and more holds. Returns the rate of each round."""
    rates: list[float] = []
    while not rates or system.stored() < orders:
        done = system.run(dataclasses.replace(ORDERS, seconds=seconds, warmup=0))
        rates.append(done["payments_per_s"])
        rounds.say(f"{system.stored():,} stored, {rates[-1]:,.0f}/s")
    for _ in range(0, holds, HOLDS_PER_BATCH):
        _batch(system, [{**payment("bench-0000003", "bench-0000004"), "hold_seconds": HOLD_S}
                        for _ in range(HOLDS_PER_BATCH)])
    return rates


def _stage(system: Payledger, orders: int, seconds: int, holds: int, count: int) -> Result:
    rates = _fill(system, orders, seconds, holds)
    leader = system.ready()
    return {"stored": system.stored(), "rate": figures.median(rates[-count:]),
            "memory": max(workspace.memory_bytes([pid]) for pid in system.roots()) / 2**20,
            "disk": system.disk_bytes(leader) / 1e6,
            **{name: figures.median([_read_ms(system, leader, name) for _ in range(5)])
               for name in READS}}


def run(system: Payledger, orders: int, seconds: int, count: int) -> Result:
    """A stage's rate is the median of its last `count` rounds."""
    system.start()
    system.open(ORDERS.accounts)
    _open_quiet(system)
    tenth = orders // 10
    stages = [_stage(system, tenth, seconds, tenth // ORDERS_PER_HOLD, count),
              _stage(system, orders, seconds, (orders - tenth) // ORDERS_PER_HOLD, count)]
    follower = asyncio.run(system.cluster.follower())
    system.cluster.kill(follower)
    return {"stages": stages, "ready_s": state.time_to_ready(system, follower)}


def text(content: Result) -> str:
    small, large = content["stages"]

    def row(what: str, name: str, target: str = "", reached: bool | None = None) -> list[str]:
        return [what, figures.ratio_text(small[name]), figures.ratio_text(large[name]), target,
                "" if reached is None else "yes" if reached else "no"]

    rows = [
        row("orders per second", "rate", f"{RATE_KEPT_MIN * 100:.0f} % of the first rate",
            large["rate"] >= RATE_KEPT_MIN * small["rate"]),
        row("a node's memory without mapped files, MiB", "memory", f"at most {MEMORY_MIB_MAX}",
            large["memory"] <= MEMORY_MIB_MAX),
        row("a node's ledger file, MB", "disk"),
        *(row(f"a quiet account's {name}, ms", name, "the same time",
              large[name] <= SAME_TIMES * small[name] + SAME_MS) for name in READS),
        ["ready after `kill -9`, s", "", figures.ratio_text(content["ready_s"]),
         f"at most {READY_S_MAX}", "yes" if content["ready_s"] <= READY_S_MAX else "no"],
    ]
    head = ["", f"{small['stored']:,} stored", f"{large['stored']:,} stored", "target", "met"]
    return f"{report.machine_text(content)}\n\n{report.table(head, rows)}\n"
