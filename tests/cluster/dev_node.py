"""A development node whose clock can be moved, and whose last payments can be lost."""
import asyncio
import contextlib
import datetime
import json
import os
import pathlib
import re
import subprocess
import tempfile

from backups import Backup, prepared
from client import Client, new_id, payment
from exit_statuses import DATA_STATUS
from releases import release_build

CREATE = "payment.create"
INVALID_PARAMS = -32602
JANUARY = "2101-01-01T00:00:00Z"


class Node:
    """A development node, whose clock can be moved."""

    def __init__(self, run, folder):
        self.run, self.folder, self.process = run, pathlib.Path(folder), None

    async def start(self, name, *options, release=None):
        await self.stop()
        program = (pathlib.Path(release_build(release), "payledgerd") if release
                   else self.run.binary("payledgerd"))
        self.process = await asyncio.create_subprocess_exec(
            program, "dev", "--exit-with-stdin", "--data", self.folder / name,
            *options, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.address = json.loads(await self.process.stdout.readline())["url"][len("http://"):]
        self.client = await self.connect()
        self.call = self.client.call

    async def stop(self):
        if self.process is not None:
            self.process.stdin.close()
            await self.process.wait()
        self.process = None

    async def connect(self, login=""):
        self.run.clients.append(await Client.open(f"ws://{login}{self.address}/v1"))
        return self.run.clients[-1]

    def tool(self, *words, status=0, lines=()):
        done = subprocess.run([self.run.binary("payledger"), "--node", self.address, *words],
                              input="".join(f"{line}\n" for line in lines), capture_output=True,
                              text=True, env={**os.environ, "HOME": str(self.folder)})
        assert status in (None, done.returncode), done
        return done

    async def clock(self, time):
        await self.call("cluster.clock", {"advance_to": time})

    async def pay(self, *payments):
        return [await self.call(CREATE, one) for one in payments]

    async def get(self, one):
        return await self.call("payment.get", {"id": one["id"]})

    async def mark(self):
        """What follows is lost."""
        self.seq = (await self.call("ledger.info"))["seq"]

    async def lose(self, now):
        """Goes back to the mark. Only a node with a configuration file can be backed up."""
        await self.stop()
        whole, cut = prepared(self.run, nodes=1), prepared(self.run, nodes=1)
        whole.daemon("restore", "--config", whole.config, "--node", "1", "--from",
                     str(self.ledger().parent.parent), "--accept-loss", check=True)
        Backup(whole).add(1)
        Backup(whole).restore(cut, "--until-seq", str(self.seq))
        Backup(cut).add(1)
        await self.start("new", "--from", Backup(cut).dir)
        await self.clock(now)

    def ledger(self):
        return next((self.folder / "old").glob("**/ledger/data.mdb"))

    def check(self):
        """Restores each ledger of the stopped node, scrubs it, and compares it with a rebuild."""
        for ledger in self.folder.glob("**/ledger/data.mdb"):
            copy = prepared(self.run, nodes=1)
            node = ("--config", copy.config, "--node", "1")
            copy.daemon("restore", *node, "--from", str(ledger.parent.parent), "--accept-loss",
                        check=True)
            copy.daemon("check", *node, "--full", check=True)

    def missing(self, *options):
        return subprocess.run(
            [self.run.binary("payledgerd"), "missing", "--from", self.ledger().parent, "--node",
             self.address, *options], capture_output=True, text=True)

    async def send(self, requests, approver=None):
        for request in map(json.loads, requests.splitlines()):
            reply = await self.client.reply(request["method"], request["params"])
            assert reply.get("error", {}).get("code") != INVALID_PARAMS, (request, reply)
            if reply.get("result", {}).get("status") == "pending":
                await approver.call("payment.approve", {"id": reply["result"]["id"]})

    async def recover(self):
        found = self.missing()
        assert found.returncode == 0, found
        await self.send(found.stdout)
        assert self.differences() == {}, (found, self.differences())

    def differences(self):
        done = self.missing("--compare")
        assert done.returncode == (DATA_STATUS if done.stdout else 0), done
        return dict(re.findall(r"payment (\S+): (.*)", done.stdout))


@contextlib.asynccontextmanager
async def temporary(run):
    with tempfile.TemporaryDirectory() as folder:
        node = Node(run, folder)
        try:
            yield node
        finally:
            await node.stop()


@contextlib.asynccontextmanager
async def december(run):
    """At noon on 31 December, ann has 1000."""
    async with temporary(run) as node:
        await node.start("old")
        await node.clock("2100-12-31T12:00:00Z")
        await node.call("currency.create", {"code": "EUR", "scale": 2})
        for name, more in (("bank", {"overdraft": "unlimited"}), ("ann", {}), ("shop", {})):
            await node.call("account.open", {"id": name, "currency": "EUR", **more})
        await node.pay(payment("bank", "ann", 1000))
        await node.mark()
        yield node


def time_of(text):
    return datetime.datetime.fromisoformat(text[:19])


def follow(kind, original, **more):
    return {"id": new_id(), kind: original["id"], **more}
