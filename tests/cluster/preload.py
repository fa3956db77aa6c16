"""Libraries that are loaded into a node before its own, to give it a fault."""
import ctypes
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


def lmdb_is_old():
    """Whether this system's LMDB fails with large_pages.c."""
    version = [ctypes.c_int() for _ in range(3)]
    ctypes.CDLL("liblmdb.so.0").mdb_version(*map(ctypes.byref, version))
    return [one.value for one in version] < [0, 9, 30]
