"""A real systemd, on a copy of this machine that exists in namespaces alone (`machine`)."""
import os
import subprocess
import tempfile
import time
from pathlib import Path

from cluster import patient, wait_until
from subprocesses import output

NAMESPACES = ["--mount", "--pid", "--ipc", "--uts", "--cgroup"]
SCRIPT = Path(__file__).resolve().with_name("machine")


class Unavailable(Exception):
    """This machine cannot run a second systemd."""


def retry(action):
    """Returns the first result of the action that is not a failed assertion."""
    deadline = time.monotonic() + patient(30)
    while True:
        try:
            return action()
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(0.02)


def new_cgroup():
    """Below this process's own: systemd manages all that it finds in it."""
    try:
        output("unshare", "--net", *NAMESPACES, "test", "-x", "/usr/lib/systemd/systemd")
        top = output("findmnt", "-nf", "-t", "cgroup2", "-o", "TARGET")
        own = output("sed", "-n", "s/^0:://p", "/proc/self/cgroup")
        path = tempfile.mkdtemp(prefix="payledger-", dir=top + own)
    except (AssertionError, OSError) as error:
        raise Unavailable(f"it needs root, systemd, namespaces and a cgroup: {error}") from error
    os.chmod(path, 0o755)
    return path


class Machine:
    """With a `shared` directory, it sees that at the same path, and uses the test's network.
    Otherwise it has only a loopback interface: its own, or that of the machine `beside`."""

    def __init__(self, folder, *shared, beside=None):
        self.namespaces = NAMESPACES if shared else [*NAMESPACES, "--net"]
        network = ["nsenter", "--net", "-t", beside.first()] if beside else []
        self.boot(*network, "unshare", *(NAMESPACES if beside else self.namespaces),
                  "--kill-child", SCRIPT, folder, *shared)

    def boot(self, *command):
        self.cgroup = new_cgroup()
        self.outer = subprocess.Popen(
            ["sh", "-ec", 'echo $$ >"$0/cgroup.procs"; exec "$@"', self.cgroup, "setpriv",
             "--pdeathsig", "KILL", *command],
            stdin=subprocess.DEVNULL, start_new_session=True)
        try:
            retry(lambda: self.sh("systemctl is-active systemd-journald"))
        except BaseException:
            self.close()
            raise

    def close(self):
        self.outer.kill()
        self.outer.wait()
        if os.path.exists(self.cgroup):
            retry(lambda: output("find", self.cgroup, "-type", "d", "-delete"))

    def reboot(self):
        """Kills every process, and starts a new systemd on the same files."""
        spaces, own = f"/proc/{self.first()}/ns", f"/proc/{os.getpid()}/fd"
        with open(f"{spaces}/mnt", "rb") as mounts, open(f"{spaces}/net", "rb") as network:
            self.close()
            self.boot("nsenter", f"--mount={own}/{mounts.fileno()}",
                      f"--net={own}/{network.fileno()}", "unshare", *NAMESPACES, "--kill-child",
                      "bash", "-c", SCRIPT.read_text(), "machine", "--again")

    def first(self):
        return output("pgrep", "-P", str(self.outer.pid), "-x", "systemd")

    def sh(self, script):
        return output("nsenter", "-t", self.first(), *self.namespaces, "env", "-i",
                      "PATH=/usr/sbin:/usr/bin", "sh", "-ec", script)

    async def until(self, script):
        async def done():
            self.sh(script)
            return True
        await wait_until(script, 30, done)

    def unit(self, name, unit="payledger"):
        return self.sh(f"systemctl show {unit} --value -p {name}")
