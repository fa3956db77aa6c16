"""The tier of each test (tiers.txt), and its recorded cost (seconds.json)."""
import json
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
SECONDS_FILE = HERE / "seconds.json"
TIERS = ("quick", "ci", "release")
DEFAULT_TIER = "ci"
UNRECORDED = {"seconds": 1, "cpu": 1}
# --long multiplies the time limit of each test by this, as it does the rounds.
LONG_FACTOR = 10
# The line of a test that --long changes ends with the form in which it ran.
PASSED = re.compile(r"^(\S+) +ok +([\d.]+) s +([\d.]+) s CPU(?: \((short|long)\))?$", re.MULTILINE)


def entries(file: str) -> list[str]:
    return re.sub("#.*", "", (HERE / file).read_text(encoding="utf-8")).split()


def placements() -> dict[str, str]:
    """The tier of each topic or test that tiers.txt names."""
    placed, tier = {}, DEFAULT_TIER
    for word in entries("tiers.txt"):
        if word in (f"[{name}]" for name in TIERS):
            tier = word[1:-1]
        elif word in placed:
            raise SystemExit(f"tests/cluster/tiers.txt names {word} twice")
        else:
            placed[word] = tier
    return placed


def annotate(cases) -> None:
    """Sets the tier and the cost of each test."""
    placed = placements()
    costs = json.loads(SECONDS_FILE.read_text(encoding="utf-8"))
    for one in cases:
        tier = placed.get(one.name, placed.get(one.topic, DEFAULT_TIER))
        one.tier = "release" if one.long_only else tier
        one.cost = costs.get(one.name, UNRECORDED)


def check_names(cases) -> None:
    """Takes all tests. Without this check, a renamed test would change its tier unnoticed."""
    unknown = set(placements()) - {name for one in cases for name in (one.name, one.topic)}
    if unknown:
        raise SystemExit("tests/cluster/tiers.txt names tests or topics that do not exist: " +
                         " ".join(sorted(unknown)))


def record(cases, report_path: str) -> None:
    """Takes all tests, and updates the costs of those that passed in the saved report."""
    costs = {one.name: dict(one.cost) for one in cases if one.cost is not UNRECORDED}
    long_only = {one.name for one in cases if one.long_only}
    report = pathlib.Path(report_path).read_text(encoding="utf-8")
    for name, wall, cpu, form in PASSED.findall(report):
        measured = {"seconds": round(float(wall), 1), "cpu": round(float(cpu), 1)}
        before = costs.get(name, measured)
        if name in long_only:
            costs[name] = {**measured, "long": measured["seconds"]}
        elif form == "long":
            costs[name] = {**before, "long": measured["seconds"]}
        elif form == "short":
            costs[name] = {**measured, "long": before.get("long", round(LONG_FACTOR * float(wall)))}
        else:
            costs[name] = measured
    lines = [f'"{one.name}": {json.dumps(costs[one.name])}' for one in cases if one.name in costs]
    SECONDS_FILE.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
