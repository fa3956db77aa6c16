"""Gives a node a clock that the test can set."""
import os
import struct

from preload import preloaded

DAY_S = 86400


def clocks(run, cluster):
    """Builds the clock that can be set; returns (environment of a node, function that sets it)."""
    shim = preloaded(run, cluster, "jepsen/tools/clockshim.c")

    def page(number):
        return os.path.join(cluster.dir, f"clock{number}")

    def shift(number, seconds):
        with open(page(number), "r+b") as file:
            file.write(struct.pack("<q", seconds * 10**9))

    for number in cluster.nodes:
        with open(page(number), "wb") as file:
            file.write(bytes(4096))
    return lambda number: {"LD_PRELOAD": shim, "JEPSEN_CLOCK": page(number)}, shift
