"""What scripts/test runs by default, with --ci and with --faults.

Each tier builds first, then computes, and then tests real processes, so that no compiler runs
beside those. tests/cluster/tiers.txt places the cluster tests.
"""
import functools
import json
import subprocess
from typing import Any

import builds
from builds import ASAN, C_LINES, HUGE_PAGES, LAST_RELEASE, RELEASE, lines
from piece import TOP, Piece, Stage

# Long random tests. Only the release tier runs them under a sanitizer.
LONG_UNITS = "'ledger/test_(model|scrub|scrub_old_rows|store_keys)$'"
UNIT_LINES = lines("*.c", "tests/unit")
LIVE_RUNS = "jepsen/run matrix --budget 15m --time 29 --rate 200 --skip-missing"
JEPSEN_TESTS = "/usr/bin/python3 -B -m unittest discover -s jepsen/tests"


def entries(path: str) -> list[str]:
    return [line for line in (TOP / path).read_text().splitlines() if line and line[0] != "#"]


@functools.cache
def cluster_tests() -> list[dict[str, Any]]:
    return list(json.loads(subprocess.check_output([TOP / "tests/cluster/run", "--describe"])))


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


def failed_seeds() -> Piece:
    commands = [f"PAYLEDGER_SEED={seed} " + (f"tests/tiers/units release -R '^{name}$'"
                if name.startswith("unit/") else f"tests/cluster/run {name}")
                for seed, name, *_ in map(str.split, entries("tests/seeds.txt"))]
    return Piece("failed-seeds", " && ".join(commands), builds=RELEASE, size=len(commands))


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
        [[Piece("units", "tests/tiers/units release -L 'tidy|unit|fuzz'", builds=RELEASE,
                size=UNIT_LINES)],
         [simulation("simulator", "release", 1, 100, *RELEASE),
          Piece("simulator-deadlines", f"tests/simulation/check {sim} deadlines", builds=RELEASE),
          Piece("simulator-determinism", f"tests/simulation/same_trace {sim}", builds=RELEASE)]],
        [[cluster("cluster", "tests/cluster/run --jobs 6", of_tier("quick"), *RELEASE, prepare)],
         *([piece] for piece in clients("", "", *RELEASE, prepare))]]


def ci() -> list[Stage]:
    """It follows quick()."""
    prepare = Piece("build-libraries-ci", "sdk/test --prepare --tier ci", output="build/sdk",
                    inputs=("sdk/", "connect/"), cluster=True, seconds=20)
    needs = (*RELEASE, LAST_RELEASE, prepare)
    confined = [listed(f"cluster-{under}", f"tests/cluster/run --jobs 4 --under {under}",
                       "tests/cluster/confined.txt", *needs) for under in ("systemd", "kubernetes")]
    halves = [cluster(f"cluster-ci-{number}", "tests/cluster/run --jobs 6",
                      [test for test in of_tier("ci") if (topic(test) < "l") == (number == 1)],
                      *needs) for number in (1, 2)]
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
        [[Piece("units-asan", f"tests/tiers/units asan -L 'unit|fuzz' -E {LONG_UNITS}",
                builds=(ASAN,), size=UNIT_LINES),
          fast_mutants("mutants-fast", "asan", ASAN), failed_seeds(),
          simulation("simulator-asan", "asan", 101, 30, ASAN)],
         [Piece("simulator-scenarios",
                f"{HUGE_PAGES} tests/simulation/check build/release/payledger-sim", builds=RELEASE,
                size=len(entries("tests/simulation/check")))]],
        [halves,
         [*clients("-ci", "--tier ci", *needs), *confined],
         [Piece("walks-fixed", "jepsen/run walk --fixed --jobs 4", builds=(*RELEASE, LAST_RELEASE),
                size=len(entries("jepsen/walk-seeds.txt"))),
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
