"""The pieces of scripts/test --release, in the order in which they run."""
import ast
import functools
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import builds
import plan
from builds import (ASAN, C_TESTS, HUGE_PAGES, LAST_RELEASE, OTHER_VERSIONS, PRODUCT, PROGRAMS,
                    RELEASE)
from piece import ALL_BUT_MARKDOWN, TOP, WHOLE_TREE, Piece, pieces_of

PACKED_S_MAX = 280  # of recorded durations; budget.py checks the limit on slow cores
WALKS, WALKS_PER_PIECE = 200, 40
FUZZ_S, FUZZ_TARGETS_PER_PIECE = 60, 10
ASAN_SLOWDOWN = 2

JEPSEN = (*PRODUCT, "jepsen/run", "jepsen/jepsen/", "jepsen/tools/")
SIMULATOR = (*PRODUCT, "tests/simulation/", "tests/support/")
UNITS = (*C_TESTS, "bench/", "tests/tiers/units", "tests/skips.txt", "scripts/unicode", "docs/")
CLUSTER = (*PRODUCT, "tests/cluster/", "!tests/cluster/test_", "!tests/cluster/seconds.json",
           "!tests/cluster/tiers.txt", "tests/releases/", "tests/support/", "tests/skips.txt",
           "scripts/", "sdk/", "connect/", "examples/", "bench/", "deploy/", "monitoring/",
           "jepsen/tools/", "cluster.conf", "package.json", "docs/")
# A string that names a page, or the script that packs the manual.
NAMES_MARKDOWN = re.compile(r"\.md\b|\bdocs/|(^|scripts/)package$")


def pack(costs: dict[str, float]) -> Iterator[tuple[tuple[str, ...], float]]:
    """Cuts a list into groups of at most PACKED_S_MAX, and yields each with its seconds."""
    group: list[str] = []
    seconds = 0.0
    for name, cost in costs.items():
        if group and seconds + cost > PACKED_S_MAX:
            yield tuple(group), seconds
            group, seconds = [], 0
        group.append(name)
        seconds += cost
    if group:
        yield tuple(group), seconds


def topic_file(name: str) -> str:
    return f"tests/cluster/test_{name.partition('/')[0]}.py"


@functools.cache
def reads_manual(path: str) -> bool:
    """Whether a cluster test's file, or one that it imports, names Markdown outside comments."""
    nodes = list(ast.walk(ast.parse((TOP / path).read_text())))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    modules = [node.module for node in nodes if isinstance(node, ast.ImportFrom)]
    modules += [one.name for node in nodes if isinstance(node, ast.Import) for one in node.names]
    imported = [f"tests/cluster/{module}.py" for module in modules]
    return (any(NAMES_MARKDOWN.search(str(node.value)) for node in nodes
                if isinstance(node, ast.Constant) and node not in docstrings) or
            any(reads_manual(file) for file in imported if (TOP / file).exists()))


def cluster_seconds(tests: list[dict[str, Any]], jobs: int,
                    stretch: Callable[[dict[str, Any]], float]) -> float:
    """Topics run side by side on two cores, except those that need the machine alone."""
    topics: dict[str, float] = {"": 0}
    alone = cpu = 0.0
    for test in tests:
        seconds = test["seconds"] * stretch(test)
        if test["alone"]:
            alone += seconds
        else:
            topics[plan.topic(test)] = topics.get(plan.topic(test), 0) + seconds
            cpu += test["cpu"] * stretch(test)
    return alone + max(cpu / 2, sum(topics.values()) / jobs, *topics.values())


def cluster(name: str, command: str, jobs: int, needs: tuple[Piece, ...],
            stretch: Callable[[dict[str, Any]], float],
            follows_manual: Callable[[dict[str, Any]], bool]) -> Iterator[Piece]:
    """stretch: a test's duration here, as a multiple of its recorded one. 0 leaves it out.
    follows_manual: whether a test that reads the manual runs here again after an edit of it. Such
    tests get their own pieces, so that the edit leaves the other results valid."""
    for manual in (False, True):
        groups: list[list[dict[str, Any]]] = []
        for test in plan.cluster_tests():
            if stretch(test) and manual == (follows_manual(test) and
                                            reads_manual(topic_file(test["name"]))):
                for group in groups:
                    if cluster_seconds([*group, test], jobs, stretch) <= PACKED_S_MAX:
                        group.append(test)
                        break
                else:
                    groups.append([test])
        for number, group in enumerate(groups, 1):
            names = tuple(test["name"] for test in group)
            seconds = cluster_seconds(group, jobs, stretch)
            yield Piece(f"{name}{'-manual' if manual else ''}-{number}", f"{command} --jobs {jobs}",
                        names, (*RELEASE, *OTHER_VERSIONS, *needs),
                        WHOLE_TREE if manual else (*CLUSTER, *sorted(set(map(topic_file, names)))),
                        new_seed=True, cluster=True, seconds=seconds, size=seconds)


def simulation(name: str, preset: str, count: int, options: str, seconds: float) -> Piece:
    """Half of the seeds run on each core."""
    return Piece(name, f"""{HUGE_PAGES}
        printf '%s\\n' $PAYLEDGER_SEED $((PAYLEDGER_SEED + {count // 2})) |
        xargs -n1 -P2 build/{preset}/payledger-sim {options} --seeds {count // 2} --quiet --seed""",
                 builds=(ASAN,) if preset == "asan" else RELEASE, inputs=SIMULATOR, new_seed=True,
                 seconds=seconds, size=count)


def walks() -> Iterator[Piece]:
    for index, first in enumerate(range(0, WALKS, WALKS_PER_PIECE), 1):
        yield Piece(f"walks-{index}", f"jepsen/run walk --seed $((PAYLEDGER_SEED + {first})) "
                    f"--walks {WALKS_PER_PIECE} --jobs 8", builds=(PROGRAMS, LAST_RELEASE),
                    inputs=JEPSEN, new_seed=True, seconds=240, size=WALKS_PER_PIECE)
    yield replace(plan.fixed_walks("walks-older", slice(-plan.CI_WALKS)), inputs=JEPSEN, seconds=90)


def ci() -> Iterator[Piece]:
    return (piece for piece in pieces_of(plan.quick() + plan.ci()) if not piece.output)


def seeds() -> Iterator[Piece]:
    yield from cluster("seeds-cluster", "tests/cluster/run --build build/profiled", 6,
                       (builds.PROFILED,), lambda test: not test["long_only"], lambda _: True)
    for half in (1, 2):
        yield Piece(f"seeds-live-{half}",
                    f"{plan.LIVE_RUNS} --seed $PAYLEDGER_SEED --part {half}/2",
                    builds=(PROGRAMS, builds.NEXT), inputs=JEPSEN, new_seed=True, seconds=200)
    yield Piece("seeds-determinism",
                "tests/simulation/same_trace build/release/payledger-sim $PAYLEDGER_SEED",
                builds=RELEASE, inputs=SIMULATOR, new_seed=True, seconds=10)
    for name, count, options in (
            ("simulator", 3000, ""), ("stale-rows", 3000, "--stale-rows"),
            ("lost-tails", 3000, "--lost-tails"), ("cards", 500, "--cards --mandates"),
            ("payees", 500, "--cards --payees"), ("joins", 1000, "--joins")):
        yield simulation(f"seeds-{name}", "release", count, options, count / 10)


def clients() -> Iterator[Piece]:
    for piece in plan.clients("-all", "--ci", PROGRAMS, *OTHER_VERSIONS):
        yield replace(piece, inputs=(*CLUSTER, "README.md", "*.md"), seconds=200)


def mutants() -> Iterator[Piece]:
    slow = {one["name"]: one for one in plan.mutants() if not one["fast"]}
    costs = {name: one["seconds"] for name, one in slow.items()}
    for number, (names, seconds) in enumerate(pack(costs), 1):
        files = [f"jepsen/mutants/{name}.json" for name in names]
        files += [topic_file(word) for name in names for word in slow[name].get("command", [])]
        yield Piece(f"mutants-{number}", "jepsen/run mutants --no-build", names,
                    (PROGRAMS, builds.MUTANTS, *OTHER_VERSIONS),
                    (*JEPSEN, *C_TESTS, *CLUSTER, *files), seconds=seconds, size=seconds)
    for client in ("node", "python", "go", "java"):
        yield Piece(f"mutants-{client}", f"sdk/test --mutants --client {client}",
                    builds=(PROGRAMS, *OTHER_VERSIONS), inputs=CLUSTER, seconds=200)
    yield Piece("mutants-checkers", plan.JEPSEN_TESTS, builds=(PROGRAMS,),
                inputs=(*PRODUCT, "jepsen/"), seconds=140)


def long() -> Iterator[Piece]:
    return cluster("long", "tests/cluster/run --build build/profiled --long", 3, (builds.PROFILED,),
                   lambda test: (test["long_seconds"] or 0) / max(test["seconds"], 0.1),
                   lambda test: bool(test["long_only"]))


def sanitizers() -> Iterator[Piece]:
    for name, build in (("asan", ASAN), ("tsan", builds.TSAN)):
        yield Piece(f"sanitizers-units-{name}", f"tests/tiers/units {name} -L unit",
                    builds=(build,), inputs=UNITS, new_seed=True, seconds=150, size=plan.UNIT_LINES)
    yield replace(plan.failed_seeds("sanitizers-failed-seeds", "asan", ASAN), seconds=120)
    yield from cluster("sanitizers-cluster", "PAYLEDGER_TEST_SLOW=${PAYLEDGER_TEST_SLOW:-2} "
                       "tests/cluster/run --build build/asan", 6, (ASAN,),
                       lambda test: ASAN_SLOWDOWN * (test["sanitized"] and not test["long_only"]),
                       lambda _: False)
    check = "tests/simulation/check build/asan/payledger-sim"
    yield Piece("sanitizers-scenarios", f"{check} list | xargs -n 1 -P 2 {check}", builds=(ASAN,),
                inputs=SIMULATOR, seconds=280)
    yield simulation("sanitizers-simulator", "asan", 500, "", 120)


def analysis() -> Iterator[Piece]:
    yield Piece("analysis-model", "tests/model/run", inputs=("tests/model/",), seconds=220)
    for name, directories in (("product", builds.SOURCES), ("tests", ("tests/", "bench/",
                                                                      "jepsen/", "scripts/"))):
        yield Piece(f"analysis-{name}", f"{HUGE_PAGES} git ls-files {' '.join(directories)} | "
                    "grep '\\.[ch]$' | xargs scripts/lint", seconds=200, size=builds.C_LINES,
                    inputs=(*builds.SOURCES, *directories, ".clang-tidy", "scripts/lint",
                            "tests/tidy/exempt.txt"))


def fuzz() -> Iterator[Piece]:
    targets = sorted(path.name for path in TOP.glob("tests/fuzz/corpus/*"))
    for number, first in enumerate(range(0, len(targets), FUZZ_TARGETS_PER_PIECE), 1):
        names = tuple(targets[first:first + FUZZ_TARGETS_PER_PIECE])
        yield Piece(f"fuzz-{number}", f"scripts/fuzz {FUZZ_S}", names, (builds.FUZZ,),
                    (*PRODUCT, "tests/fuzz/", "tests/support/", "scripts/fuzz"),
                    seconds=FUZZ_S * (len(names) + 1) // 2, size=len(names))


def roots() -> Iterator[Piece]:
    for under in ("systemd", "kubernetes"):
        yield plan.listed(f"cluster-{under}", f"tests/cluster/run --jobs 4 --under {under}",
                          "tests/cluster/confined.txt", PROGRAMS)
    for version in (12, 13):
        for step in ("readme", "faults", "packages"):
            yield Piece(f"roots-{version}-{step}", f"tests/roots/run {version} {step}", seconds=360,
                        # This step takes its command from the README.
                        inputs=(*ALL_BUT_MARKDOWN, *["README.md"] * (step == "faults")))


def newest() -> Iterator[Piece]:
    # With micromamba it fetches the newest Go and Java. Otherwise it takes those in PATH.
    fetch = builds.build("newest", "! command -v micromamba || micromamba create --yes --prefix "
                         '"$PWD/build/newest" --override-channels --channel conda-forge go-nocgo '
                         "openjdk", "newest", 60, 1, ())
    for name, client, first in (("go", "go-http", "go version"),
                                ("go-jsonv2", "go-http", "export GOEXPERIMENT=jsonv2"),
                                ("java", "java-http", "javac --version")):
        yield Piece(f"newest-{name}", 'export PATH="$PWD/build/newest/bin:$PATH" JAVA_HOME=; '
                    f"{first} && sdk/test --ci --client {client}",
                    builds=(PROGRAMS, *OTHER_VERSIONS, fetch), inputs=CLUSTER, seconds=120)


PARTS = {part.__name__: part for part in (walks, ci, seeds, clients, mutants, sanitizers, long,
                                          analysis, fuzz, roots, newest)}


@functools.cache
def pieces() -> list[Piece]:
    return [replace(piece, part=name) for name, part in PARTS.items() for piece in part()]
