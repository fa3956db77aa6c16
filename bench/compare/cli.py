"""The command line of bench/run."""

import argparse
import contextlib
import dataclasses
import functools
import json
import os
import re
import shlex
import sys

from . import arguments, keeper, loads, pairs, payledger, plan, postgres, publish, rounds, scale
from . import machine, scenarios, single, tigerbeetle, upgrade, workspace
from .context import Context

STORE = os.path.join(payledger.ROOT, "bench", "store")
KINDS = (*publish.KINDS, "operations")
PAIRS, PAIR_SECONDS, SCALE_SECONDS, SCALE_ORDERS = 3, 2, 5, 10_000_000
SINGLE_PAYMENTS = 100_000_000
MEASURING = {"build", "dir", "store"}
NAMED = MEASURING | {"list", "rounds", "seconds"}
# The options that have an effect on each command.
OPTIONS = {
    "loads": NAMED | {"unconfirmed", "against"}, "network": NAMED | {"unconfirmed", "against"},
    "postgres": NAMED, "tigerbeetle": NAMED | {"program"},
    "operations": NAMED | {"size"}, "upgrade": MEASURING | {"payments", "against"},
    "scale": MEASURING | {"payments", "single", "rounds", "seconds"},
    "report": {"store"}, "publish": {"store"},
}
OPTION_OF_OPERATION = {"connections": "idle", "half_rate": "trace", "backup": "payments",
                       "restore": "payments"}


def parser():
    made = argparse.ArgumentParser(
        prog="bench/run", description="Measures the figures of docs/performance.md.")
    made.add_argument("what",
                      choices=(*loads.KINDS, "scale", "upgrade", "operations", "report", "publish"),
                      help="loads [NAME ...]: named loads, in pairs with --against; postgres "
                      "[NAME ...]: loads in pairs with PostgreSQL; tigerbeetle [NAME ...]: in "
                      "pairs with the TigerBeetle of --program; network [NAME ...]: delayed links, "
                      "slow flushes, light load and leader deaths; scale: a ledger of --payments "
                      "orders; upgrade: the same ledger from the release of --against to this "
                      "build; operations [NAME ...]: backups, overload and the like; "
                      "report: print the stored results; publish: write those of named "
                      "loads into docs/performance.md")
    made.add_argument("names", nargs="*", help="of loads or operations; all of them without a name")
    made.add_argument("--list", action="store_true", help="only print these names")
    made.add_argument("--rounds", "--pairs", type=arguments.positive)
    made.add_argument("--seconds", type=arguments.positive, help="measured time of a round")
    made.add_argument("--payments", type=arguments.positive, help="stored in a large ledger")
    made.add_argument("--single", action="store_true",
                      help="scale: one node, and 100,000,000 plain payments with random ids")
    arguments.add_build(made)
    made.add_argument("--against", type=os.path.abspath,
                      help="another build, for loads, network or upgrade")
    made.add_argument("--program", type=os.path.abspath, help="TigerBeetle's, for tigerbeetle")
    made.add_argument("--unconfirmed", action="store_true",
                      help="turn confirm_results off for --against")
    made.add_argument("--dir", default="/tmp", help="on the disk that is to be measured")
    made.add_argument("--store", default=STORE, help="where results are kept as JSON")
    group = made.add_argument_group("options of operations")
    group.add_argument("--size", choices=tuple(plan.SIZES), default="full",
                       help="medium: shorter rounds; quick: one round, and less of everything")
    group.add_argument("--idle", type=arguments.positive, help="idle clients of `connections`")
    group.add_argument("--trace", type=arguments.positive, help="seconds of `half_rate`")
    return made


def store_path(options, kind):
    return os.path.join(options.store, kind + ".json")


def save(options, content):
    if "ticks" in content["machine"]:
        content["stolen_share"] = machine.stolen_share(content["machine"]["ticks"])
    os.makedirs(options.store, exist_ok=True)
    path = store_path(options, content["kind"])
    with open(path + ".new", "w", encoding="utf-8") as file:
        json.dump(content, file, indent=1)
        file.write("\n")
    os.replace(path + ".new", path)


def load(options, kind):
    """What was stored; None where nothing was."""
    with contextlib.suppress(FileNotFoundError):
        with open(store_path(options, kind), encoding="utf-8") as file:
            return json.load(file)
    return None


def operations(options, command):
    given = {"rounds": options.rounds, "seconds": options.seconds, "idle": options.idle,
             "payments": options.payments, "trace_s": options.trace}
    settings = dataclasses.replace(plan.SIZES[options.size],
                                   **{name: value for name, value in given.items() if value})
    chosen = scenarios.chosen(options.names)
    with contextlib.closing(workspace.Workspace(options.dir)) as space, \
            contextlib.closing(Context(space, options.build, settings)) as context:
        done = scenarios.run(context, chosen, command, load(options, "operations"),
                             lambda content: save(options, content))
    print(scenarios.text(done))
    return 0


def paired(options, command):
    """The commands that run named loads."""
    wanted = loads.chosen(loads.KINDS[options.what], options.names)
    if options.what == "tigerbeetle" and not options.program:
        raise workspace.Failed("tigerbeetle needs --program, the path of TigerBeetle's program")
    if any(load.round_trip_ms or load.flush_ms for load in wanted):
        payledger.helpers(options.build)  # fails now rather than after the first loads
    with contextlib.closing(workspace.Workspace(options.dir)) as space:
        makers = {pairs.OURS: functools.partial(payledger.Payledger, space, options.build)}
        if options.what == "postgres":
            makers[pairs.OTHER] = lambda: postgres.Postgres(space)
        elif options.what == "tigerbeetle":
            makers[pairs.OTHER] = lambda: tigerbeetle.Tigerbeetle(space, options.program)
            makers[pairs.NO_HISTORY] = lambda: tigerbeetle.Tigerbeetle(space, options.program,
                                                                       history=False)
        elif options.against:
            top = "confirm_results = false" if options.unconfirmed else ""
            makers[pairs.OTHER] = lambda: payledger.Payledger(space, options.against, label="other",
                                                              client=options.build, top=top)
        done = rounds.new_report(options.what, space, options.build, command)
        done.update(seconds=options.seconds or PAIR_SECONDS, pairs=options.rounds or PAIRS)
        if options.what == "tigerbeetle":
            done["rival"] = machine.version([options.program, "version"])
        pairs.run(space, makers, wanted, done, lambda content: save(options, content))
    print(publish.KINDS[options.what](done))
    if options.what not in pairs.RIVALS:
        print(pairs.ratios_text(done))
    return 0


def scaled(options, command):
    with contextlib.closing(workspace.Workspace(options.dir)) as space, \
            contextlib.closing(payledger.Payledger(space, options.build, label="small")) as small, \
            contextlib.closing(payledger.Payledger(space, options.build)) as large:
        done = rounds.new_report("scale", space, options.build, command)
        done.update(scale.run(small, large, options.payments or SCALE_ORDERS,
                              options.seconds or SCALE_SECONDS, options.rounds or PAIRS))
    save(options, done)
    print(scale.text(done))
    return 0


def scaled_single(options, command):
    with contextlib.closing(workspace.Workspace(options.dir)) as space, \
            contextlib.closing(payledger.Payledger(space, options.build, nodes=1)) as system:
        done = rounds.new_report("single", space, options.build, command)
        done.update(single.run(system, options.payments or SINGLE_PAYMENTS))
    save(options, done)
    print(single.text(done))
    return 0


def upgraded(options, command):
    if not options.against:
        raise workspace.Failed("upgrade needs --against, the build of an earlier release")
    with contextlib.closing(workspace.Workspace(options.dir)) as space, contextlib.closing(
            payledger.Payledger(space, options.against, client=options.build)) as system:
        done = rounds.new_report("upgrade", space, options.build, command)
        done["rival"] = machine.version([os.path.join(options.against, "payledgerd"), "--version"])
        done.update(upgrade.run(system, options.build, options.payments or SCALE_ORDERS))
    save(options, done)
    print(upgrade.text(done))
    return 0


def run(options, command):
    try:
        if options.what == "operations":
            return operations(options, command)
        if options.what in loads.KINDS:
            return paired(options, command)
        if options.what == "scale":
            return (scaled_single if options.single else scaled)(options, command)
        if options.what == "upgrade":
            return upgraded(options, command)
        found = {kind: load(options, kind) for kind in KINDS}
        if not any(found.values()):
            raise workspace.Failed(f"nothing is stored in {options.store} yet")
        if options.what == "publish":
            return publish.publish(found)
        for text in publish.texts(found).values():
            print(text)
        if found["operations"]:
            print(scenarios.text(found["operations"]))
        return 0
    except workspace.Wrong as error:
        print(f"bench/run: THE BOOK IS WRONG: {error}", file=sys.stderr)
        return 1
    except workspace.STEP_FAILURES as error:
        print(f"bench/run: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("bench/run: stopped; nothing is left behind", file=sys.stderr)
        return 130


def named(options):
    """The loads or operations that the command would run."""
    if options.what == "operations":
        return scenarios.chosen(options.names)
    if options.what in loads.KINDS:
        return loads.chosen(loads.KINDS[options.what], options.names)
    return []


def unused(options, chosen):
    used = OPTIONS[options.what] | {"what", "names"}
    if options.what == "operations":
        used |= {OPTION_OF_OPERATION.get(one.name) for one in chosen}
    elif options.single or (chosen and all(load.once_s for load in chosen)):
        used -= {"rounds", "seconds"}
    return set(vars(options)) - used


def main(words):
    made = parser()
    options = made.parse_args(words)
    try:
        chosen = named(options)
    except workspace.Failed as error:
        made.exit(1, f"bench/run: {error}\n")
    if options.names and not chosen:
        made.error(f"{options.what} takes no names, but got {options.names[0]}")
    what = "scale --single" if options.what == "scale" and options.single else options.what
    arguments.refuse(made, unused(options, chosen), " ".join([what, *options.names]), words)
    if options.list:
        for one in chosen:
            print(f"{one.name:14} {one.what}" + (f": {one.target}" if what == "operations" else ""))
        return 0
    if "build" in OPTIONS[options.what]:
        for build in filter(None, (options.build, options.against)):
            arguments.require_build(made, build)
    command = shlex.join(["bench/run", *words])
    # The command is published, and a local path means nothing there.
    command = re.sub(r"--against[ =]('[^']*'|\S+)", "--against OTHER", command)
    command = re.sub(r"--program[ =]('[^']*'|\S+)", "--program PATH", command)
    return keeper.kept(lambda: run(options, command), options.dir)
