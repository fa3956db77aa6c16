"""The Debian package, as docs/operations/install.md uses it: under a real systemd, on a
copy of this machine that exists in namespaces alone (`machine`)."""
import contextlib
import glob
import json
import os
import subprocess
import tarfile
import tempfile
import zipfile
from pathlib import Path

from cluster import patient
from harness import TREE, case
from machines import Machine
from subprocesses import output

AS_USER = "runuser -u payledger --"
NODE = "--config /etc/payledger/cluster.conf --node"
PAY = "payledger --timeout 30000"


async def install(machine):
    """Node 2 runs under the unit, the others beside it."""
    machine.sh("dpkg -i /mnt/payledger_*-1_*.deb")
    assert (machine.unit("ActiveState"), machine.unit("UnitFileState")) == ("inactive", "disabled")
    machine.sh("""cd /etc/payledger
        cp /usr/share/payledger/cluster.conf .
        payledger pki init --dir pki --nodes 3
        chown -R payledger: pki
        echo NODE=2 >node
        ! systemctl start payledger""")
    # An empty disk is neither formatted nor tried again.
    assert (machine.unit("ActiveState"), machine.unit("ExecMainStatus")) == ("failed", "65")
    machine.sh(f"""for n in 1 2 3; do {AS_USER} payledgerd format {NODE} $n; done
        for n in 1 3; do systemd-run --uid payledger payledgerd start {NODE} $n; done
        {AS_USER} payledgerd test {NODE} 2
        systemctl enable --now payledger
        curl -f http://127.0.0.1:2347/livez
        {PAY} currency create EUR 2
        {PAY} account open bank EUR --overdraft unlimited
        {PAY} account open carol EUR""")
    assert machine.sh(f"stat -c %U /proc/{machine.unit('MainPID')}") == "payledger"


async def pay(machine, euros_then):
    machine.sh(f"{PAY} pay bank carol '1.00 EUR'")
    ask = '{"jsonrpc":"2.0","id":1,"method":"account.get","params":{"id":"carol"}}'
    await machine.until(f"curl --json '{ask}' http://127.0.0.1:2347/v1 | "
                        f"""grep '"posted":"{euros_then}00"'""")


async def use_backup_timers(machine):
    timers = "payledger-backup.timer payledger-backup-check.timer"
    machine.sh(f"""systemd-analyze verify --man=no {timers} payledger-off-site.timer
        [ "$(systemctl is-enabled {timers} | uniq)" = disabled ]
        systemctl start {timers}
        [ "$(systemctl is-active {timers} | uniq)" = inactive ]
        install -d -o payledger -g payledger -m 0700 /var/backups/payledger
        echo DIRECTORY=/var/backups/payledger >/etc/payledger/backup
        systemctl enable --now {timers}
        [ "$(systemctl is-active {timers} | uniq)" = active ]
        systemctl start payledger-backup
        systemctl start payledger-backup-check""")
    await machine.until(f"{PAY} status | grep 'last backup check: passed'")
    machine.sh(f"""systemctl stop {timers} payledger-backup
        [ ! -e /var/backups/payledger/merged ]
        echo BACKUP_OPTIONS=--merge >>/etc/payledger/backup
        systemctl start payledger-backup
        [ -e /var/backups/payledger/merged ]""")


def use_python_library(machine):
    assert "posted" in machine.sh(f"""dpkg -i /mnt/python3-payledger_*-1_all.deb
        {PAY} account open dave EUR
        /usr/bin/python3 -c 'from payledger import *; print(Client("127.0.0.1:2347").pay(
            id=new_id(), debit="bank", credit="dave", amount=1)["status"])'
        dpkg -i /mnt/payledger-connect_*-1_all.deb
        payledger-connect export csv --node 127.0.0.1:2347 | grep ,dave,
        systemd-analyze verify --man=no payledger-webhook@shop.service
        dpkg --purge payledger-connect python3-payledger
        ! ls -d /usr/lib/python3/dist-packages/payledger*""")


@case(240)
async def lintian_finds_no_error(run):
    with tempfile.TemporaryDirectory(prefix="payledger-package-") as folder:
        printed = output(os.path.join(TREE, "scripts", "package"), "--build", run.build, "--to",
                         folder)
        packages = glob.glob(f"{folder}/*.deb")
        assert len(packages) == 3 and printed in packages and "/payledger_" in printed, printed
        report = output("lintian", "--fail-on", "error", *packages)
        assert "no-manual-page" not in report, report


def licenses_in(path):
    if path.suffix in (".jar", ".whl"):
        with zipfile.ZipFile(path) as archive:
            return [archive.read(name) for name in archive.namelist() if name.endswith("/LICENSE")]
    with tarfile.open(path) as archive:
        return [archive.extractfile(one).read() for one in archive if one.name.endswith("/LICENSE")]


@case(300, long_only=True)
async def the_source_and_the_libraries_carry_the_license_text(_run):
    text = Path("/usr/share/common-licenses/Apache-2.0").read_bytes()
    version = json.loads(output("git", "-C", TREE, "show", "HEAD:package.json"))["version"]
    with tempfile.TemporaryDirectory(prefix="payledger-package-") as folder:
        done = subprocess.run([Path(TREE, "scripts/packaging/libraries"), version, folder],
                              capture_output=True, timeout=patient(280), check=False)
        assert done.returncode == 0, done
        found = {path.name: [text in one for one in licenses_in(path)]
                 for path in Path(folder).iterdir() if path.suffix != ".pom"}
        assert list(found.values()) == [[True]] * 6, found


@case(600, sanitized=False)  # the unit forbids ptrace, which the leak sanitizer needs
async def it_is_installed_updated_and_removed_without_loss(run):
    with tempfile.TemporaryDirectory(prefix="payledger-package-") as folder:
        for revision in "12":
            output("env", "DPKG_DEB_COMPRESSOR_LEVEL=0", os.path.join(TREE, "scripts", "package"),
                   "--build", run.build, "--revision", revision,
                   "--to", os.path.join(folder, "mnt"))
        with contextlib.closing(Machine(folder)) as machine:
            await install(machine)
            await pay(machine, 1)
            use_python_library(machine)
            await use_backup_timers(machine)

            before = machine.unit("MainPID")
            assert "payledger-upgrade" in machine.sh("dpkg -i /mnt/payledger_*-2_*.deb")
            machine.sh("systemctl reload payledger")
            await pay(machine, 2)
            assert machine.unit("MainPID") == before
            assert "--alone" in machine.sh("! payledger-upgrade 2>&1")  # the version is the same
            machine.sh("payledger-upgrade --alone")
            await machine.until("journalctl -u payledger | grep 'switched to the rebuilt ledger'")
            assert machine.sh(f"readlink /proc/{machine.unit('MainPID')}/exe") == \
                "/usr/bin/payledgerd"
            await pay(machine, 3)

            # The unit forbids nothing that a node needs after a crash, with a ledger to fetch.
            machine.sh(f"""{AS_USER} touch /var/lib/payledger/node2/damaged
                kill -9 {machine.unit('MainPID')}""")
            await pay(machine, 4)
            await machine.until("journalctl -u payledger | grep fetch:")

            # Nor anything that the launcher of the archive needs.
            machine.sh("""tar -xf /mnt/payledger-*.tar.gz -C /opt
                ln -sf /opt/payledger-*/bin/* /usr/bin
                payledger-upgrade --alone --no-rebuild""")
            assert machine.sh(f"readlink /proc/{machine.unit('MainPID')}/exe").startswith("/opt/")
            await pay(machine, 5)

            machine.sh("dpkg --purge payledger; ! curl http://127.0.0.1:2347/livez")
            machine.sh("dpkg -i /mnt/payledger_*-2_*.deb")
            assert "6 payments" in machine.sh(f"{AS_USER} payledgerd check {NODE} 2")

            # A node that waits for its peers can be reloaded and stopped.
            machine.sh(f"""systemctl stop 'run-*.service'
                echo NODE=2 >/etc/payledger/node
                {AS_USER} touch /var/lib/payledger/node2/damaged
                timeout 20 systemctl start payledger
                timeout 20 systemctl reload payledger
                curl http://127.0.0.1:2347/readyz | grep 'waiting for a peer'""")
            await machine.until(f"journalctl _PID={machine.unit('MainPID')} | grep reloaded")
            machine.sh("systemctl stop payledger")
            assert machine.unit("Result") == "success"
