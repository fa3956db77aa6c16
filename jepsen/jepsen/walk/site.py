"""The operator's own copies of the configuration and the certificates."""

import shutil
import subprocess
from pathlib import Path

from .. import net
from .machine import Machine
from .plan import Plan


class Site:
    def __init__(self, plan: Plan, pki: Path, payledger: Path, nodes: list[Machine]) -> None:
        self.plan, self.pki, self.payledger = plan, pki, payledger
        self.listed = list(nodes)  # the nodes that have a section
        self.certified = set(nodes)
        self._pki("init", "--nodes", len(nodes))
        for node in nodes:
            self.install(node)

    def _pki(self, verb: str, *more: object) -> None:
        subprocess.run([self.payledger, "pki", verb, "--dir", self.pki, *map(str, more)],
                       check=True, stdout=subprocess.DEVNULL)

    def certify(self, nodes: list[Machine]) -> None:
        if numbers := [str(node.number) for node in nodes if node not in self.certified]:
            self._pki("add", "--nodes", ",".join(numbers))
        self.certified.update(nodes)

    def revoke(self, nodes: list[Machine]) -> None:
        for node in nodes:
            self._pki("revoke", "--node", node.number)
            self.certified.remove(node)

    def install(self, node: Machine) -> None:
        """Copies the files to a machine. A starting node never sees half of one."""
        plan, directory = self.plan, node.config.parent
        new = directory / "new"
        for name in ("ca.pem", "revoked", f"node{node.number}.pem", f"node{node.number}.key"):
            if (self.pki / name).exists():
                Path(shutil.copy2(self.pki / name, new)).rename(directory / name)
        new.write_text("\n".join([
            'cluster = "walk"', f'data = "{node.data}"', "workers = 1", "map_mb = 64",
            "insecure_open = true", "request_timeout_ms = 1500", "disk_reserve_mb = 16",
            "log_requests = 0",
            # The last release has other defaults for this key and for peer_wait_seconds.
            "confirm_results = true" if plan.old else "",
            *(f'node {one.number} {{ peer = "{net.address(one.host)}:{one.peer_port}"  '
              f'client = "{net.address(one.host)}:{one.client_port}" }}'
              for one in sorted({node, *self.listed}, key=lambda one: one.number)),
            'tls { ca = "ca.pem"  cert = "node{id}.pem"  key = "node{id}.key" }',
            "raft {", "heartbeat_ms = 60", "election_timeout_ms = 500",
            f"snapshot_seconds = {plan.snapshot_s}", f"snapshot_trailing = {plan.trailing}",
            "peer_wait_seconds = 0" if plan.old else "", "}\n"]))
        new.rename(node.config)
