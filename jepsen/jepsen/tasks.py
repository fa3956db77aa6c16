"""What an operator does to a cluster under load, as docs/operations/members.md tells him to.

A task has a window like a fault, which lasts until it is done. Its plan says what strikes the
leader in its midst. Afterwards the cluster has the members of before.
"""

import asyncio
import contextlib
import time

from . import faults
from .client import ERRORS, Link, Lost
from .cluster import ProgramFailed

PLANS = {
    "join": ("kill", "partition", "calm"),
    "resize": ("partition", "kill", "calm"),
    "lead": ("partition", "kill", "calm"),
    "upgrade": ("kill", "partition", "calm"),
    "backup": ("kill", "partition", "calm"),
}
JOLT_S = {"kill": 0.5, "partition": 2.0}  # a partition outlasts an election
STEP_S = 30  # for each thing that a task waits for
AGAIN_S = 0.1


class Stuck(Exception):
    """What a task waits for does not come."""


class Refused(Exception):
    """The cluster says no, and that time will not mend it."""


class Task(faults.Fault):
    demotes = False

    def aim(self):
        self.targets = self.choose()
        return {**self.aimed(), "leader_targeted": False}

    def choose(self):
        return list(self.cluster.nodes)

    async def work(self):
        """Does it, and notes in `steps` what was seen."""
        raise NotImplementedError

    async def start(self):
        self.steps = []
        self.effective = True
        self.working = asyncio.ensure_future(self.work())
        return {}

    async def last(self, seconds):
        await asyncio.sleep(seconds)
        await asyncio.wait([self.working])

    async def stop(self):
        try:
            await self.working
        except (Stuck, Refused, ProgramFailed) as error:
            self.effective = False
            self.cluster.history.cluster("task-failed", {
                "task": self.name, "text": str(error), "slow": isinstance(error, Stuck)})
        return {"effective": self.effective, "proof": "; ".join(self.steps)}

    @contextlib.asynccontextmanager
    async def jolted(self, within_s, after_s=0.0):
        """Around a step: the plan's fault strikes at some moment of it."""
        jolt = asyncio.ensure_future(self._jolt(after_s + self.rng.random() * within_s))
        try:
            yield
        finally:
            await jolt

    async def _jolt(self, after_s):
        if self.plan == "calm":
            return
        await asyncio.sleep(after_s)
        await self.until("a leader", lambda: any(
            node.alive and node.name == self.cluster.leader()[0] for node in self.cluster.nodes))
        fault = faults.ALL[self.plan](self.cluster, self.rng, "leader")
        self.steps.append(f"{self.plan} of the leader {fault.aim()['targets'][0]}")
        begun = await fault.start()
        await asyncio.sleep(JOLT_S[self.plan])
        ended = await fault.stop()
        self.effective = self.effective and begun["effective"] and ended["effective"]

    async def until(self, what, reached):
        deadline = time.monotonic() + STEP_S
        while not (found := reached()):
            if time.monotonic() > deadline:
                raise Stuck(f"waited {STEP_S} s for {what}")
            await asyncio.sleep(AGAIN_S)
        return found

    async def ready(self):
        if not await self.cluster.wait_ready(STEP_S):
            raise Stuck(f"waited {STEP_S} s for all nodes to be ready")

    async def order(self, method, params):
        """Asks any node, again and again, until it is so; returns the last result."""
        deadline, reply = time.monotonic() + STEP_S, None
        while time.monotonic() < deadline:
            with contextlib.suppress(Lost, *ERRORS):
                url = self.cluster.url(self.rng.choice(self.cluster.nodes))
                async with await Link.open(url, 1) as link:
                    reply = await link.call(method, params, 1)
                if "error" in reply and not reply["error"]["data"]["retryable"]:
                    raise Refused(f"{method} {params}: {reply['error']['message']}")
                if "result" in reply and not reply["result"].get("changed"):
                    return reply["result"]
            await asyncio.sleep(AGAIN_S)
        raise Stuck(f"{method} {params} was not done after {STEP_S} s: {reply}")

    async def lead(self, node):
        await self.order("cluster.lead", {"node": node.number})
        self.steps.append(f"{node.name} leads")


class Join(Task):
    """A disk is lost, and its node comes back empty."""

    name = "join"
    SILENT_S = 5.0  # so long the leader waits before it begins to change the members

    def choose(self):
        return faults.choose(self.cluster, self.rng, "one")

    async def work(self):
        cluster, (node,) = self.cluster, self.targets
        cluster.kill(node, "kill")
        await cluster.gone(node)
        async with self.jolted(0.6, after_s=self.SILENT_S):
            await cluster.join(node)
            self.steps.append(f"{node.name} began with an empty disk")
        await self.until(f"the vote of {node.name}",
                         lambda: node.name in cluster.voters(node))
        await self.lead(node)


class Resize(Task):
    """Three nodes become five, and three again; five become three, and five again."""

    name = "resize"

    def choose(self):
        return list(self.cluster.spares) or faults.choose(self.cluster, self.rng, "minority")

    async def work(self):
        for step in (self._add, self._remove) if self.cluster.spares else (self._remove, self._add):
            await step()

    async def _add(self):
        for node in self.targets:
            await self.cluster.join(node)
        await self.until("the new nodes' start", lambda: all(map(self.cluster.own_row,
                                                                 self.targets)))
        await self._change("cluster.add", self.cluster.nodes)
        await self.lead(self.targets[0])
        await self.ready()

    async def _remove(self):
        await self._change("cluster.remove", set(self.cluster.nodes) - set(self.targets))
        await self.until("the end of the removed nodes",
                         lambda: all(node.ended_for_good is not None for node in self.targets))
        for node in self.targets:
            self.cluster.leave(node)

    async def _change(self, method, wanted):
        async with self.jolted(0.4):
            result = await self.order(method, {"nodes": [node.number for node in self.targets]})
            self.steps.append(f"members are {result['members']}")
        if set(result["members"]) != {node.number for node in wanted}:
            raise Refused(f"{method} is done, and the members are {result['members']}")
        # Each node answers by what it knows: one that missed this would call the opposite done.
        await self.until("all members to know each other", lambda: all(
            self.cluster.voters(node) == {one.name for one in wanted} for node in wanted))


class Lead(Task):
    """Each node leads in turn."""

    name = "lead"

    def choose(self):
        return faults.choose(self.cluster, self.rng, "all")[::-1]

    async def work(self):
        for node in self.targets[:-1]:
            await self.lead(node)
            await asyncio.sleep(0.5)
        async with self.jolted(0.05):
            await self.lead(self.targets[-1])


class Upgrade(Task):
    """Node by node to the next release, the first there and back; then the level is raised. Later
    windows of a run restart the nodes, and find the level raised."""

    name = "upgrade"

    def choose(self):
        return faults.choose(self.cluster, self.rng, "all")[::-1]

    async def work(self):
        new, first = self.cluster.next_program, self.targets[0]
        back = [(first, new), (first, first.program)] if first.program != new else []
        for node, program in back + [(node, new) for node in self.targets]:
            await self.cluster.terminate([node])
            node.program = program
            self.cluster.release(node)
            await self.ready()
            row = await self.until(f"the start of {node.name}", lambda: self.cluster.own_row(node))
            self.steps.append(f"{node.name} runs {row['version']}")
        for node in self.cluster.spares:
            node.program = new
        async with self.jolted(0.02):
            level = (await self.order("cluster.upgrade", {}))["level"]
            self.steps.append(f"the level is {level}")


class Backup(Task):
    """Each node adds to the same backup in turn, the leader last."""

    name = "backup"

    def choose(self):
        return faults.choose(self.cluster, self.rng, "all")[::-1]

    async def work(self):
        for node in self.targets[:-1]:
            await self._take(node)
            await asyncio.sleep(1.2)  # the ledger's file is written once a second
        async with self.jolted(0.02):
            await self._take(self.targets[-1])

    async def _take(self, node):
        self.steps.append(f"up to seq {await self.cluster.backups.take(node)} from {node.name}")


ALL = {kind.name: kind for kind in (Join, Resize, Lead, Upgrade, Backup)}
