"""The commands of jepsen/run."""

import argparse
import asyncio
import os
import random
import re
import time

from . import doctor as doctors, matrix as matrices, mutants as mutant_files
from . import demo, nemesis, paths, report as reports
from . import runner, sandbox, store
from .walk import batch as walks
from .workloads import ALL as WORKLOADS


def main(arguments):
    options = _parser().parse_args(arguments)
    commands = {"doctor": doctor, "test": test, "matrix": matrix, "mutants": mutants,
                "check": check, "soak": soak, "walk": walk, "demo": demonstrate}
    if options.command != "check":  # it needs no namespaces
        if not sandbox.inside():
            return sandbox.enter(arguments)
        sandbox.prepare()
    try:
        status = commands[options.command](options)
        store.prune()
        return status
    except KeyboardInterrupt:
        return 255
    except ValueError as error:
        say(f"jepsen: {error}")
        return 254


def _parser():
    parser = argparse.ArgumentParser(
        prog="jepsen/run", description="Failure injection against real processes, judged by a "
        "ledger model of its own. Output: jepsen/store/.")
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("doctor", help="probe every injector")
    demo_parser = commands.add_parser("demo", help="a minute of kills and partitions, explained")
    demo_parser.add_argument("--seed", type=int)
    demo_parser.add_argument("--build", default=paths.BUILD, help="directory of the binaries")
    test_parser = commands.add_parser("test", help="one run")
    test_parser.add_argument("-w", "--workload", default="transfer", choices=list(WORKLOADS))
    test_parser.add_argument("-n", "--nemesis", default="none",
                             help="faults and tasks, with commas; all; tasks; none (the default)")
    test_parser.add_argument("--nodes", type=int, default=3, choices=(3, 5))
    test_parser.add_argument("--window", type=float, default=nemesis.WINDOW_S,
                             help="seconds for which each fault is in force")
    test_parser.add_argument("--mutant", help="run with this mutant")
    _common(test_parser)
    matrix_parser = commands.add_parser("matrix", help="workloads by faults")
    matrix_parser.add_argument("--budget", default="12m", help="12m, 700s ...; full: every cell")
    matrix_parser.add_argument("--second-try", action="store_true", help="a run that proved too "
                               "little, or in which all was right but late, is done once more")
    matrix_parser.add_argument("--skip-missing", action="store_true",
                               help="leave out cells with faults that this machine does not allow")
    matrix_parser.add_argument("--part", default="1/1", metavar="K/N",
                               help="only every Nth cell, from the Kth")
    _common(matrix_parser)
    mutants_parser = commands.add_parser("mutants", help="the suite must go red on each")
    mutants_parser.add_argument("names", nargs="*")
    mutants_parser.add_argument("--fast", action="store_true", help="only those that CI runs")
    mutants_parser.add_argument("--preset", choices=("mutants", "asan"), default="mutants",
                                help="the build that has the mutants' switches")
    mutants_parser.add_argument("--no-build", action="store_true",
                                help="use the programs that are already built")
    mutants_parser.add_argument("--jobs", type=int, default=1, metavar="N",
                                help="run N unit tests or simulations at a time")
    mutants_parser.add_argument("--null", type=int, default=0, metavar="N",
                                help="also run the unmutated build N times; it must stay green")
    _common(mutants_parser)
    one = commands.add_parser("check", help="judge stored runs again")
    one.add_argument("directories", nargs="*", default=[os.path.join(paths.STORE, "latest")])
    soak_parser = commands.add_parser("soak", help="random cells until the time is over")
    soak_parser.add_argument("--budget", default="150m")
    _common(soak_parser)
    walk_parser = commands.add_parser("walk", help="random walks through the fault model")
    walk_parser.add_argument("--seed", type=int, help="of the first walk; the others count up")
    walk_parser.add_argument("--walks", type=int, default=1)
    walk_parser.add_argument("--seeds", type=int, nargs="+", help="one walk for each of these")
    walk_parser.add_argument("--fixed", action="store_true", help="the seeds in walk-seeds.txt")
    walk_parser.add_argument("--jobs", type=int, default=8, help="walks at once")
    walk_parser.add_argument("--stop-at", nargs="?", const="", metavar="KIND",
                             help="start no more walks after a failure, or one of this kind")
    walk_parser.add_argument("--build", default=paths.BUILD, help="directory of the binaries")
    return parser


def _common(parser):
    parser.add_argument("--time", type=float, default=45, help="seconds of load per run")
    parser.add_argument("--rate", type=float, default=400, help="operations offered per second")
    parser.add_argument("--round-trip", type=float, default=0, metavar="MS",
                        help="delay all links between nodes (test, matrix and soak)")
    parser.add_argument("--seed", type=int, default=None)
    parser.add_argument("--build", default=paths.BUILD, help="directory of the binaries")


def say(text):
    print(f"{text}\n", end="", flush=True)  # one write, so that lines of threads do not mix


def seed_of(options):
    return options.seed if options.seed is not None else random.SystemRandom().randrange(1, 1 << 20)


def budget_seconds(text):
    """"12m", "90s", "2h" in seconds; None for "full"."""
    if text == "full":
        return None
    found = re.fullmatch(r"([0-9]+)([smh])", text)
    if not found:
        raise ValueError(f"--budget {text}: must look like 12m, 90s, 2h or full")
    return int(found[1]) * {"s": 1, "m": 60, "h": 3600}[found[2]]


def check_binaries(build, upgrades=False):
    """A run without a product says nothing about it, least of all about a mutant."""
    for name in ("payledgerd", "payledger"):
        if not os.access(os.path.join(build, name), os.X_OK):
            raise ValueError(f"--build {build}: there is no {name}; "
                             "scripts/build release makes build/release")
    if upgrades and not os.access(paths.next_program(build), os.X_OK):
        raise ValueError(f"there is no {paths.next_program(build)} to upgrade to; "
                         "scripts/build next payledgerd makes it")


def doctor(options):
    found = asyncio.run(doctors.examine(random.Random(1)))
    for name, (_, kind, detail) in found.items():
        say(f"{name:11} {kind}\n            {detail}")
    return close([passed for passed, _, _ in found.values()])


def test(options):
    faults = runner.known_faults([n for n in options.nemesis.split(",") if n != "none"])
    mutant = mutant_files.load([options.mutant])[0] if options.mutant else None
    build = options.build
    if mutant:
        mutant_files.build([mutant], say)
        build = mutant.build(build)
    check_binaries(build, "upgrade" in faults)
    run = runner.Options(options.workload, faults, options.nodes, options.time, options.rate,
                         seed_of(options), build, mutant, verbose=True, window_s=options.window,
                         round_trip_ms=options.round_trip)
    say(run.command())
    directory, results = runner.run(run)
    show(directory, results)
    return close([results["valid"] is True])


def demonstrate(options):
    check_binaries(options.build)
    return demo.run(options.build, seed_of(options), say)


def matrix(options):
    check_binaries(options.build, upgrades=True)
    options.budget_s = budget_seconds(options.budget)
    seed = seed_of(options)
    full = options.budget_s is None
    command = f"jepsen/run matrix --budget {options.budget} --time {options.time:g} " \
              f"--rate {options.rate:g} --round-trip {options.round_trip:g} --seed {seed}"
    command += f" --part {options.part}" if options.part != "1/1" else ""
    cells = matrices.matrix_cells(full, seed, options.part)
    course = matrices.Course(options, command, say, full)
    return close_many(course.run(cells), full, course.skipped)


def soak(options):
    check_binaries(options.build, upgrades=True)
    options.budget_s = budget_seconds(options.budget)
    seed = seed_of(options)
    command = f"jepsen/run soak --budget {options.budget} --round-trip {options.round_trip:g} " \
              f"--seed {seed}"
    say(command)
    course = matrices.Course(options, command, say)
    return close_many(course.run(matrices.soak_cells(seed)))


def walk(options):
    check_binaries(options.build)
    first = seed_of(options)
    seeds = walks.fixed_seeds() if options.fixed else list(range(first, first + options.walks))
    return close(walks.run(options.seeds or seeds, options.jobs, options.build, options.stop_at,
                           say))


def mutants(options):
    chosen = [m for m in mutant_files.load(options.names, options.preset)
              if m.fast or not options.fast]
    if options.null or any(m.instrument == "jepsen" and not m.preset for m in chosen):
        check_binaries(options.build)
    unbuilt = set() if options.no_build else mutant_files.build(chosen, say)
    built = [mutant for mutant in chosen if mutant.preset not in unbuilt]
    for mutant in built:
        if not mutant.target:
            check_binaries(mutant.build(options.build))
    killed = mutant_files.hunt_all(built, options.build, options.jobs, say)
    killed += [False] * (len(chosen) - len(built))
    green = [_null_run(options, chosen, number) for number in range(options.null)]
    return close(killed + green)


def _null_run(options, chosen, number):
    """The unmutated build under the runs of the mutants, in turn."""
    live = [m.run for m in chosen if m.run] or [{"workload": "transfer", "faults": ["kill"]}]
    run = live[number % len(live)]
    seed = seed_of(options) + number
    directory, results = runner.run(runner.Options(
        run["workload"], runner.known_faults(run.get("faults", [])), run.get("nodes", 3),
        run.get("time_s", 30), run.get("rate", 400), seed, options.build, name="null"))
    say(f"null {number + 1}: seed {seed}: {results['valid']}: {os.path.relpath(directory)}")
    if results["valid"] is not True:
        show(directory, results)
    return results["valid"] is True


def check(options):
    """Runs by their directory, or all of a matrix by its JSON file."""
    passed, status = [], 0
    for path in options.directories:
        if not os.path.isdir(path):
            status = max(status, close_many(*matrices.check_again(path, say)))
            continue
        begin = time.monotonic()
        results = reports.write_run(os.path.realpath(path))
        show(path, results)
        say(f"checked in {time.monotonic() - begin:.1f} s")
        passed.append(results["valid"] is True)
    return max(status, close(passed)) if passed else status


def show(directory, results):
    for line in reports.findings(results)[1:]:
        say(line)
    say(f"{reports.word(results['valid'])}: {os.path.relpath(directory)}/report.txt")


def close(passed, skipped=0):
    """The closing line, and the exit status. Unknown is not passed."""
    good = sum(passed)
    say(f"jepsen: {good} passed, {len(passed) - good} failed, {skipped} skipped")
    return 0 if passed and good == len(passed) else 1


def close_many(sums, full=False, skipped=0):
    """What all runs have to reach together counts like one more of them."""
    passed = [row["valid"] is True for row in sums.rows]
    return close(passed + ([not sums.shortfalls(full)] if passed else []), skipped)
