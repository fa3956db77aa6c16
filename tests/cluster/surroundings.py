"""Starts a cluster's nodes under the restrictions of the package's systemd unit, or of the
Kubernetes manifest. Both are read from the shipped files.

A node keeps the test's user id, without its privileges, so that the test can still edit its files.
test_package.py and test_deploy.py run nodes as their own users.
"""
import json
import os
import select
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from machines import Machine, Unavailable, retry

TREE = Path(__file__).resolve().parents[2]
UNIT = TREE / "scripts/packaging/payledger.service"
MANIFEST = TREE / "deploy/kubernetes/cluster.yaml"
IMAGE_USER = "10001"


class Process:
    """As much of a Popen as the tests use, for a process that another one started."""

    def __init__(self, pid, status):
        self.pid, self.status, self.returncode = pid, status, None
        self.handle = os.pidfd_open(pid)

    def wait(self, timeout=None):
        if self.returncode is None and select.select([self.handle], [], [], timeout)[0]:
            self.returncode = self.status()
            os.close(self.handle)
        return self.returncode

    def poll(self):
        return self.wait(0)


class Systemd:
    """A real systemd runs the unit. A drop-in changes only the command, its user and its paths."""

    def __init__(self, cluster, lines=""):
        self.dir, self.lines = cluster.dir, lines
        self.folder = Path(tempfile.mkdtemp(prefix="payledger-machine-"))
        (self.folder / "mnt").mkdir()
        try:
            self.machine = Machine(self.folder, self.dir)
        except BaseException:
            shutil.rmtree(self.folder)
            raise

    def close(self):
        self.machine.close()
        shutil.rmtree(self.folder)

    def launch(self, node, words, env):
        name, mnt = f"node{node.number}", self.folder / "mnt"
        (mnt / name).mkdir(exist_ok=True)
        words = [os.path.join("/mnt", name, os.path.basename(shutil.copy(word, mnt / name)))
                 if word.endswith("/payledgerd") else word for word in words]
        os.makedirs(f"{self.dir}/data", exist_ok=True)
        (mnt / name / "unit").write_text(UNIT.read_text())
        (mnt / name / "test.conf").write_text("\n".join([
            "[Service]", "Type=exec", "User=", "Group=", "EnvironmentFile=", "Restart=no",
            "ExecStart=", f"ExecStart={shlex.join(words)}", f"WorkingDirectory={self.dir}",
            f"BindReadOnlyPaths={self.dir}", f"BindPaths={self.dir}/data",
            f"StandardOutput=append:{node.log_path}", self.lines,
            *(f"Environment={shlex.quote(f'{key}={value}')}" for key, value in env.items()), ""]))
        self.machine.sh(f"""cd /etc/systemd/system
            cp /mnt/{name}/unit {name}.service
            install -D -m 644 -t {name}.service.d /mnt/{name}/test.conf
            systemctl daemon-reload
            systemctl start {name}""")
        members = Path(self.machine.cgroup, "system.slice", f"{name}.service", "cgroup.procs")
        return Process(int(members.read_text().split()[0]),
                       lambda: retry(lambda: self.status(name)))

    def status(self, name):
        assert self.machine.unit("ActiveState", name) in ("failed", "inactive")
        status = int(self.machine.unit("ExecMainStatus", name))
        return status if int(self.machine.unit("ExecMainCode", name)) <= os.CLD_EXITED else -status


def known(fields, *names):
    unknown = set(fields) - set(names)
    assert not unknown, f"surroundings.py does not apply these fields of the manifest: {unknown}"
    return fields


class Pod:
    """bubblewrap does what a container runtime would, except for the runtime's seccomp profile."""

    def __init__(self, cluster):
        if os.geteuid() != 0 or shutil.which("bwrap") is None:
            raise Unavailable("it needs root and bubblewrap")
        import yaml  # here, because it would slow down the start of every topic
        self.dir = cluster.dir
        stateful, = (one for one in yaml.safe_load_all(MANIFEST.read_text())
                     if one["kind"] == "StatefulSet")
        pod = known(stateful["spec"]["template"]["spec"], "automountServiceAccountToken",
                    "securityContext", "affinity", "topologySpreadConstraints", "containers",
                    "volumes")
        container, = pod["containers"]
        known(container, "name", "image", "args", "env", "ports", "readinessProbe", "livenessProbe",
              "resources", "securityContext", "volumeMounts")
        known(container["resources"], "requests")
        rules = known({**pod["securityContext"], **container["securityContext"]}, "runAsNonRoot",
                      "fsGroup", "fsGroupChangePolicy", "seccompProfile", "capabilities",
                      "readOnlyRootFilesystem", "allowPrivilegeEscalation")
        assert rules["seccompProfile"] == {"type": "RuntimeDefault"}
        assert not rules["allowPrivilegeEscalation"]  # bubblewrap always forbids it
        mounts = {known(one, "name", "mountPath", "readOnly")["mountPath"]: one.get("readOnly")
                  for one in container["volumeMounts"]}
        self.options = [
            *(["--unshare-user", "--uid", IMAGE_USER, "--gid", str(rules["fsGroup"])]
              if rules["runAsNonRoot"] else []),
            *(word for name in known(rules["capabilities"], "drop")["drop"]
              for word in ("--cap-drop", name)),
            *(word for path in ("/usr", "/lib", "/lib64", "/sys")
              for word in ("--ro-bind-try", path, path)),
            *(["--tmpfs", "/tmp"] if "/tmp" in mounts else []),
            "--ro-bind" if mounts["/etc/payledger"] else "--bind", self.dir, self.dir,
            "--ro-bind" if mounts["/var/lib/payledger"] else "--bind", *[f"{self.dir}/data"] * 2]
        self.last = ["--remount-ro", "/"] if rules["readOnlyRootFilesystem"] else []

    def close(self):
        pass

    def launch(self, node, words, env):
        program, = (word for word in words if word.endswith("/payledgerd"))
        os.makedirs(f"{self.dir}/data", exist_ok=True)
        with open(node.log_path, "a", encoding="utf-8") as log, tempfile.TemporaryFile() as info:
            outer = subprocess.Popen(
                ["bwrap", "--die-with-parent", "--new-session", "--unshare-pid", "--as-pid-1",
                 "--unshare-ipc", "--proc", "/proc", "--dev", "/dev", *self.options, "--ro-bind",
                 program, program, *self.last, "--chdir", self.dir, "--info-fd", str(info.fileno()),
                 "--clearenv", *(word for pair in env.items() for word in ("--setenv", *pair)),
                 *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                pass_fds=[info.fileno()], start_new_session=True)

            def started():
                text = os.pread(info.fileno(), 4096, 0)
                assert text.rstrip().endswith(b"}")
                pid = json.loads(text)["child-pid"]
                assert os.getpgid(pid) == pid  # the test signals the group
                return pid
            return Process(retry(started),
                           lambda: outer.wait() if outer.wait() < 128 else 128 - outer.wait())


SURROUNDINGS = {"systemd": Systemd, "kubernetes": Pod}
