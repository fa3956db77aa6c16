"""Searches for the atomic batches of a `pay` key that take the ledger thread longest.

A mix combines legs, rules, mandates, raises, dates, references, credit, conditions and resends.
Each mix gets a new node. The script finds its largest accepted batch, and measures the ledger
thread's CPU time for that batch and its commit, and for the costliest batch that was too large.
Named mixes run first. Half of the others are random, and half vary the costliest ones so far.

The exit status is 1 if a batch takes over 20 times as long as 8,192 plain payments, or if a batch
that must post is too large. Those that must post have no bound on time.
"""
import argparse
import contextlib
import json
import random
import statistics
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from . import arguments, mixes
from .mixes import FULL, HEAVY, SPREAD, Mix

MULTIPLE_MAX = 20
PLAIN_EVERY = 5  # mixes, because the machine's speed drifts
PREPARED_WORK_MAX = 10 ** 7  # bounds the earlier payments of a random mix to a few seconds
SHOWN, VARIED = 10, 4  # of the costliest mixes

WIDE = Mix(items=1000, legs=64, split=True)
PAYROLL = Mix(items=5000, legs=5, payers=1, payees=5000, rules=2, mandates=1, dates="one")
APART = PAYROLL._replace(payers=25000, payees=25000, split=True)
MUST_POST = {
    "payroll": PAYROLL,
    **{f"{action}-apart": APART._replace(action=action)
       for action in ("pay", "capture", "refund", "sweep")},
    "covering": Mix(rules=8, rule="daily"), "uncovering": Mix(rules=64, rule="uncovering"),
    "orders": Mix(legs=3, payees=3, rules=3), "sweeps": Mix("sweep", rules=3),
    "captures": Mix("capture", rules=3), "backdated": Mix(rules=3, dates="month"),
    "wide": WIDE, "wide-again": WIDE._replace(resend="posted"),
    "refunds": WIDE._replace(action="refund"),
    "refunds-again": WIDE._replace(action="refund", resend="posted"),
    "releases": Mix("release", items=1000, rules=1, raises=17)}
# Each of these hides one kind of work in the usual rows or the sent legs of its items.
HIDING = {
    "walks": Mix("release", legs=4, rules=1, raises=70),
    "counters": SPREAD._replace(action="raise", rules=6),
    "rules": Mix("raise", legs=4, rules=24),
    "balances": Mix(items=1000, legs=64, payees=64, rules=64, rule="balance"),
    "exceptions": Mix(legs=3, payees=3, rules=16, rule="excepting", long=True),
    "accounts": HEAVY, "metadata": HEAVY._replace(payers=2048, payees=2048, rules=3),
    "lowerings": HEAVY._replace(action="lower", legs=4, mandates=3, raises=1, lowerings=3),
    "restored": HEAVY._replace(legs=3, rules=3, raises=2),
    "lookups": HEAVY._replace(legs=1, rules=6, raises=6),  # its ids nearly fill a run of the index
    "names": Mix(items=1000, legs=64, payers=1, aborted=True),
    "references": Mix(legs=3, payees=FULL, split=True, rules=3, reference=True),
    "sums": Mix(legs=5, payers=1, payees=64, dates="decades"),
    "pages": APART._replace(action="capture", items=FULL, long=True, metadata=96),
    "amounts": Mix("refund", legs=64, payees=64, split=True, rules=64, rule="approvers", long=True,
                   shared=True, resend="pending")}
NAMED = mixes.STOPPING | MUST_POST | HIDING | mixes.COSTLIEST
CHOICES: dict[str, Sequence[Any]] = {
    "action": mixes.ACTIONS, "legs": (1, 1, 3, 5, 8, 16, 64), "payers": (1, 64, FULL, 4 * FULL),
    "payees": (1, 64, FULL), "split": (False, True), "credit": (False, False, False, True),
    "rules": (0, 0, 1, 3, 6, 16, 64), "rule": tuple(mixes.RULES), "mandates": (0, 0, 0, 1, 8, 64),
    "delegates": (1, 16), "long": (False, True), "raises": (0, 0, 1, 4, 16, 60, 200),
    "lowerings": (0, 0, 0, 15, 200), "shared": (False, False, True),
    "dates": ("", "", *mixes.DAYS_BACK), "conditions": (False, True),
    "reference": (False, False, True),
    "metadata": (0, 0, 96, 4080), "results": ("all", "refused"),
    "resend": ("",) * 12 + ("posted", "pending", "refused", "mismatch", "conflict", "differs")}


class Cost(NamedTuple):
    mix: Mix
    size: int
    accepted_ms: float
    refused_ms: float

    def worst_ms(self) -> float:
        return max(self.accepted_ms, self.refused_ms)


def feasible(mix: Mix) -> Mix:
    """Resets the fields that contradict others or have no effect, and bounds the preparation."""
    if mix.resend == "pending":
        mix = mix._replace(action="refund" if mix.follows() else "pay", rule="approvers",
                           rules=max(1, mix.rules))
    unused = {
        "raises": mix.action not in mixes.ON_HOLDS, "lowerings": mix.action not in mixes.ON_HOLDS,
        "shared": not mix.resend and mix.action not in ("lower", "raise", "refund"),
        "credit": mix.action == "sweep" or mix.legs == 1, "split": mix.legs == 1,
        "rule": mix.rules == 0, "reference": mix.follows() or mix.resend == "conflict",
        "aborted": mix.follows() or mix.credit or mix.conditions or bool(mix.resend),
        "delegates": mix.mandates == 0 or mix.action not in mixes.ON_HOLDS}
    mix = mix._replace(**{name: Mix._field_defaults[name] for name in unused if unused[name]})
    earlier = mix.follows() + mix.raises + mix.lowerings + bool(mix.resend)
    most = FULL if mix.shared else PREPARED_WORK_MAX // max(1, earlier * mix.work())
    return mix._replace(items=max(1, min(FULL, most)))


def candidates(chance: random.Random, count: int, costs: list[Cost]) -> Iterator[Mix]:
    """The caller adds to `costs` between two candidates."""
    while count > 0:
        best = sorted(costs, key=Cost.worst_ms)[-VARIED:]
        varies = count % 2 == 1
        base = chance.choice(best).mix if varies else Mix()
        names = chance.sample(list(CHOICES), 3 if varies else len(CHOICES))
        mix = feasible(base._replace(**{name: chance.choice(CHOICES[name]) for name in names}))
        if all(mix != one.mix for one in costs):
            count -= 1
            yield mix


class Timer:
    """Sends batches, and notes the ledger thread's CPU time for each."""

    def __init__(self, books: mixes.Books, pid: int) -> None:
        self.books = books
        self.thread = next(task for task in Path(f"/proc/{pid}/task").iterdir()
                           if (task / "comm").read_text(encoding="ascii") == "ledger\n")
        self.begin_ms = 0.0
        self.accepted_ms = [0.0]
        self.refused_ms = [0.0]

    def now_ms(self) -> float:
        self.books.commit()
        return int((self.thread / "schedstat").read_text(encoding="ascii").split()[0]) / 1e6

    def start(self) -> None:
        self.begin_ms = self.now_ms()

    def send(self, body: bytes) -> bool:
        self.start()
        accepted = self.books.send(body, self.start)
        (self.accepted_ms if accepted else self.refused_ms).append(self.now_ms() - self.begin_ms)
        return accepted


@contextlib.contextmanager
def started(build: str, mix: Mix) -> Iterator[Timer]:
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
            [f"{build}/payledgerd", "dev", "--exit-with-stdin", "--data", f"{folder}/data"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as node:
        assert node.stdout is not None
        address = json.loads(node.stdout.readline())["url"].removeprefix("http://")
        yield Timer(mixes.Books(address, "", mix), node.pid)


def measure(build: str, mix: Mix) -> Cost:
    with started(build, mix) as timer:
        size = timer.books.post_largest(timer.send)
        return Cost(mix, size, timer.accepted_ms[-1], max(timer.refused_ms))


def line(cost: Cost, plain_ms: float) -> str:
    name = "".join(f"{name}: " for name, mix in NAMED.items() if mix == cost.mix)
    return (f"{cost.size:5} {cost.accepted_ms:7.0f} {cost.accepted_ms / plain_ms:7.1f} "
            f"{cost.refused_ms / plain_ms:9.1f}  {name}{cost.mix}")


def mix_of(text: str) -> Mix:
    if text in NAMED:
        return NAMED[text]
    fields: dict[str, Any] = {
        name: int(value) if value.isdigit() else value == "True" or value
        for name, value in (pair.split("=") for pair in text.split(",")) if value != "False"}
    return Mix(**fields)


def main() -> int:
    parser = argparse.ArgumentParser(prog="bench/costly", description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="of the search (default: 1)")
    parser.add_argument("--mixes", type=int, default=20, metavar="N",
                        help="to try after the named ones (default: 20)")
    parser.add_argument("--mix", action="append", type=mix_of,
                        help=f"measure only this mix: {', '.join(NAMED)}, or fields as printed")
    arguments.add_build(parser)
    options = parser.parse_args()
    arguments.require_build(parser, options.build)
    if options.mix:
        arguments.refuse(parser, ["seed", "mixes"], "--mix")
    costs: list[Cost] = []
    plain: list[float] = []
    heading = "items      ms x plain too large  mix"
    print(heading)
    searched = candidates(random.Random(options.seed), options.mixes, costs)
    for group in [options.mix] if options.mix else [NAMED.values(), searched]:
        for mix in group:
            while len(plain) < 3 + len(costs) // PLAIN_EVERY:
                plain.append(measure(options.build, Mix()).accepted_ms)
            costs.append(measure(options.build, mix))
            print(line(costs[-1], statistics.median(plain)), flush=True)
    plain_ms = statistics.median(plain)
    bounded = sorted((one for one in costs if one.mix not in MUST_POST.values()),
                     key=Cost.worst_ms, reverse=True)
    print(f"\n{FULL} plain payments take {plain_ms:.0f} ms. The costliest mixes:\n{heading}")
    for cost in bounded[:SHOWN]:
        print(line(cost, plain_ms))
    cut = [one for one in costs if one.mix in MUST_POST.values() and one.size < one.mix.items]
    for cost in cut:
        print(f"{line(cost, plain_ms)} must post, but is too large")
    return 1 if cut or any(one.worst_ms() > MULTIPLE_MAX * plain_ms for one in bounded) else 0
