"""Three TigerBeetle replicas with their default settings, driven by `tigerbeetle benchmark`."""

import os
import re
import signal
import subprocess

from . import payledger, workspace
from .drivers import Result
from .workload import Workload

REPLICAS = 3
FIRST_REQUESTS = 100  # of each client, in the run that finds the rate of a load
FIRST_TRANSFERS_MAX = 200_000


def read_report(text: str) -> Result:
    """The result of a round. The generator exits with an error if a transfer is rejected."""
    rate = re.search(r"^load accepted = (\d+) tx/s", text, re.MULTILINE)
    latency = dict(re.findall(r"^batch latency (p50|p99) += (\d+) ms", text, re.MULTILINE))
    if rate is None or len(latency) != 2:
        raise workspace.Failed(f"cannot read the output of tigerbeetle benchmark: {text[-300:]}")
    return {"payments_per_s": int(rate[1]), "right": True,
            "latency_us": {name: 1000 * int(ms) for name, ms in latency.items()}}


class Tigerbeetle:
    def __init__(self, space: workspace.Workspace, program: str, history: bool = True) -> None:
        """history: its accounts keep their past balances, as payledger's always do."""
        self.name = "tigerbeetle" if history else "tigerbeetle-no-history"
        self.options = [] if history else ["--no-history"]
        if not os.access(program, os.X_OK):
            raise workspace.Failed(f"--program {program}: no such program")
        self.space = space
        self.program = program
        ports = payledger.free_ports(REPLICAS)
        self.addresses = "--addresses=" + ",".join(f"127.0.0.1:{port}" for port in ports)
        self.replicas: list[subprocess.Popen[bytes]] = []
        self.rates: dict[Workload, int] = {}

    def start(self) -> None:
        for number in range(REPLICAS):
            path = os.path.join(self.space.folder(self.name), f"{number}.tigerbeetle")
            if os.path.exists(path):
                os.remove(path)
            self.space.call(self.program, "format", "--cluster=0", f"--replica={number}",
                            f"--replica-count={REPLICAS}", path)
            self.replicas.append(self.space.spawn(f"{self.name}{number}", self.program, "start",
                                                  self.addresses, path))
        self.transfer(Workload(clients=1, accounts=2), 1)

    def pause(self) -> None:
        workspace.pause([replica.pid for replica in self.replicas])

    def resume(self) -> None:
        workspace.resume([replica.pid for replica in self.replicas])

    def close(self) -> None:
        while self.replicas:
            self.space.stop(self.replicas.pop(), signal.SIGKILL)

    def open(self, accounts: int) -> None:
        """The generator opens new accounts in every run, before it starts its clock."""

    def transfer(self, load: Workload, count: int) -> Result:
        return read_report(self.space.call(
            self.program, "benchmark", self.addresses, f"--clients={load.clients}",
            f"--account-count={load.accounts}", f"--transfer-batch-count={load.payments}",
            f"--transfer-count={count}", "--query-count=0", "--id-order=tbid", *self.options,
            timeout_s=300))

    def run(self, load: Workload) -> Result:
        """The generator takes a count and no duration, so the last rate sets the count."""
        if load not in self.rates:
            first = min(FIRST_REQUESTS * load.clients * load.payments, FIRST_TRANSFERS_MAX)
            self.rates[load] = self.transfer(load, first)["payments_per_s"]
        result = self.transfer(load, self.rates[load] * (load.seconds + load.warmup))
        self.rates[load] = result["payments_per_s"]
        return result
