"""The supervisor of a node's process, with a shell command in place of the node."""

import asyncio
import os
import sys
import tempfile
import types
import unittest
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from jepsen import cluster  # noqa: E402
from jepsen.checkers import process  # noqa: E402


class Supervisor(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.command = ["sleep", "60"]
        self.enterContext(mock.patch.object(cluster, "_enter", lambda _: []))
        self.enterContext(mock.patch.object(cluster, "_command", lambda *_: self.command))
        self.exits = []
        history = types.SimpleNamespace(cluster=self.record)
        self.cluster = cluster.Cluster(directory, directory, history, {})
        self.node = cluster.Node(1, directory, directory)
        self.cluster.nodes.append(self.node)
        self.cluster.tasks.append(asyncio.ensure_future(self.cluster._supervise(self.node)))
        self.addAsyncCleanup(self.cluster.close)
        await asyncio.sleep(0)

    def record(self, kind, value):
        if kind == "node-exit":
            self.exits.append(value)

    async def test_a_kill_during_a_start_ends_that_process(self):
        self.cluster.release(self.node)
        while not self.node.starts:
            await asyncio.sleep(0)
        self.assertFalse(self.node.alive)
        self.cluster.kill(self.node, "kill")
        self.assertTrue(await self.cluster.gone(self.node, 30))
        self.assertEqual([(value["signal"], value["cause"]) for value in self.exits], [(9, "kill")])

    async def test_a_kill_right_after_a_release_starts_nothing(self):
        self.cluster.release(self.node)
        self.cluster.kill(self.node, "kill")
        await asyncio.sleep(0)
        self.assertEqual(self.node.starts, 0)

    async def test_an_unexplained_exit_quotes_the_log(self):
        self.command = ["sh", "-c", "echo starting; echo the disk is gone; exit 65"]
        self.cluster.release(self.node)
        while not self.exits:
            await asyncio.sleep(0.01)
        run = types.SimpleNamespace(exits=[(0, self.exits[0])], windows=[], node_files=list,
                                    statuses=[], problems=[], starts=[])
        self.assertIn("(its log ends with: the disk is gone)",
                      process.check(run)["errors"][0]["text"])


if __name__ == "__main__":
    unittest.main()
