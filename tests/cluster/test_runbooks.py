"""The runbooks' own commands, on machines with the Debian package and a real systemd.

The machines share a private loopback interface, which has the manual's addresses. sshd and
needrestart come from apt's mirror and are installed only there, since both would affect the host.
"""
import contextlib
import json
import re
import shutil
import tempfile
from pathlib import Path

from harness import TREE, case, require_program
from machines import Machine
from runbooks import blocks, section
from subprocesses import output

NODES = (1, 2, 3)
CLIENT = """export HOME=/root PAYLEDGER_CA=/etc/payledger/pki/ca.pem
    export PAYLEDGER_NODES=10.0.0.1:2346,10.0.0.2:2346,10.0.0.3:2346
    payledger --timeout 30000"""


class Site:
    """The nodes' machines, and the other site. Each new machine gets the files of `self.kept`."""

    def __init__(self, run, stack, *packages):
        self.stack = stack
        self.dir = stack.enter_context(tempfile.TemporaryDirectory(prefix="payledger-runbooks-"))
        self.kept = Path(self.dir, "kept")
        (self.kept / "debian/partial").mkdir(parents=True)
        output("apt-get", "install", "-y", "--download-only", "--reinstall",
               "--no-install-recommends", "-o", "Debug::NoLocking=1",
               "-o", f"Dir::Cache::archives={self.kept}/debian", *packages)
        output(f"{TREE}/scripts/package", "--build", run.build, "--to", self.kept)
        configuration, pki, _ = blocks("install.md#start-the-cluster")
        (self.kept / "cluster.conf").write_text(configuration)
        output("sh", "-ec", f'PATH=$0:$PATH; cd "$1"; {pki}', Path(run.build).resolve(), self.kept)
        self.vault = None
        self.vault = self.machine()
        self.vault.sh("for n in 1 2 3; do ip address add 10.0.0.$n/32 dev lo; done")
        self.nodes = {}

    def machine(self):
        folder = tempfile.mkdtemp(dir=self.dir)
        shutil.copytree(self.kept, f"{folder}/mnt")
        machine = self.stack.enter_context(contextlib.closing(Machine(folder, beside=self.vault)))
        machine.sh("""mount -t tmpfs -o mode=700 tmpfs /root
            echo 127.0.0.1 localhost vault.example.com >/etc/hosts
            dpkg --force-unsafe-io --no-triggers -i /mnt/payledger_*.deb
            [ ! -e /mnt/key ] || install -D -m 600 -t /root/.config/payledger /mnt/key
            [ ! -e /mnt/off-site-secrets.tar ] || cp /mnt/off-site-secrets.tar /root""")
        return machine

    def keep(self, path):
        shutil.copy(f"/proc/{self.nodes[1].first()}/root{path}", self.kept)

    def configure(self, number, origin="/mnt"):
        self.nodes[number].sh(f"""cp {origin}/cluster.conf /etc/payledger
            cp /mnt/pki/ca.pem /mnt/pki/node{number}.* /etc/payledger/pki
            {blocks("install.md#configure-the-machine", number)[0]}""")

    async def enable(self, *numbers):
        for number in numbers:
            self.nodes[number].sh(blocks("install.md#enable-the-services")[0])
        await self.shows("any one node may fail")

    async def install(self):
        for number in NODES:
            self.nodes[number] = self.machine()
            self.configure(number)
            self.nodes[number].sh(blocks("install.md#start-the-cluster", number)[2])
        await self.enable(*NODES)

    def back_up(self, directory="/backup/payledger"):
        self.nodes[1].sh(
            blocks("backup.md#systemd-timers")[0].replace("/backup/payledger", directory))

    def start_job(self):
        self.nodes[1].sh("".join(blocks("off-site.md#start-the-job")))

    async def restore(self, origin):
        for number, machine in self.nodes.items():
            machine.sh(re.sub(r"--from .*", f"--from {origin}",
                              blocks("backup.md#restore", number)[0]))
        await self.enable(*NODES)

    async def shows(self, text):
        await self.nodes[1].until(f"{CLIENT} status | grep '{text}'")

    async def works_after_a_reboot(self, euros):
        """Pays one more euro, which the timers alone must take to the other site."""
        first = self.nodes[1]
        listed = first.sh(blocks("install.md#enable-the-services")[1])
        assert re.findall(r"^payledger\S+ +(\w+)", listed, re.M) == ["enabled"] * 4, listed
        for machine in self.nodes.values():
            machine.reboot()
        await self.shows("any one node may fail")
        await first.until("""for job in backup backup-check off-site; do
            systemctl is-active payledger-$job.timer; done""")
        paid = first.sh(f"{CLIENT} pay bank shop '1.00 EUR'")
        assert re.search(rf"^shop +{euros}\.00 ", paid, re.M), paid
        seq = json.loads(first.sh(f"{CLIENT} call ledger.digest"))["seq"]
        hurry = "/run/systemd/system/payledger-off-site.timer.d"
        first.sh(f"""mkdir {hurry}
            printf '[Timer]\\nOnCalendar=*:*:0/5\\n' >{hurry}/soon.conf
            systemctl daemon-reload""")
        await self.shows(f"off-site copy: .* up to seq {seq},")
        first.sh(f"rm -r {hurry}; systemctl daemon-reload; systemctl start payledger-off-site")
        first.sh("systemctl start payledger-backup")
        await self.shows("last backup check: passed")


def set_up_the_copy(site):
    first = site.nodes[1]
    site.vault.sh("""DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io -i /mnt/debian/*.deb
        useradd --create-home --password '*' vault
        systemctl start ssh""")
    secrets, repository = blocks("off-site.md#set-up-the-copy")
    fingerprint = first.sh(secrets).split()[1]
    site.vault.sh(f"""ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub | grep -F '{fingerprint}'
        mkdir ~vault/.ssh
        echo '{first.sh("cat /etc/payledger-off-site/ssh_key.pub")}' >~vault/.ssh/authorized_keys
        """)
    first.sh(repository)
    first.sh(secrets)  # again, which must keep the password and the key
    first.sh("payledger-off-site restic snapshots")
    first.sh("! runuser -u payledger -- cat /etc/payledger-off-site/password")
    site.keep("/root/off-site-secrets.tar")
    site.keep("/root/.config/payledger/key")


async def replace_the_machine_that_backs_up(site):
    site.nodes[1].close()
    site.nodes[1] = site.machine()
    site.configure(1)
    site.nodes[1].sh(blocks("members.md#replace-a-failed-node")[0])
    await site.enable(1)
    site.back_up()
    site.start_job()


async def restore_on_the_same_machines(site):
    for number, machine in site.nodes.items():
        machine.sh(f"""systemctl disable --now payledger
            mv /var/lib/payledger/node{number} /var/lib/payledger/old""")
        if number != 1:
            output("cp", "-a", f"/proc/{site.nodes[1].first()}/root/backup",
                   f"/proc/{machine.first()}/root/")
    await site.restore("/backup/payledger")
    site.nodes[1].sh("! systemctl start payledger-off-site")
    await site.shows("off-site copy: NONE")
    site.back_up("/backup/second")


async def restore_from_the_copy(site):
    for machine in site.nodes.values():
        machine.close()
    for number in NODES:
        site.nodes[number] = site.machine()
        site.nodes[number].sh(blocks("off-site.md#restore-from-the-copy")[0])
        site.configure(number, "/srv/recovered/etc/payledger")
    await site.restore("/srv/recovered")
    site.back_up()
    site.start_job()


async def restore_from_a_survivor(site):
    for number, machine in site.nodes.items():
        machine.sh(f"""systemctl disable --now payledger
            mv /var/lib/payledger/node{number} /var/lib/payledger/old""")
    for number, machine in site.nodes.items():
        output("cp", "-a", f"/proc/{site.nodes[1].first()}/root/var/lib/payledger/old",
               f"/proc/{machine.first()}/root/var/tmp/survivor")
        machine.sh(blocks("recovery.md#loss-of-quorum", number)[1])
    await site.enable(*NODES)
    site.back_up("/backup/third")


@case(600, sanitized=False)  # the unit forbids ptrace, which the leak sanitizer needs
async def replaced_and_restored_machines_work_after_a_reboot(run):
    require_program("restic", "restic")
    require_program("ssh", "openssh-client")
    with contextlib.ExitStack() as stack:
        site = Site(run, stack, "openssh-server")
        await site.install()
        site.nodes[1].sh("export HOME=/root\n" + "".join(
            blocks("install.md#require-authentication-and-make-a-first-payment")))
        site.back_up()
        set_up_the_copy(site)
        site.start_job()

        await replace_the_machine_that_backs_up(site)
        await site.works_after_a_reboot(2)
        await restore_on_the_same_machines(site)
        await site.works_after_a_reboot(3)

        site.nodes[1].sh(blocks("off-site.md#maintain-the-repository")[0])
        site.nodes[1].sh(blocks("off-site.md#remove-erased-texts")[0])
        left = site.nodes[1].sh("payledger-off-site restic snapshots")
        assert "/backup/second" in left and "/backup/payledger" not in left, left
        site.vault.sh("! grep -r paylARCH ~vault/payledger")
        await restore_from_the_copy(site)
        await site.works_after_a_reboot(4)
        await restore_from_a_survivor(site)
        await site.works_after_a_reboot(5)


@case(300, sanitized=False)  # as above
async def needrestart_reports_a_node_without_restarting_it(run):
    with contextlib.ExitStack() as stack:
        site = Site(run, stack, "needrestart")
        await site.install()
        machine = site.nodes[1]
        machine.sh("dpkg --force-unsafe-io -i /mnt/debian/*.deb")
        update = """library=$(realpath /usr/lib/*/liblmdb.so.0)
            cp $library $library.new
            mv $library.new $library
            needrestart -l -r a 2>&1"""
        before = machine.unit("MainPID")
        printed = machine.sh(update)
        assert "payledger.service" in printed.partition("deferred")[2], printed
        assert machine.unit("MainPID") == before
        machine.sh("systemctl restart payledger")
        assert "payledger" not in machine.sh("needrestart -l -b")

        before = machine.unit("MainPID")
        machine.sh(f"rm /etc/needrestart/conf.d/payledger.conf; {update}")
        assert machine.unit("MainPID") != before, "without the setting, it restarts the node"


@case()
async def every_runbook_that_creates_a_node_links_both_parts(_run):
    for link in ("backup.md#restore", "backup.md#keep-a-warm-standby", "recovery.md#loss-of-quorum",
                 "members.md#replace-a-failed-node", "members.md#grow-from-one-node-to-three",
                 "members.md#grow-from-three-nodes-to-five", "../guides/migrate.md#switch-over",
                 "upgrade-format-3.md#import-the-ledger"):
        assert re.search("#prepare-a-machine.*#enable-the-services", section(link), re.S), link
