"""The backups of a run: each is kept as it was, and restored when the run is over.

checkers/tasks.py compares what the restored nodes say with what the cluster said.
"""

import asyncio
import os
import re
import shutil
import time

from .client import ERRORS, Link, Lost

ADDRESS = "127.0.0.1:7200"  # in the harness's own namespace
CONFIG = f"""cluster = "restored"
data = "restored"
workers = 1
map_mb = 1024
node 1 {{ peer = "127.0.0.1:7100"  client = "{ADDRESS}" }}
tls {{ ca = "pki/ca.pem"  cert = "pki/node1.pem"  key = "pki/node1.key" }}
"""
START_S = 30
EVENTS = 200  # the newest ones are compared; the digest stands for all


def _position(output):
    found = re.search(r"seq (\d+),.* digest ([0-9a-f]+)", output)
    return {"seq": int(found[1]), "digest": found[2]}


class Backups:
    def __init__(self, cluster):
        self.cluster = cluster
        self.folder = os.path.join(cluster.scratch, "backup")
        self.config = os.path.join(cluster.scratch, "restored.conf")
        self.seqs = []  # at which each ends

    async def take(self, node):
        """Adds what is new; returns the last seq. Raises ProgramFailed."""
        # That of a node which was killed or cut off says "try again", and must be right, too.
        end = _position(await self.cluster.insist(node, "backup", "--to", self.folder,
                                                  enough=" ends at seq "))
        number = len(self.seqs)
        shutil.copytree(self.folder, f"{self.folder}.{number}")
        self.seqs.append(end["seq"])
        self.cluster.history.cluster("backup", {"number": number, "node": node.name, **end})
        return end["seq"]

    async def restore_all(self):
        """Each as a cluster of one: up to the last moment of which a running node told its digest,
        and whole. Raises ProgramFailed."""
        with open(self.config, "w", encoding="utf-8") as file:
            file.write(CONFIG)
        for number, seq in enumerate(self.seqs):
            until = max(seen for seen in self.cluster.seqs_seen if seen <= seq)
            earlier = await self._restore(number, "--until-seq", str(until))
            end = await self._restore(number)
            self.cluster.history.cluster("restored", {
                "number": number, "until": until, "earlier": earlier, **end,
                **await self._serve(end["seq"])})

    def _command(self, verb):
        return self.cluster.nodes[0].program, verb, "--config", self.config, "--node", "1"

    async def _restore(self, number, *until):
        shutil.rmtree(os.path.join(self.cluster.scratch, "restored"), ignore_errors=True)
        return _position(await asyncio.to_thread(
            self.cluster.execute, *self._command("restore"), "--from", f"{self.folder}.{number}",
            *until))

    async def _serve(self, seq):
        """What the restored node says; nothing where it does not answer."""
        with open(os.path.join(self.cluster.store, "restored.log"), "ab") as log:
            process = await asyncio.create_subprocess_exec(*self._command("start"), stderr=log)
        deadline = time.monotonic() + START_S
        try:
            while process.returncode is None and time.monotonic() < deadline:
                try:
                    return await _read(seq)
                except (Lost, *ERRORS):
                    await asyncio.sleep(0.1)
            return {}
        finally:
            if process.returncode is None:
                process.kill()
            await process.wait()


async def _read(seq):
    """At that seq, since the node goes on by itself: it ends holds."""
    said = {}
    async with await Link.open(f"ws://{ADDRESS}/v1") as link:
        for name, method, params in (
                ("accounts", "account.list", {"at": seq, "limit": 1000}),
                ("events", "event.list", {"to": seq, "order": "newest", "limit": EVENTS})):
            reply = await link.call(method, params, START_S)
            if "error" in reply:
                raise Lost("closed")
            said[name] = reply["result"][name]
    return said
