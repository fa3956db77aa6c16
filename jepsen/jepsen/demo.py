"""A first run of the suite: kills and partitions for a minute, and a verdict in plain words."""

import os
from collections.abc import Callable
from typing import Any

from . import report, runner

FAULTS = ("kill", "partition")
NODES, TIME_S, RATE = 3, 52, 150  # five faults, at a rate that two slow cores can take


def verdict(results: dict[str, Any]) -> str:
    row = results.get("summary", {})
    if results["valid"] is True:
        return (f"PASSED: no payment was lost or applied twice, through {row['effective_windows']} "
                f"faults and {row['acknowledged']} acknowledged requests. All nodes agree.")
    if results["valid"] is not False:
        return "NO VERDICT: the run did not finish or proved too little. The lines above say why."
    if row["only_slow"]:
        return ("TOO SLOW: no response was wrong, but a recovery missed its time limit. "
                "Try again on an idle machine.")
    return f"FAILED: {row['first_error']}"


def run(build: str, seed: int, say: Callable[[str], None]) -> int:
    options = runner.Options("transfer", FAULTS, NODES, TIME_S, RATE, seed, build, verbose=True)
    say(f"Starting {NODES} nodes (n1 to n{NODES}) in private network namespaces. Clients pay "
        f"through all of them for {TIME_S} s.\nIn each window below, nodes are killed or cut off "
        f"for {options.window_s:g} s. Then all faults heal, every payment is read\nback, and every "
        "response is checked against an independent model of the ledger.\n")
    directory, results = runner.run(options)
    for line in report.findings(results)[1:]:
        say(line)
    say(f"\nReport: {os.path.relpath(directory)}/report.txt\nRepeat: sudo {options.command()}")
    say(verdict(results))
    return 0 if results["valid"] is True else 1
