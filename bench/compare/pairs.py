"""Runs named loads in alternating pairs against another build or another system."""

import contextlib
import dataclasses
import functools
import itertools
from collections.abc import Callable
from typing import Any

from . import figures, loads, report, rounds, workspace
from .drivers import Result
from .loads import Load

OURS, OTHER, NO_HISTORY = "ours", "other", "no history"
RIVALS = {"postgres": "PostgreSQL", "tigerbeetle": "TigerBeetle"}
SETTLE_S = 0.2
LOGGED = ("rate", "p50", "p99", "written")


def figure(result: Result, name: str) -> float | None:
    """Of one round: "rate" per second, latencies in ms, "cpu" in us and "written" in kB."""
    if name in ("p50", "p99", "max"):
        return float(result["latency_us"][name]) / 1000
    if name == "cpu":
        return figures.ratio(result.get("cores") and result["cores"] * 1e6,
                             result["payments_per_s"])
    if name == "written":
        return figures.ratio(result.get("written_bytes_per_payment"), 1000)
    return float(result["payments_per_s"])


def side(content: Result, load: Load, which: str, name: str) -> list[float | None]:
    return [figure(row["result"], name) for row in content["rounds"]
            if (row["name"], row["side"]) == (load.name, which)]


def ratios(content: Result, load: Load, name: str, other: str = OTHER) -> list[float]:
    """Ours divided by the other side, for each complete pair."""
    each = map(figures.ratio, side(content, load, OURS, name), side(content, load, other, name))
    return [one for one in each if one is not None]


def run(space: workspace.Workspace, makers: dict[str, Callable[..., Any]], wanted: list[Load],
        content: Result, save: Callable[[Result], None]) -> None:
    """Adds the rounds to `content`, which gives the seconds and pairs. makers: for each side."""
    for _, members in itertools.groupby(wanted, lambda load: load.group):
        group = list(members)
        is_plain = group[0].against_plain and OTHER not in makers
        with contextlib.ExitStack() as stack:
            systems = {}
            plain = {OTHER: lambda: makers[OURS](label="plain")} if is_plain else {}
            for which, make in (makers | plain).items():
                systems[which] = stack.enter_context(contextlib.closing(make()))
                if group[0].round_trip_ms or group[0].flush_ms:
                    systems[which].slow_down(group[0].round_trip_ms, group[0].flush_ms)
                systems[which].start()
                systems[which].pause()
            for load in group:
                sides = [(which, system,
                          load.plain_driver if is_plain and which == OTHER else load.driver)
                         for which, system in systems.items()]
                if load.against_itself:
                    sides = [(OURS, systems[OURS], load.driver), (OTHER, systems[OURS], None)]
                for _, system, driver in sides:
                    if load.after is not None:
                        rounds.measure(space, system, load.after, settle_s=SETTLE_S,
                                       run=driver and functools.partial(driver, system))
                for number in range(1 if load.once_s else content["pairs"]):
                    content["rounds"] += _pair(space, sides, load,
                                               load.once_s or content["seconds"], number)
                    save(content)


def _pair(space: workspace.Workspace, sides: list[tuple[str, Any, Any]], load: Load, seconds: int,
          number: int) -> list[Result]:
    workload = dataclasses.replace(load.workload, seconds=seconds, warmup=1)
    rows = []
    for which, system, driver in sides if number % 2 == 0 else reversed(sides):
        row = rounds.measure(space, system, workload, settle_s=SETTLE_S,
                             run=driver and functools.partial(driver, system))
        rows.append({**row, "name": load.name, "side": which})
        rounds.say(f"{load.name} {number + 1} {which}: " + ", ".join(
            f"{name} {_text(figure(row['result'], name), name)}" for name in LOGGED))
    return rows


def _text(value: float | None, name: str) -> str:
    return figures.count_text(value or None) if name == "rate" else figures.ratio_text(value)


def _cells(content: Result, load: Load, which: str, names: tuple[str, ...]) -> list[str]:
    return [_text(figures.median(side(content, load, which, name)), name) for name in names]


def _measured(content: Result) -> list[Load]:
    return [load for load in loads.KINDS[content["kind"]] if side(content, load, OURS, "rate")]


def current_text(content: Result) -> str:
    """The figures of this build alone."""
    return report.page(
        content, ["load", "what", "per second", "spread", "p50 ms", "p99 ms", "CPU us",
                  "kB written"],
        [[f"`{load.name}`", load.what, *_cells(content, load, OURS, ("rate",)),
          figures.percent_text(figures.spread(side(content, load, OURS, "rate"))),
          *_cells(content, load, OURS, ("p50", "p99", "cpu", "written"))]
         for load in _measured(content)])


def network_text(content: Result) -> str:
    return report.page(
        content, ["load", "what", "per second", "p50 ms", "p99 ms", "max ms"],
        [[f"`{load.name}`", load.what,
          *_cells(content, load, OURS, ("rate", "p50", "p99", "max"))]
         for load in _measured(content)])


def rival_text(content: Result) -> str:
    def beside(load: Load, other: str) -> list[str]:
        rates = ratios(content, load, "rate", other)
        return [*_cells(content, load, other, ("rate",)),
                "{} ({} to {})".format(*map(figures.ratio_text, (
                    figures.median(rates), min(rates, default=None), max(rates, default=None))))]

    def ours(load: Load, name: str) -> str:
        return _cells(content, load, OURS, (name,))[0]

    rival = RIVALS[content["kind"]]
    others = {OTHER: rival}
    if any(row["side"] == NO_HISTORY for row in content["rounds"]):
        others[NO_HISTORY] = "without history"
    return report.page(
        content, ["load", "payledger/s",
                  *(head for name in others.values() for head in (f"{name}/s", "ratio (range)")),
                  "payledger p99 ms", *(f"{name} p99 ms" for name in others.values())],
        [[load.what, ours(load, "rate"),
          *(cell for other in others for cell in beside(load, other)), ours(load, "p99"),
          *(_cells(content, load, other, ("p99",))[0] for other in others)]
         for load in _measured(content)])


def ratios_text(content: Result) -> str:
    """The other side's figures, and the median ratios of the pairs."""
    rows = []
    for load in _measured(content):
        rates = ratios(content, load, "rate")
        rows.append([load.name, *_cells(content, load, OTHER, ("rate", "p50", "p99")),
                     *(figures.ratio_text(figures.median(ratios(content, load, name)))
                       for name in ("rate", "p50", "p99", "cpu")),
                     " ".join(map(figures.ratio_text, rates))])
    return report.table(["load", "other/s", "other p50", "other p99", "rate x", "p50 x", "p99 x",
                         "CPU x", "rate x of each pair"], rows)
