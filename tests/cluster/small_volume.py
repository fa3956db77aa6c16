"""A small file system that a test can fill."""
import contextlib
import os
import pathlib
import shutil
import subprocess

from harness import Skip


@contextlib.contextmanager
def volume(cluster, size):
    """Yields the path of a small file system, which lives in another process's mount namespace."""
    path = os.path.join(os.path.realpath(cluster.dir), "volume")
    os.mkdir(path)
    script = f"mount -t tmpfs -o size={size} none {path} && echo && read _"
    with subprocess.Popen(["unshare", "-m", "sh", "-c", script], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as holder:
        if not holder.stdout.readline():
            raise Skip("only root can create these namespaces")
        yield pathlib.Path(f"/proc/{holder.pid}/root{path}")


def leave(path, free):
    (path / "filler").write_bytes(b"")
    (path / "filler").write_bytes(bytes(shutil.disk_usage(path).free - free))
