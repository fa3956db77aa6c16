"""Checks of the command line that all benchmarks share. Each one exits with status 2."""

import argparse
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

BUILDS = Path(__file__).resolve().parents[2] / "build"
PROFILED = BUILDS / "profiled"


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def absolute(path: str) -> str:
    return os.path.abspath(path)


def add_build(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--build", type=absolute, default=str(PROFILED), metavar="DIR",
                        help="the programs to measure (default: build/profiled)")


def require_build(parser: argparse.ArgumentParser, build: str) -> None:
    if not Path(build, "payledgerd").is_file():
        remedy = ": run scripts/build-profiled, or use --build" if Path(build) == PROFILED else ""
        parser.error(f"there is no payledgerd in {build}{remedy}")


def refuse(parser: argparse.ArgumentParser, unused: Iterable[str], what: str,
           words: Sequence[str] | None = None) -> None:
    """Rejects the options named in `unused`, even if they are given with their default value."""
    names = sorted(unused)
    given = parser.parse_args(words, argparse.Namespace(**dict.fromkeys(names)))
    for name in names:
        if getattr(given, name) is not None:
            parser.error(f"--{name} does not apply to {what}")
