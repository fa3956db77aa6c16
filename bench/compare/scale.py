"""`bench/run scale`: a cluster with a number of orders, beside one with a tenth of them."""

import asyncio
import dataclasses
import time

from . import catch_up, figures, report, rounds, state, workspace
from .drivers import Result, call, payment
from .loads import ORDERS
from .payledger import Payledger

ROWS = 20  # payments, refusals and holds of the quiet account
ORDERS_PER_HOLD = 100  # open holds of other accounts grow with the ledger
HOLDS_PER_BATCH = 1000
HOLD_S = 86400
MISSED_PAIRS = 3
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


def _rate(system: Payledger, seconds: int) -> float:
    done = system.run(dataclasses.replace(ORDERS, seconds=seconds, warmup=1))
    rounds.say(f"{system.stored():,} stored, {done['payments_per_s']:,.0f}/s")
    return float(done["payments_per_s"])


def _fill(system: Payledger, orders: int) -> Result:
    """Starts the cluster, stores orders and holds, measures all but its rate, and pauses it."""
    system.start()
    system.open(ORDERS.accounts)
    _open_quiet(system)
    catch_up.store_orders(system, orders)
    for _ in range(0, orders // ORDERS_PER_HOLD, HOLDS_PER_BATCH):
        _batch(system, [{**payment("bench-0000003", "bench-0000004"), "hold_seconds": HOLD_S}
                        for _ in range(HOLDS_PER_BATCH)])
    leader = system.ready()
    stage: Result = {
        "stored": system.stored(),
        "memory": max(workspace.memory_bytes([pid]) for pid in system.roots()) / 2**20,
        "disk": system.disk_bytes(leader) / 1e6,
        **{name: figures.median([_read_ms(system, leader, name) for _ in range(5)])
           for name in READS}}
    system.pause()
    return stage


def _restart_s(system: Payledger) -> float:
    follower = asyncio.run(system.cluster.follower())
    system.cluster.kill(follower)
    return state.time_to_ready(system, follower)


def _missed(systems: tuple[Payledger, Payledger]) -> list[Result]:
    """Each system's medians over alternating pairs."""
    def configure(raft: str) -> None:
        for system in systems:
            with rounds.turn(system):
                catch_up.restart_with(system, raft)

    samples: tuple[list[Result], list[Result]] = ([], [])
    configure(catch_up.SMALL_LOG)
    for number in range(MISSED_PAIRS):
        for side in (number % 2, 1 - number % 2):
            with rounds.turn(systems[side]):
                samples[side].append(catch_up.missed(systems[side]))
    configure("")
    return [{name: figures.median([one[name] for one in each]) for name in each[0]}
            for each in samples]


def run(small: Payledger, large: Payledger, orders: int, seconds: int, count: int) -> Result:
    """The rates are measured in `count` alternating pairs, since the machine's speed may drift."""
    systems = (small, large)
    stages = [_fill(small, orders // 10), _fill(large, orders)]
    for system, stage, missed in zip(systems, stages, _missed(systems), strict=True):
        with rounds.turn(system):  # before the rates, which add a million orders
            stage.update(missed, **catch_up.replace(system))
    rates: tuple[list[float], list[float]] = ([], [])
    for number in range(count):
        for side in (number % 2, 1 - number % 2):
            systems[side].resume()
            rates[side].append(_rate(systems[side], seconds))
            systems[side].pause()
    for system, stage, each in zip(systems, stages, rates, strict=True):
        with rounds.turn(system):
            stage.update(rate=figures.median(each), ready_s=_restart_s(system))
    return {"stages": stages,
            "rate_kept": figures.median([late / early for early, late in zip(*rates, strict=True)])}


def text(content: Result) -> str:
    small, large = content["stages"]

    def row(what: str, name: str) -> list[str]:
        return [what, figures.ratio_text(small[name]), figures.ratio_text(large[name])]

    rows = [
        ["rate of orders kept, median of the pairs, %", "", f"{content['rate_kept'] * 100:.0f}"],
        row("a node's memory without mapped files, MiB", "memory"),
        row("a node's ledger file, MB", "disk"),
        *(row(f"a quiet account's {name}, ms", name) for name in READS),
        row("ready after full load and `kill -9`, s", "ready_s"),
        row(f"ready after missing {catch_up.MISSED:,} orders and a snapshot, s", "missed_s"),
        row("received for that, MB", "missed_mb"),
        row("p99 during the catch-up, factor", "missed_p99"),
        row("replacing a node, from `join` until it votes, s", "replace_s"),
        row("p99 during the replacement, factor", "replace_p99"),
    ]
    head = ["", f"{small['stored']:,} stored", f"{large['stored']:,} stored"]
    return report.page(content, head, rows)
