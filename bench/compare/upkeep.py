"""Measures a backup beside the leader, and a restore."""

import contextlib
import os
import re
import shutil

from . import figures, payledger, rounds
from .catch_up import daemon, repeating
from .context import SINGLE
from .speed import Outcome, ms, rates
from .state import settle_disk
from .workspace import Wrong

NAME = "payledger-upkeep"
BACKUP_TIMES = 1.5
RESTORED_PER_S = 100_000


@contextlib.contextmanager
def holding(context, payments):
    """The cluster of these targets, with so many payments or more."""
    if NAME not in context.systems:
        context.systems[NAME] = payledger.Payledger(context.space, context.build, label=NAME)
        context.systems[NAME].start()
    system = context.systems[NAME]
    with rounds.turn(system):
        system.fill(payments, SINGLE.accounts, context.settings.fill_s)
        settle_disk(system)
        yield system


def back_up(system, number):
    """The whole ledger, into an empty folder; returns that, the seconds, and what was printed."""
    folder = os.path.join(system.cluster.dir, "backup")
    shutil.rmtree(folder, ignore_errors=True)
    return folder, *daemon(system, "backup", number, "--to", folder)


def backup(context):
    with holding(context, context.settings.payments) as system:
        speed = context.peak(system) / 3
        leader = system.ready()

        def alone():
            return context.open_loop(system, speed, context.seconds)

        def beside():
            with repeating(lambda: back_up(system, leader)):
                return alone()
        found = context.alternate({"without": alone, "with": beside})
    times = found["with"]["latency_us"]["p99"] / found["without"]["latency_us"]["p99"]
    text = (f"payments at {speed:,.0f}/s, pairs: {context.rounds}; p99 {ms(found['with'], 'p99')}, "
            f"{figures.ratio_text(times)} x that without ({ms(found['without'], 'p99')})")
    return Outcome(text, times <= BACKUP_TIMES, rates(found))


def restore(context):
    with holding(context, context.settings.payments) as system:
        stored = system.stored()
        folder, backup_s, backed = back_up(system, system.ready())
    size = sum(entry.stat().st_size for entry in os.scandir(folder))
    with contextlib.closing(context.own()) as other:
        other.cluster.write_config()
        restore_s, restored = daemon(other, "restore", 1, "--from", folder)
    shutil.rmtree(folder)
    if re.search(r"digest \w+", backed).group() not in restored:
        raise Wrong(f"backed up: {backed} restored: {restored}")
    text = (f"{stored:,} payments in {restore_s:.1f} s, {stored / restore_s:,.0f}/s; the backup "
            f"took {backup_s:.1f} s and {size / stored:.0f} bytes a payment")
    return Outcome(text, stored / restore_s >= RESTORED_PER_S,
                   {"stored": stored, "restore_s": restore_s, "backup_s": backup_s, "bytes": size})
