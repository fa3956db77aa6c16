"""The self-contained archive, in a root directory that has nothing else: no shell, C library or
time zones. The nodes run as an ordinary user, on a loopback network of their own."""
import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from cluster import patient, wait_until
from harness import TREE, Skip, case
from subprocesses import output

USER = 10001
# Only the first name is in /etc/hosts. The name server knows every name.
HOSTS = {1: "one.test", 2: "two.test", 3: "three.test"}
NAME_SERVER = """
import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
print(flush=True)
while True:
    query, client = server.recvfrom(512)
    known = query[-4:-2] == b"\\0\\1" and b"\\3one" not in query
    answer = bytes.fromhex("c00c 0001 0001 0000003c 0004 7f000001") * known
    server.sendto(query[:2] + bytes([129, 128, 0, 1, 0, known, 0, 0, 0, 0]) + query[12:] + answer,
                  client)
"""
CONFIG = "\n".join([
    'cluster = "archive"  data = "node{id}"  workers = 1  map_mb = 64',
    *(f'node {n} {{ peer = "{host}:710{n}"  client = "{host}:720{n}" }}'
      for n, host in HOSTS.items()),
    'tls { ca = "pki/ca.pem"  cert = "pki/node{id}.pem"  key = "pki/node{id}.key" clients = true }'
])


class Root:
    def __init__(self, path, stack):
        self.path, self.stack = path, stack
        self.holder = self.spawn(
            ["unshare", "--mount", "--net", "sh", "-ec", """ip link set lo up
             mount -t proc proc "$0/proc"; mount --bind /dev/null "$0/dev/null"; exec "$@" """,
             path, sys.executable, "-c", NAME_SERVER], stdout=subprocess.PIPE)
        assert self.holder.stdout.readline()

    def spawn(self, command, **options):
        process = self.stack.enter_context(subprocess.Popen(command, **options))
        self.stack.callback(process.kill)
        return process

    def command(self, program, *arguments):
        nodes = ",".join(f"{host}:720{n}" for n, host in HOSTS.items())
        return ["nsenter", "-t", str(self.holder.pid), "--mount", "--net", "env", "-i",
                f"PAYLEDGER_NODES={nodes}", "PAYLEDGER_CA=/data/pki/ca.pem", "/usr/sbin/chroot",
                f"--userspec={USER}:{USER}", self.path, program, *arguments]

    def client(self, *arguments):
        return output(*self.command("bin/payledger", *arguments, "--timeout", "30000"))

    def daemon(self, verb, number):
        return self.command("/bin/payledgerd", verb, "--config", "/data/cluster.conf", "--node",
                            str(number))

    def start(self, number):
        with open(self.path / f"node{number}.log", "ab") as log:
            return self.spawn(self.daemon("start", number), stderr=log)


def unpacked(run, folder):
    """Returns the root directory and the archive's directory in it."""
    version = output(run.binary("payledgerd"), "--version").split()[1]
    name = f"payledger-{version}-linux-x86_64"
    output(os.path.join(TREE, "scripts", "package"), "--build", run.build, "--to", folder)
    root = Path(folder, "root")
    for directory in ("bin", "data", "dev", "etc", "opt/a b:c", "proc"):
        (root / directory).mkdir(parents=True)
    output("tar", "-xf", f"{folder}/{name}.tar.gz", "-C", root / "opt/a b:c")
    (root / "opt/current").symlink_to(f"a b:c/{name}")
    (root / "bin/payledger").symlink_to("../opt/current/bin/payledger")
    (root / "bin/payledgerd").symlink_to("/opt/current/bin/payledgerd")
    (root / "dev/null").touch()
    (root / "etc/hosts").write_text(f"127.0.0.1 {HOSTS[1]}\n")
    (root / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
    (root / "data/cluster.conf").write_text(CONFIG, "utf-16")
    os.chown(root / "data", USER, USER)
    return root, root / "opt/a b:c" / name


async def pays_and_repairs_itself(root):
    root.client("pki", "init", "--dir", "/data/pki", "--nodes", "3",
                *(f"--host={n}={host}" for n, host in HOSTS.items()))
    for number in HOSTS:
        output(*root.daemon("format", number))
    nodes = {number: root.start(number) for number in HOSTS}
    root.client("currency", "create", "EUR", "2")
    root.client("account", "open", "bank", "EUR", "--overdraft", "unlimited")
    root.client("account", "open", "shop", "EUR")
    assert "posted: bank to shop" in root.client("pay", "bank", "shop", "12.50 EUR")
    assert "+05:30" in root.client("statement", "shop", "--tz", "Asia/Kolkata", "--csv")
    rows = "\ufeffdebit,credit,amount,currency,reference\nshop,bank,1.00,EUR,caf\u00e9 \U00020bb7\n"
    for encoding, outcome in (("utf-16-le", "1 posted, "), ("utf-16-be", "1 posted before")):
        (root.path / "data/file.csv").write_text(rows, encoding)
        assert outcome in root.client("batch", "/data/file.csv", "--name", "saved")
    assert "caf\u00e9 \U00020bb7" in root.client("statement", "shop", "--csv")

    # A node on a copied directory executes /proc/self/exe in its own place when it rejoins, and
    # as a child to check a transferred ledger.
    nodes[2].terminate()
    assert nodes[2].wait(patient(20)) == 0
    data = root.path / "data/node2"
    output("cp", "-a", data.rename(root.path / "old"), data)
    (data / "damaged").touch()
    node = root.start(2)

    async def repaired():
        return not (data / "damaged").exists() and (data / "raft.old").exists()
    await wait_until("the repair of node 2", 30, repaired, 0.2)
    assert "11.50" in root.client("account", "get", "shop", "--node", f"{HOSTS[2]}:7202")
    assert node.poll() is None and "fetch:" in (root.path / "node2.log").read_text()
    assert Path(f"/proc/{node.pid}/comm").read_text() == "payledgerd\n"


@case(120, sanitized=False)  # such a build links libraft dynamically
async def three_nodes_pay_in_an_empty_root_directory(run):
    if os.uname().machine != "x86_64" or subprocess.run(
            ["unshare", "--mount", "--net", "true"], capture_output=True, check=False).returncode:
        raise Skip("it needs x86-64, root and namespaces")
    with tempfile.TemporaryDirectory(prefix="payledger-archive-") as folder:
        path, archive = unpacked(run, folder)
        with contextlib.ExitStack() as stack:
            await pays_and_repairs_itself(Root(path, stack))

        daemon = archive / "bin/payledgerd"
        assert not list(archive.glob("lib/libraft*"))  # see cmake/static_raft.cmake
        sources = (archive / "licenses/README").read_text()
        assert "source glibc=" in sources and "source raft=" in sources, sources
        assert "source libunistring=" in sources, sources
        assert "linking exception" in (archive / "licenses/libraft0.copyright").read_text()

        (archive / "lib").rename(archive / "gone")
        done = subprocess.run([daemon], capture_output=True, text=True, check=False)
        assert done.returncode == 127 and "lib/ld-linux-x86-64.so.2" in done.stderr, done
