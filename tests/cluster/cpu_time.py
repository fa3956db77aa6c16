"""The CPU time of a test process and of the programs that it starts.

It omits programs that no parent waits for: the nodes of scripts/cluster, and parts of Chromium.
"""
import contextlib
import os
import pathlib


def process_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")  # utime to cstime


def cpu_seconds(clusters) -> float:
    """The total so far, including the nodes of these clusters that still run."""
    running = 0.0
    for cluster in clusters:
        for node in cluster.nodes.values():
            with contextlib.suppress(OSError):
                running += process_seconds(node.process.pid) if node.alive() else 0
    return running + sum(os.times()[:4])
