"""Chooses cases and targets, runs them, and reports."""
import argparse
import asyncio
import importlib
import os
import signal
import sys
import time
import traceback

from cluster import slow, stop_everything
from world import (CASES, HERE, SDK, Driver, Meeting, Trial, World, compiled_targets, node_targets,
                   python_targets, run)

CASE_SECONDS_MAX = 300


async def attempt(function, trial, meeting, seconds):
    """Returns the text of the failure, or None."""
    try:
        try:
            await trial.begin(function.real_timeouts)
            await asyncio.wait_for(function(trial), slow(seconds))
        finally:
            try:
                await trial.end()
            finally:
                meeting.leave()
    except Exception as error:
        frames = [frame for frame in traceback.extract_tb(error.__traceback__)
                  if frame.filename.startswith(str(HERE)) and frame.name != "attempt"]
        lines = traceback.format_list(frames) + traceback.format_exception_only(error)
        return "".join(lines)[:3000]
    return None


async def run_case(world, function, drivers, seconds=CASE_SECONDS_MAX):
    """Runs one case for all its targets at the same time. Returns each target's failure."""
    targets = [(target, driver) for target, driver in drivers if function.where(target)]
    meeting = Meeting(len(targets))
    failures = await asyncio.gather(*(
        attempt(function, Trial(world, target, driver, meeting), meeting, seconds)
        for target, driver in targets))
    return {target.name: failure for (target, _), failure in zip(targets, failures)}


async def run_cases(world, cases, targets, wanted):
    started = await asyncio.gather(*(Driver().start(world, one) for one in targets))
    drivers, verdicts = list(zip(targets, started)), []
    try:
        for function in cases:
            begin = time.monotonic()
            failures = await run_case(world, function,
                                      [one for one in drivers if wanted(function, one[0])])
            if failures:
                print(f"{function.__name__:<58} {'FAILED' if any(failures.values()) else 'ok':<6} "
                      f"{len(failures)} clients {time.monotonic() - begin:6.2f} s", flush=True)
            for name, failure in failures.items():
                if failure:
                    print(f"  {name}:\n{failure}", flush=True)
            verdicts += [not failure for failure in failures.values()]
    finally:
        for _, driver in drivers:
            await driver.stop()
    return verdicts


async def other_runtimes():
    """Installs the oldest supported Node.js and Python, Deno and Bun into build/runtimes."""
    place = SDK.parent / "build" / "runtimes"
    if not (place / "conda/bin/node").exists():
        await run("micromamba", "create", "-y", "-p", place / "conda", "-c", "conda-forge",
                  "nodejs=18", "python=3.9", "aiohttp", "deno", seconds=900)
    if not (place / "node_modules/@oven").exists():
        await run("npm", "install", "--ignore-scripts", "--prefix", place, "bun", seconds=900)
    programs = place / "conda/bin"
    bun = min(place.glob("node_modules/@oven/*/bin/bun"), key=lambda path: len(str(path)))
    return [*node_targets("node18", [programs / "node"]),
            *python_targets("python3.9", [programs / "python"]),
            *node_targets("deno", [programs / "deno", "run", "-A"])[:2],
            *node_targets("bun", [bun])[:2]]


def tier_of(function, target):
    if function.release:
        return "release"
    return "quick" if function.quick and not target.compiled else "ci"


async def execute(options):
    world = World(os.path.abspath(options.build), options.ci)
    cases = [one for one in CASES
             if (one.__name__ in options.names if options.names else options.ci or not one.full)]
    targets = await other_runtimes() if options.runtimes else node_targets() + python_targets()
    # A plain run needs neither Go nor a JDK.
    if options.ci or options.client or options.mutants or options.tier == "ci":
        targets += compiled_targets()
    targets = [one for one in targets if options.client in one.name]
    if options.prepare:
        await asyncio.gather(*(world.command(one.language) for one in targets if one.compiled))
        return []
    if options.mutants:
        return await importlib.import_module("mutants").check(world, cases, run_case,
                                                              options.client)
    return await run_cases(world, cases, targets,
                           lambda *pair: options.tier in (None, tier_of(*pair)))


def main(description):
    parser = argparse.ArgumentParser(prog="sdk/test", description=description)
    parser.add_argument("--build", default=str(SDK.parent / "build/release"), metavar="DIR",
                        help="the directory of payledgerd and payledger")
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--tier", choices=("quick", "ci"),
                      help="quick (the default), or only what CI adds to it")
    size.add_argument("--ci", action="store_true",
                      help="everything: both tiers at full sizes, Chromium, and installed packages")
    parser.add_argument("--prepare", action="store_true",
                        help="only install and compile what the same run would need")
    parser.add_argument("--mutants", action="store_true",
                        help="break each safety rule, and check that its case then fails")
    parser.add_argument("--runtimes", action="store_true",
                        help="use Node.js 18, Python 3.9, Deno and Bun (needs micromamba)")
    parser.add_argument("--client", default="", help="only the clients whose name contains this")
    parser.add_argument("names", nargs="*", help="only these cases")
    options = parser.parse_args()
    for topic in ("values", "retries", "coalescing", "programs", "packages", "compiled", "crashes",
                  "balancer", "slips", "omissions", "steering", "hosts", "work"):
        importlib.import_module(f"cases_{topic}")
    for name in set(options.names) - {one.__name__ for one in CASES}:
        parser.error(f"there is no case named {name}")
    if not (options.ci or options.names or options.client or options.mutants or options.runtimes):
        options.tier = options.tier or "quick"
    if not options.prepare and not os.access(os.path.join(options.build, "payledgerd"), os.X_OK):
        parser.error(f"there is no payledgerd in {options.build}: build it, or use --build")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        verdicts = asyncio.run(execute(options)) if os.spawnl(
            os.P_WAIT, SDK / "prepare", "prepare") == 0 else [False]
    finally:
        stop_everything()
    if options.prepare:
        return 0 if all(verdicts) else 1
    print(f"{verdicts.count(True)} passed, {verdicts.count(False)} failed")
    return 0 if verdicts and all(verdicts) else 1
