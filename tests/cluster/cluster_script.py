"""Runs scripts/cluster in a temporary directory."""
import asyncio
import os
import re
import subprocess

from cluster import free_ports, patient
from harness import TREE


class Script:
    """scripts/cluster on a directory of its own, with ports that are free just now."""

    def __init__(self, run, path):
        self.run = run
        self.dir = path
        self.ports = {"--client-port": free_ports(5)[0], "--peer-port": free_ports(5)[0]}

    async def __call__(self, verb, *arguments, ports=None, status=0):
        words = [str(word) for option in (ports or {}).items() for word in option]
        done = await asyncio.to_thread(
            subprocess.run, [os.path.join(TREE, "scripts", "cluster"), verb, "--dir", self.dir,
                             "--build", self.run.build, *words, *arguments],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=patient(60),
            check=False)
        assert done.returncode == status, (verb, arguments, done)
        return done

    def payments(self, number=1):
        """The number of payments that node 1 knows of."""
        done = subprocess.run([self.run.binary("payledger"), "call", "ledger.info", "--node",
                               f"127.0.0.1:{self.ports['--client-port'] + number - 1}"],
                              capture_output=True, text=True, check=True)
        return int(re.search(r'"payments":(\d+)', done.stdout).group(1))

    def process(self, name):
        with open(os.path.join(self.dir, name), encoding="ascii") as file:
            return int(file.read())
