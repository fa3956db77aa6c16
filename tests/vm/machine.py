"""A Debian 13 virtual machine under qemu-system, driven through its serial console.

The machine and the script that started it share a private network namespace. The machine has the
address GUEST, the script HOST, and neither can reach any other network."""
import contextlib
import ctypes
import lzma
import os
import select
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

HOST, GUEST = "10.9.0.1", "10.9.0.2"
CLONE_NEWNET = 0x40000000
SLOW = float(os.environ.get("PAYLEDGER_TEST_SLOW", "1"))  # multiplies the time limits
# The arm64 kernel has the 16 KiB pages of Apple's processors.
KERNELS = {"amd64": "linux-image-cloud-amd64", "arm64": "linux-image-arm64-16k"}
# With two emulated x86 CPUs, the kernel can panic on a stale breakpoint while it patches its code.
EMULATORS = {"amd64": ["qemu-system-x86_64", "-cpu", "Nehalem", "-smp", "1"],
             "arm64": ["qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a76",
                       "-smp", "2"]}
CONSOLES = {"amd64": "ttyS0", "arm64": "ttyAMA0"}
MODULES = ["virtio_pci", "virtio_blk", "virtio_net", "crc32c", "ext4"]
INIT = f"""#!/busybox sh
for module in /modules/*; do /busybox insmod $module; done
/busybox mkdir -p /dev /disk
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /disk
/busybox mount --move /dev /disk/dev
exec /busybox switch_root /disk /usr/bin/busybox sh -c '
    export PATH=/usr/local/bin:/usr/bin:/usr/sbin:/busybox HOME=/root
    busybox mkdir -p /busybox /proc /sys /run /dev/shm /dev/pts /root
    busybox mount -t proc proc /proc
    /usr/bin/busybox --install -s /busybox
    mount -t sysfs sys /sys; mount -t tmpfs run /run
    mount -t cgroup2 cgroup /sys/fs/cgroup; mount -t devpts pts /dev/pts
    ip link set lo up; ip link set eth0 up; ip address add {GUEST}/24 dev eth0
    stty -echo; echo "@@ 0"
    while read -r line; do
        eval "$line" </dev/null >/run/output 2>&1; status=$?
        cat /run/output; rm /run/output; echo "@@ $status"
    done'
"""


def sh(*command, **options):
    """Runs a command on the host, and returns its output."""
    done = subprocess.run([str(word) for word in command], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, **options)
    assert done.returncode == 0, f"{command}: status {done.returncode}\n{done.stdout}"
    return done.stdout


def step(text):
    print(time.strftime("%H:%M:%S"), text, flush=True)


def until(what, condition, seconds=300):
    deadline = time.monotonic() + seconds * SLOW
    while not condition():
        assert time.monotonic() < deadline, f"not within {seconds * SLOW:g} s: {what}"
        time.sleep(1)


def artifact(pattern):
    """The one file of the release directory, the script's argument, that matches."""
    found = list(Path(sys.argv[1]).resolve().glob(pattern))
    if len(found) != 1:
        sys.exit(f"{sys.argv[1]} must have one {pattern}: run scripts/release")
    return found[0]


@contextlib.contextmanager
def workspace(usage):
    """Checks the command line, and gives a temporary directory."""
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        print(usage)
        sys.exit(0 if sys.argv[1:] in (["-h"], ["--help"]) else 2)
    if os.geteuid() != 0:
        sys.exit("this check needs root")
    sh(Path(__file__).resolve().parents[2] / "scripts/install-deps", "--release")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
        os.chmod(work, 0o755)
        yield Path(work)
    step("passed")


class Machine(contextlib.ExitStack):
    """Put files below `root`, and then call `boot`."""

    def __init__(self, work, arch, packages=()):
        super().__init__()
        self.work, self.arch, self.root = work, arch, work / "root"
        self.kernel = work / "kernel" if packages else self.root
        step(f"creating a Debian 13 system for {arch}")
        sh("mmdebstrap", "--variant=extract", f"--architectures={arch}",
           f"--include=base-files,busybox-static,{KERNELS[arch]}", "trixie", self.kernel)
        self.version = next((self.kernel / "usr/lib/modules").iterdir()).name
        sh("depmod", "-b", self.kernel, self.version)
        if packages:
            sh("mmdebstrap", "--variant=essential",
               f"--include=busybox-static,kmod,{','.join(packages)}", "trixie", self.root)
            shutil.copytree(self.kernel / "usr/lib/modules", self.root / "usr/lib/modules",
                            dirs_exist_ok=True)
        self.process = None

    def initramfs(self):
        top = self.work / "initramfs"
        (top / "modules").mkdir(parents=True)
        lines = sh("modprobe", "-d", self.kernel, "-S", self.version, "--show-depends", "-a",
                   *MODULES).splitlines()
        paths = dict.fromkeys(line.split()[1] for line in lines if line.startswith("insmod"))
        for number, path in enumerate(paths):
            (top / f"modules/{number:02}.ko").write_bytes(lzma.decompress(Path(path).read_bytes()))
        shutil.copy(self.kernel / "usr/bin/busybox", top)
        (top / "init").write_text(INIT)
        (top / "init").chmod(0o755)
        sh("sh", "-c", "find . | cpio -o -H newc >../initramfs.cpio", cwd=top)
        return self.work / "initramfs.cpio"

    def boot(self):
        step("booting")
        sh("mke2fs", "-q", "-t", "ext4", "-d", self.root, self.work / "root.img", "8G")
        sh("truncate", "-s", "1G", self.work / "exchange.img")
        assert ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0, "cannot create a network namespace"
        sh("ip", "-batch", "-", input="link set lo up\ntuntap add tap0 mode tap\n"
           f"link set tap0 up\naddress add {HOST}/24 dev tap0\n")
        self.process = self.spawn(
            *EMULATORS[self.arch], "-m", "3G", "-nodefaults", "-display", "none",
            "-serial", "stdio", "-no-reboot", "-initrd", self.initramfs(),
            "-kernel", self.kernel / f"boot/vmlinuz-{self.version}",
            "-append", f"console={CONSOLES[self.arch]} loglevel=1 panic=-1 net.ifnames=0",
            "-drive", f"file={self.work}/root.img,format=raw,if=virtio",
            "-drive", f"file={self.work}/exchange.img,format=raw,if=virtio",
            "-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no",
            "-device", "virtio-net-pci,netdev=net,romfile=",
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.reply(600)

    def spawn(self, *command, **options):
        """Starts a process on the host, which ends with the machine."""
        process = self.enter_context(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *map(str, command)], **options))
        self.callback(process.kill)
        return process

    def reply(self, seconds):
        deadline, output = time.monotonic() + seconds * SLOW, b""
        while b"@@ " not in output or not output.endswith(b"\n"):
            left = max(0, deadline - time.monotonic())
            ready = select.select([self.process.stdout], [], [], left)[0]
            more = self.process.stdout.read(65536) if ready else b""
            assert more, f"the machine does not answer:\n{output.decode(errors='replace')}"
            output += more
        text, _, status = output.decode(errors="replace").replace("\r", "").rpartition("@@ ")
        return int(status), text

    def attempt(self, line, seconds=600):
        """Runs one line of shell in the machine. Returns its status and output."""
        self.process.stdin.write(line.encode() + b"\n")
        return self.reply(seconds)

    def run(self, line):
        status, output = self.attempt(line)
        assert status == 0, f"{line}: status {status}\n{output}"
        return output

    def put(self, path, directory):
        with open(self.work / "exchange.img", "r+b") as disk:
            with tarfile.open(fileobj=disk, mode="w") as archive:
                archive.add(path, path.name)
            size = disk.tell()
        self.run(f"head -c {size} /dev/vdb | tar -x -C {directory}")

    def get(self, path, directory):
        self.run(f"tar -c -f /dev/vdb -C {os.path.dirname(path)} {os.path.basename(path)}; sync")
        sh("tar", "-x", "-f", self.work / "exchange.img", "-C", directory)
