"""Libraries that are loaded into a node before its own, to give it a fault."""
import os
import subprocess

from harness import TREE, require_program


def preloaded(run, cluster, source):
    """Builds this C file of the tree; returns the path for LD_PRELOAD."""
    compiler = require_program("gcc", "gcc")
    library = os.path.join(cluster.dir, os.path.basename(source) + ".so")
    subprocess.run([compiler, "-shared", "-fPIC", "-O1", "-o", library, os.path.join(TREE, source),
                    "-ldl"], check=True)
    return library
