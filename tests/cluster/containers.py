"""Runs the built programs as a container engine would run the image: as process 1 and user 10001,
on a read-only root, each with a network of its own. All networks meet on a private bridge."""
import contextlib
import itertools
import os
import signal
import subprocess
import uuid
from pathlib import Path

from cluster import STABLE_LEADER, patient
from harness import Skip, require_program

USER = 10001
ENVIRONMENT = {"PATH": "/opt:/usr/bin", "HOME": "/var/lib/payledger"}
DIES_WITH_TEST = ["setpriv", "--pdeathsig", "KILL"]


def execute(command, status=0, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=patient(30), check=False,
                          **options)
    assert done.returncode == status, done
    return done.stdout + done.stderr if status else done.stdout


class Engine(contextlib.ExitStack):
    """A container is a dict with `args`, `env`, and `mounts` of (source, target, read-only)."""

    def __init__(self, run):
        super().__init__()
        require_program("bwrap", "bubblewrap")
        if os.geteuid() != 0:
            raise Skip("namespaces of their own are for root only")
        self.cluster = run.cluster(nodes=3)
        self.dir = Path(self.cluster.dir)
        self.numbers = itertools.count(1)
        self.names = {}
        self.networks = {}
        (self.dir / "nsswitch.conf").write_text("hosts: files\n")
        self.publish({})
        self.host = self.namespace()[1]
        # Without a fixed MAC, a bridge takes that of a new port, and ARP caches go stale.
        self.ip(self.host, "link add hub address 02:00:00:00:01:00 up type bridge",
                "address add 10.9.0.254/24 dev hub")

    def namespace(self):
        """A process that holds a new network, and the command prefix that enters it."""
        holder = self.enter_context(subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo && exec cat"], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))
        assert holder.stdout.readline(), "unshare failed"
        return holder.pid, ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]

    def ip(self, network, *lines):
        execute([*network, "ip", "-batch", "-"], input="\n".join(["link set lo up", *lines, ""]))

    def network(self):
        """A new network on the bridge: (command prefix, address)."""
        pid, network = self.namespace()
        address = f"10.9.0.{next(self.numbers)}"
        self.ip(self.host, f"link add v{pid} up master hub type veth peer eth0 netns {pid}")
        self.ip(network, f"address add {address}/24 dev eth0", "link set eth0 up")
        return network, address

    def publish(self, names):
        self.names.update(names)
        (self.dir / "hosts").write_text("".join(f"{a} {name}\n" for name, a in self.names.items()))

    def command(self, container):
        words = ["bwrap", "--die-with-parent", "--unshare-pid", "--as-pid-1", "--proc", "/proc",
                 "--dev", "/dev", "--chdir", "/", "--clearenv"]
        mounts = [(path, path, True) for path in ("/usr", "/lib", "/lib64") if os.path.exists(path)]
        mounts += [(self.dir / name, f"/etc/{name}", True) for name in ("hosts", "nsswitch.conf")]
        mounts += [(Path(self.cluster.build, name), f"/opt/{name}", True)
                   for name in ("payledgerd", "payledger")]
        for source, target, read_only in mounts + container["mounts"]:
            words += ["--dir", os.path.dirname(target), "--ro-bind" if read_only else "--bind",
                      source, target]
        stable = {STABLE_LEADER: str(int(self.cluster.stable_leader))}
        for name, value in {**ENVIRONMENT, **stable, **container["env"]}.items():
            words += ["--setenv", name, value]
        return [*words, "--remount-ro", "/", *DIES_WITH_TEST, f"--reuid={USER}", f"--regid={USER}",
                "--clear-groups", "--no-new-privs", *container["args"]]

    def run(self, container, status=0, network=None):
        """Runs a container to its end; returns its output."""
        return execute([*(network or self.network()[0]), *self.command(container)], status)

    def start(self, number, container, network=None):
        """Starts a node, by default at a new address. No name leads there before `publish`."""
        self.networks[number] = network or self.network()
        node = self.cluster.nodes[number]
        with open(node.log_path, "a", encoding="utf-8") as log:
            node.process = subprocess.Popen(
                [*DIES_WITH_TEST, *self.networks[number][0], *self.command(container)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        node.expected_end = False

    def first_process(self, number):
        pid = self.cluster.nodes[number].process.pid
        return int(Path(f"/proc/{pid}/task/{pid}/children").read_text())

    def exec(self, number, container, *args):
        """Runs a second process in a node's container."""
        return execute(["nsenter", f"-t{self.first_process(number)}", "-m", "-n", "-p", "--root",
                        f"--setuid={USER}", f"--setgid={USER}", *args],
                       env={**ENVIRONMENT, **container["env"]})

    def rebooted(self, container):
        """The container on another machine, or after a restart of its own."""
        boot_id = self.dir / f"boot{next(self.numbers)}"
        boot_id.write_text(f"{uuid.uuid4()}\n")
        mount = (boot_id, "/proc/sys/kernel/random/boot_id", True)
        return {**container, "mounts": [*container["mounts"], mount]}

    async def kill(self, *numbers):
        for number in numbers:
            self.cluster.nodes[number].expected_end = True
            os.kill(self.first_process(number), signal.SIGKILL)
        for number in numbers:
            await self.cluster.wait_exit(number, 10)

    async def stop(self, number):
        os.kill(self.first_process(number), signal.SIGTERM)
        assert await self.cluster.wait_exit(number, 10) == 0
