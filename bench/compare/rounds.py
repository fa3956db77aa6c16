"""Runs one round of a load on one system, while the other systems are paused."""

import contextlib
import os
import shutil
import sys
import time

from . import machine, workspace

SETTLE_S = 0.5


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


@contextlib.contextmanager
def turn(system):
    """Only this one runs inside."""
    system.resume()
    try:
        yield system
    finally:
        system.pause()


def measure(space, system, load, settle_s=SETTLE_S, run=None) -> dict:
    """One round; the disk and whoever else is busy are looked at just before."""
    os.sync()
    busy = machine.busy_share(settle_s)
    flush_us = machine.flush_latency(space.dir)
    with turn(system):
        system.open(load.accounts)
        result = (run or system.run)(load)
    for bulky in ("series", "settings", "started_at"):
        result.pop(bulky, None)
    if not result["right"]:
        raise workspace.Wrong(f"{system.name}: after {load}")
    return {"system": system.name, "load": load.key(), "seconds": load.seconds,
            "flush_us": flush_us, "busy_share": round(busy, 3), "result": result}


def programs(build):
    """What says its version."""
    postgres = shutil.which("postgres") or next(iter(sorted(
        os.path.join("/usr/lib/postgresql", version, "bin", "postgres")
        for version in (os.listdir("/usr/lib/postgresql")
                        if os.path.isdir("/usr/lib/postgresql") else ()))), "postgres")
    return {"payledger": [os.path.join(build, "payledger"), "--version"],
            "postgres": [postgres, "--version"]}


def new_report(kind, space, build, command):
    return {"kind": kind, "command": command, "started": time.strftime("%Y-%m-%dT%H:%M:%SZ",
                                                                       time.gmtime()),
            "machine": machine.describe(space.dir, programs(build)), "rounds": []}
