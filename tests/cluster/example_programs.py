"""Locates the example programs and the addresses to give them."""
import os
import sys

from harness import TREE


def example(name, *words):
    return ["/usr/bin/env", f"PYTHONPATH={TREE}/sdk/python", sys.executable,
            os.path.join(TREE, "examples", name), *words]


def addresses(cluster):
    return [f"127.0.0.1:{node.client_port}" for node in cluster.nodes.values()]
