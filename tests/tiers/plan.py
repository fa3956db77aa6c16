"""What scripts/test runs by default, with --ci and with --faults.

Each tier builds first, so that no build runs beside tests of real processes. Only a few tests
compile or link something small. tests/cluster/tiers.txt places the cluster tests.
"""
import functools
import json
import re
import subprocess
import sys
from itertools import pairwise
from typing import Any

import builds
from builds import ASAN, C_LINES, HUGE_PAGES, LAST_RELEASE, RELEASE, lines
from piece import TOP, WHOLE_TREE, Piece, Stage

# Long tests, which start in CI. Those that tests/seeds.txt names run there with its seeds.
LONG_UNITS = ("model", "scrub", "scrub_old_rows", "scrub_random", "store_keys", "batch_work")
# Only the release tier runs these under a sanitizer.
UNSANITIZED_UNITS = (*LONG_UNITS, "model_cards", "model_limits", "model_payees",
                     "store_changes", "level", "approval", "trail")
TOPIC_BORDERS = ("", "dj", "missing_", "ro", "~")  # they balance the two lanes of cluster tests
CI_WALKS = 8  # the newest of the fixed seeds
UNIT_LINES = lines("*.c", "tests/unit")
LIVE_RUNS = "jepsen/run matrix --budget 15m --time 29 --rate 200 --skip-missing"
JEPSEN_TESTS = "/usr/bin/python3 -B -m unittest discover -s jepsen/tests"


def entries(path: str) -> list[str]:
    return [line for line in (TOP / path).read_text().splitlines() if line and line[0] != "#"]


@functools.cache
def cluster_tests() -> list[dict[str, Any]]:
    done = subprocess.run([TOP / "tests/cluster/run", "--describe"], capture_output=True, text=True)
    if missing := re.search(r"^ModuleNotFoundError: (.*)", done.stderr, re.MULTILINE):
        sys.exit(f"test: cannot list the cluster tests ({missing[1]}): "
                 "run scripts/install-deps --quick-test")
    sys.stderr.write(done.stderr)
    done.check_returncode()
    return list(json.loads(done.stdout))


def mutants() -> list[dict[str, Any]]:
    return [json.loads(path.read_text()) for path in sorted(TOP.glob("jepsen/mutants/*.json"))]


def topic(test: dict[str, Any]) -> str:
    return str(test["name"]).partition("/")[0]


def cluster(name: str, command: str, tests: list[dict[str, Any]], *needs: Piece) -> Piece:
    return Piece(name, command, tuple(test["name"] for test in tests), needs, cluster=True,
                 size=sum(test["seconds"] + test["cpu"] for test in tests))


def of_tier(tier: str) -> list[dict[str, Any]]:
    return [test for test in cluster_tests() if test["tier"] == tier and not test["long_only"]]


def listed(name: str, command: str, path: str, *needs: Piece) -> Piece:
    """The cluster tests and topics that a file names."""
    names = tuple(entries(path))
    tests = [test for test in cluster_tests() if test["name"] in names or topic(test) in names]
    return Piece(name, command, names, needs, cluster=True, size=cluster("", "", tests).size)


def clients(suffix: str, options: str, *needs: Piece) -> list[Piece]:
    return [Piece(f"libraries{suffix}", f"sdk/test {options}", builds=needs, cluster=True,
                  size=lines("*.py", "sdk/conformance")),
            Piece(f"connect{suffix}", f"connect/tests/run {options}", builds=needs, cluster=True,
                  size=lines("*.py", "connect/tests"))]


def simulation(name: str, preset: str, first: int, count: int, *needs: Piece) -> Piece:
    return Piece(name, f"{HUGE_PAGES} build/{preset}/payledger-sim --seed {first} --seeds {count} "
                 "--quiet", builds=needs, size=count)


def ledger_units(names: tuple[str, ...]) -> str:
    return f"'ledger/test_({'|'.join(names)})$'"


def long_units() -> Piece:
    seeded = {line.split()[1] for line in entries("tests/seeds.txt")}
    names = tuple(name for name in LONG_UNITS if f"unit/ledger/test_{name}" not in seeded)
    return Piece("units-long", f"tests/tiers/units release -R {ledger_units(names)}",
                 builds=RELEASE, size=len(names))


def failed_seeds(title: str, preset: str, *needs: Piece) -> Piece:
    commands = [f"PAYLEDGER_SEED={seed} " + (f"tests/tiers/units {preset} -R '^{name}$'"
                if name.startswith("unit/") else f"tests/cluster/run --build build/{preset} {name}")
                for seed, name, *_ in map(str.split, entries("tests/seeds.txt"))]
    return Piece(title, " && ".join(commands), builds=needs, size=len(commands))


def fixed_walks(name: str, part: slice) -> Piece:
    seeds = tuple(" ".join(entries("jepsen/walk-seeds.txt")).split()[part])
    return Piece(name, "jepsen/run walk --jobs 4 --seeds", seeds, (builds.PROGRAMS, LAST_RELEASE),
                 size=len(seeds))


def fast_mutants(name: str, preset: str, build: Piece) -> Piece:
    return Piece(name, f"jepsen/run mutants --fast --no-build --jobs 3 --preset {preset}",
                 builds=(build,), size=sum(one["seconds"] for one in mutants() if one["fast"]))


def quick() -> list[Stage]:
    """It follows builds.PROGRAMS."""
    prepare = Piece("build-libraries", "sdk/test --prepare", output="sdk/typescript/dist",
                    inputs=("sdk/", "connect/"), cluster=True, seconds=20)
    sim = "build/release/payledger-sim"
    return [
        [[builds.TESTS], [prepare]],
        [[Piece("units", "tests/tiers/units release -L 'tidy|unit|fuzz' "
                f"-E {ledger_units(LONG_UNITS)}", builds=RELEASE, inputs=WHOLE_TREE,
                size=UNIT_LINES)],
         [simulation("simulator", "release", 1, 100, *RELEASE),
          Piece("simulator-deadlines", f"tests/simulation/check {sim} deadlines", builds=RELEASE),
          Piece("simulator-determinism", f"tests/simulation/same_trace {sim} 1 3",
                builds=RELEASE)]],
        [[cluster("cluster", "tests/cluster/run --jobs 6", of_tier("quick"), *RELEASE, prepare)],
         *([piece] for piece in clients("", "", *RELEASE, prepare))]]


def ci() -> list[Stage]:
    """It follows quick()."""
    prepare = Piece("build-libraries-ci", "sdk/test --prepare --tier ci && "
                    'GOCACHE="$PWD/build/go-cache" GOFLAGS=-buildvcs=false GOPROXY=off '
                    "env -C examples/cards go test -vet=off -c -o /dev/null", output="build/sdk",
                    inputs=("sdk/", "connect/", "examples/"), cluster=True, seconds=20)
    needs = (*RELEASE, LAST_RELEASE, prepare)
    quarters = [cluster(f"cluster-ci-{number}", "tests/cluster/run --jobs 5",
                        [test for test in of_tier("ci") if first <= topic(test) < end], *needs)
                for number, (first, end) in enumerate(pairwise(TOPIC_BORDERS), 1)]
    return [
        [[ASAN, LAST_RELEASE],
         [Piece("budget", "tests/tiers/budget.py"),
          Piece("tiers", "/usr/bin/python3 -B -m unittest discover -s tests/tiers"),
          Piece("walk-checks", f"{JEPSEN_TESTS} -p test_walk.py"),
          Piece("format", "git ls-files -z '*.c' '*.h' | xargs -0 clang-format --dry-run -Werror",
                size=C_LINES),
          prepare,
          Piece("lint", f"{HUGE_PAGES} scripts/lint --self-test && scripts/lint --quick",
                size=C_LINES)]],
        [[Piece("units-asan", "tests/tiers/units asan -L 'unit|fuzz' "
                f"-E {ledger_units(UNSANITIZED_UNITS)}'|bench/'", builds=(ASAN,), size=UNIT_LINES),
          fast_mutants("mutants-fast", "asan", ASAN), long_units(),
          simulation("simulator-asan", "asan", 101, 30, ASAN)],
         [Piece("simulator-scenarios",
                f"{HUGE_PAGES} tests/simulation/check build/release/payledger-sim", builds=RELEASE,
                size=len(entries("tests/simulation/check"))),
          failed_seeds("failed-seeds", "release", *RELEASE)],
         # Their idle nodes would use more CPU time in the next stage, which lasts longer.
         *([piece] for piece in clients("-ci", "--tier ci", *needs))],
        [quarters[:2], quarters[2:],
         [fixed_walks("walks-fixed", slice(-CI_WALKS, None)),
          listed("cluster-asan", "PAYLEDGER_TEST_SLOW=${PAYLEDGER_TEST_SLOW:-2} "
                 "tests/cluster/run --jobs 3 --build build/asan", "tests/cluster/sanitized.txt",
                 ASAN, *needs)]]]


def faults() -> list[Stage]:
    """It follows quick()."""
    return [
        [[builds.MUTANTS, builds.NEXT]],
        [[simulation("faults-simulator", "release", 101, 2000, *RELEASE)],
         [Piece("faults-scenarios", "tests/simulation/check build/release/payledger-sim",
                builds=RELEASE), fast_mutants("faults-mutants", "mutants", builds.MUTANTS)]],
        [[Piece("faults-live", f"{LIVE_RUNS} --seed 11", builds=(*RELEASE, builds.NEXT)),
          Piece("faults-checkers", JEPSEN_TESTS, builds=RELEASE)]]]
