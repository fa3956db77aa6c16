"""The builds that pieces need."""
import functools

from piece import TOP, Piece

SOURCES = ("base/", "ledger/", "consensus/", "gateway/", "node/", "cli/")
TEST_SOURCES = ("tests/unit/", "tests/fuzz/", "tests/support/", "tests/simulation/")
PRODUCT = (*SOURCES, "CMake", "cmake/", "scripts/build", "tests/CMakeLists.txt")
C_TESTS = (*PRODUCT, *TEST_SOURCES, "tests/tsan", "tests/cluster/history.c")
# Compilers, linters and the simulator lose a tenth of their time to page faults and TLB misses, so
# malloc gives them huge pages. Nodes run without, since tests measure their memory.
HUGE_PAGES = "export GLIBC_TUNABLES=glibc.malloc.hugetlb=1;"


@functools.cache
def lines(pattern: str, *directories: str) -> int:
    return sum(path.read_bytes().count(b"\n")
               for directory in directories for path in (TOP / directory).rglob(pattern))


C_LINES = lines("*.c", *SOURCES, *TEST_SOURCES)


def build(name: str, command: str, output: str, seconds: float, size: int = C_LINES,
          inputs: tuple[str, ...] = C_TESTS, after: tuple[Piece, ...] = ()) -> Piece:
    return Piece(f"build-{name}", f"{HUGE_PAGES} {command}", output=f"build/{output}",
                 seconds=seconds, size=size, inputs=inputs, builds=after)


def preset(name: str, targets: str, seconds: float) -> Piece:
    return build(name, f"scripts/build {name} {targets}", name, seconds)


def releases(name: str, commits: tuple[str, ...]) -> Piece:
    return build(name, f"scripts/build-release {' '.join(commits)}", f"releases/{commits[-1]}",
                 20 * len(commits), len(commits), ("scripts/build-release",))


EVERYTHING = "payledgerd payledger payledger-sim payledger-history unit-tests fuzz-tests"
# What scripts/cluster builds.
PROGRAMS = build("programs", "scripts/build release payledgerd payledger", "release/payledgerd",
                 50, lines("*.c", *SOURCES), PRODUCT)
TESTS = build("tests", f"scripts/build release {EVERYTHING} payledger-micro",
              "release/payledger-sim", 35, lines("*.c", *TEST_SOURCES), after=(PROGRAMS,))
RELEASE = (PROGRAMS, TESTS)
ASAN = preset("asan", EVERYTHING, 110)
LAST_RELEASE = releases("last-release", ("c0f4f108",))

# Not for CI.
# It only writes data that is too large for an archive.
OLDER_RELEASE = releases("older-release", ("75058d70",))
NEXT = preset("next", "payledgerd", 25)
OTHER_VERSIONS = (LAST_RELEASE, OLDER_RELEASE, NEXT)
MUTANTS = preset("mutants", EVERYTHING, 70)
TSAN = preset("tsan", "unit-tests", 80)
FUZZ = preset("fuzz", "fuzz-tests", 120)
# It always starts from scratch, so it runs only if the product has been compiled since.
PROFILED = build("profiled", """
    cmp -s build/profiled/made-with <(cksum build/release/payledger{,d} cmake/* scripts/build*) || {
        scripts/build-profiled && ln -s ../release/payledger-history build/profiled/ &&
        cksum build/release/payledger{,d} cmake/* scripts/build* >build/profiled/made-with
    }""", "profiled/made-with", 220, lines("*.c", *SOURCES), PRODUCT, RELEASE)
