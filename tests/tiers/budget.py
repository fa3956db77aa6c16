#!/usr/bin/python3 -B
"""Checks the recorded durations of each tier against its budget. Exit status 1 if one is over.

A duration counts in proportion to the piece's size today, so new tests and new code count before
anybody measures them. See docs/internals/test-tiers.md#budgets.
"""
import argparse
import json
import sys
from dataclasses import replace
from pathlib import Path

import builds
import plan
import release_plan
from piece import TOP, Piece, Stage, pieces_of

FILE = TOP / "tests/tiers/seconds.json"
CORES = 2
# On two slow cores, from a clean clone, with the installation of packages.
QUICK_S_MAX = 300
CI_S_MAX = 2300
PIECE_S_MAX = 600

Durations = dict[str, dict[str, float]]


def scaled(piece: Piece, recorded: Durations, kind: str) -> float:
    row = recorded.get(piece.name)
    return row[kind] * piece.size / max(row["size"], 1) if row else piece.seconds


def with_durations(pieces: list[Piece]) -> list[Piece]:
    recorded = json.loads(FILE.read_text())["pieces"]
    return [replace(piece, seconds=scaled(piece, recorded, "wall")) for piece in pieces]


def duration(stages: list[Stage], recorded: Durations) -> float:
    """A stage lasts as long as its longest lane, or as its CPU time takes on all cores."""
    return sum(max(sum(scaled(piece, recorded, "cpu") for piece in pieces_of([stage])) / CORES,
                   *(sum(scaled(piece, recorded, "wall") for piece in lane) for lane in stage))
               for stage in stages)


def check(path: Path) -> list[str]:
    """Prints the sums, and returns what is over its budget."""
    data = json.loads(path.read_text())
    recorded = data["pieces"]
    quick, ci = plan.quick(), [[[builds.PROGRAMS]], *plan.quick(), *plan.ci()]
    longest = max(release_plan.pieces(), key=lambda piece: scaled(piece, recorded, "wall"))
    errors = [f"{piece.name} has no recorded duration" for piece in pieces_of(ci)
              if piece.name not in recorded]
    for name, seconds, limit in (
            ("scripts/test", data["install"]["quick"] + duration(quick, recorded), QUICK_S_MAX),
            ("scripts/test --ci", data["install"]["ci"] + duration(ci, recorded), CI_S_MAX),
            (f"the longest piece, {longest.name},", scaled(longest, recorded, "wall"),
             PIECE_S_MAX)):
        slow = seconds * data["slowdown"]
        print(f"{name} takes {seconds:.0f} s as recorded: {slow:.0f} of {limit} s on slow cores")
        if slow > limit:
            errors.append(f"{name} is over its budget: make tests cheaper, or move some")
    return errors


def record(run: Path) -> None:
    data = json.loads(FILE.read_text())
    names = {one.name for piece in release_plan.pieces() for one in (piece, *piece.builds)}
    pieces = data.pop("pieces") | json.loads(run.read_text())
    rows = [f'  "{name}": {json.dumps(pieces[name])}' for name in sorted(names & set(pieces))]
    FILE.write_text("{\n" + "".join(f' "{key}": {json.dumps(data[key])},\n' for key in data)
                    + ' "pieces": {\n' + ",\n".join(rows) + "\n }\n}\n")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--record", type=Path, metavar="FILE",
                        help="first take the durations of a run: build/test-logs/seconds.json")
    options = parser.parse_args()
    if options.record:
        try:
            record(options.record)
        except (OSError, ValueError, TypeError) as error:
            parser.error(f"cannot record {options.record}: {error}")
    errors = check(FILE)
    for error_text in errors:
        print(f"ERROR: {error_text}")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
