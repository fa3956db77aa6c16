"""The off-site job with a real restic and a local repository. test_runbooks.py runs its units."""
import fcntl
import json
import os
import re
import shutil
import subprocess
from datetime import datetime, timedelta, timezone
from pathlib import Path

from backups import Backup, where
from book import Book
from cluster import patient, wait_until
from command_line import pay_tool
from fake_clock import clocks
from harness import TREE, Skip, case, require_program
from health import problems, shown
from releases import SEVENTH
from runbooks import blocks, section
from subprocesses import output

SCRIPT = "scripts/packaging/payledger-off-site"
MONTHLY, ERASURE = "maintain-the-repository", "remove-erased-texts"
RESTORE = "restore-from-the-copy"


class Job:
    """The job beside node 1. The cluster's directory stands for the machine."""

    def __init__(self, run, cluster, start=True):
        if os.geteuid() != 0:
            raise Skip("the job is for root only")
        self.real = require_program("restic", "restic")
        self.run, self.cluster, self.root = run, cluster, Path(cluster.dir)
        self.etc, self.secrets = self.root / "etc", self.root / "etc-off-site"
        for directory in self.etc, self.secrets, self.root / "bin":
            directory.mkdir(0o700)
        cluster.format()
        cluster.config = cluster.write_config(
            cluster.config_text().replace('"data/', '"../data/').replace('"pki/', '"../pki/'),
            f"{self.etc}/cluster.conf")
        (self.etc / "node").write_text("NODE=1\n")
        (self.secrets / "repository").write_text(f"{self.root}/vault\n")
        (self.secrets / "password").write_text("secret\n")
        self.backup = Backup(cluster)
        if start:
            cluster.start()
        self.call("restic", "init")

    def configure(self, directory):
        (self.etc / "backup").write_text(f'DIRECTORY=/x\nDIRECTORY="{directory}" \nOFF_SITE=yes')

    def call(self, *arguments, status=0, script=f"{TREE}/{SCRIPT}"):
        return self.bash(script, "--settings", self.etc, "--user", "root", "--wait", "0",
                         *arguments, status=status)

    def bash(self, *arguments, status=0):
        done = subprocess.run(
            ["bash", *arguments], text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, timeout=patient(60), check=False,
            env={"PATH": f"{self.root}/bin:{os.path.abspath(self.run.build)}:{os.environ['PATH']}",
                 "CACHE_DIRECTORY": f"{self.root}/cache", "RESTIC_REPOSITORY": f"{self.root}/no"})
        assert done.returncode == status, done
        return done.stdout

    def disturbed(self, script, status):
        """Runs the job with a script in the place of `restic backup`, which is "$@" there."""
        wrapper = self.root / "bin/restic"
        wrapper.write_text(f'#!/bin/bash\nset -- {self.real} "$@"\n'
                           f'[[ $* == *" backup "* ]] || exec "$@"\n{script}\n')
        wrapper.chmod(0o755)
        printed = self.call(status=status)
        wrapper.unlink()
        return printed

    async def grow(self, files=1):
        client = await self.run.client(self.cluster, await self.cluster.wait_leader())
        for _ in range(files):
            await Book.make(client)
            end = self.backup.add(1)
        self.configure(self.backup.dir)
        return end

    def follow(self, anchor, status=0, host=None, block=0, ids=""):
        """Runs the page's commands as if pasted into a shell, which goes on after a failure."""
        commands = blocks(f"off-site.md#{anchor}")[block]
        for shown_there, here in (
                ("tar -C /etc -xf /root/off-site-secrets.tar", ""), ("/srv", str(self.root)),
                ("payledger:", "root:"), ("runuser -u payledger --", ""),
                ("payments-prod", host or self.cluster.name), ("1a2b3c4d 5e6f7a8b", ids),
                ("payledger-off-site", f"{TREE}/{SCRIPT} --settings {self.etc} --user root")):
            commands = commands.replace(shown_there, here)
        shutil.rmtree(self.root / "recovered", ignore_errors=True)
        return self.bash("-c", commands, status=status)

    def dated(self, time, **options):
        """Runs the job with its clock at a past time. Returns the id of its snapshot."""
        before, clock = self.ids(), self.root / "bin/date"
        clock.write_text(f'#!/bin/sh\n[ "$1" != +%s ] || set -- -d "{time}" +%s\n'
                         'exec /bin/date "$@"\n')
        clock.chmod(0o755)
        self.call(**options)
        clock.unlink()
        saved, = self.ids() - before
        return saved

    async def restore(self, seq):
        """Replaces the cluster, whose next backup goes to the same path."""
        await self.cluster.terminate(1)
        shutil.rmtree(self.cluster.data_dir(1))
        self.backup.restore(self.cluster, "--until-seq", str(seq))
        shutil.rmtree(self.backup.dir)
        self.cluster.start()

    def ids(self):
        return {path.name for path in self.root.glob("vault/snapshots/*")}

    def snapshots(self):
        return len(list(self.root.glob("vault/snapshots/*")))

    def fetched(self):
        target = self.root / "recovered"
        self.call("restic", "restore", "latest", "--target", target)
        assert Path(f"{target}{self.etc}/cluster.conf").exists()
        return where(self.cluster.daemon("check", "--from", target, "--full", check=True).stdout)

    async def shows(self, seq, number=1):
        status = await shown(self.cluster, number, f"a copy up to {seq}", lambda status:
                             "off_site" in status and status["off_site"].get("seq") == seq)
        return status["off_site"]


@case(120)
async def the_copy_follows_a_restore(run):
    cluster = run.cluster(nodes=1)
    job = Job(run, cluster)
    await cluster.wait_leader()
    assert "off-site" not in pay_tool(cluster, "status").stdout
    seq, _ = await job.grow()
    assert await job.shows(None) == {"node": 1}
    assert "off-site copy: NONE" in pay_tool(cluster, "status").stdout
    job.call()
    await job.shows(seq)
    metrics = await cluster.metrics(1)
    assert metrics["payledger_off_site_timestamp_seconds"] > 0
    assert metrics["payledger_backup_check_timestamp_seconds"] == 0, "the nightly check never ran"

    await cluster.terminate(1)
    assert "is not running" in job.call(status=75)
    shutil.rmtree(cluster.data_dir(1))
    job.backup.restore(cluster)
    assert "is not running" in job.call(status=75), "a warm standby"
    cluster.start()
    await cluster.wait_leader()
    assert "another cluster" in job.call(status=65)
    await job.shows(None)
    job.backup.dir += " [2] merged"
    await job.grow()
    (job.root / "link").symlink_to(job.backup.dir)
    job.configure(job.root / "link")
    await Book.make(await run.client(cluster, 1))  # no backup has this yet
    Path(job.backup.dir, "left.tmp").touch()
    job.call()
    digest = cluster.post(1, "ledger.digest")["result"]
    assert job.fetched() == (digest["seq"], digest["digest"])
    assert job.snapshots() == 2 and not (job.root / "recovered/left.tmp").exists()


@case(240)
async def a_snapshot_that_differs_from_the_checked_backup_is_removed(run):
    job = Job(run, run.cluster(nodes=1))
    end = await job.grow(3)
    first, middle, last = sorted(Path(job.backup.dir).glob("*.ledger"))
    for file, change, reason in (
            (first, "rm $f", "lacks seq 1,"), (middle, "rm $f", "lacks seq"),
            (last, "rm $f", "lacks seq"), (last, "ln -sf ../kept $f", "lacks seq"),
            (middle, "truncate -s 9 $f", "changed after"),
            (job.etc / "cluster.conf", "rm $f", "lacks cluster.conf")):
        assert reason in job.disturbed(
            f'f={file}; cp -p $f ../kept; {change}; "$@"; mv ../kept $f', 65), change
    whole = first.read_bytes()
    assert "changed after" in job.disturbed(f'echo x 1<>{first}; "$@"', 65)
    assert "the check of" in job.call(status=65)
    await shown(job.cluster, 1, "the failure", lambda now: problems(now, "backup_check_failed"))
    first.write_bytes(whole)
    assert "lacks seq" in job.disturbed(f'"$@" --exclude {middle}; exit 3', 65)
    assert "saved no snapshot" in job.disturbed("exit 0", 74)
    assert "outdated" in job.disturbed(f'"$@"; echo DIRECTORY=$PWD/.. >{job.etc}/backup', 65)
    job.configure(job.backup.dir)
    assert job.snapshots() == 0
    await job.shows(None)

    # A file may vanish if another covers it.
    cover = Backup(job.cluster)
    cover.dir += "-cover"
    cover.add(1)
    shutil.copy(*Path(cover.dir).glob("*.ledger"), job.backup.dir)
    job.disturbed(f'rm {middle}; "$@"; exit 3', 0)
    assert job.fetched() == end


@case(120)
async def an_idle_cluster_is_copied_but_none_without_a_quorum(run):
    cluster = run.cluster(nodes=3)
    job = Job(run, cluster)
    await cluster.wait_leader()
    seq, _ = job.backup.add(1)
    job.configure(job.backup.dir)
    job.call()
    await job.shows(seq, 2)
    seq, _ = await job.grow()
    job.call()
    before = (await job.shows(seq, 2))["time"]
    await shown(cluster, 2, "its age", lambda status: status["off_site"]["age_seconds"] > 2)
    job.call()
    await shown(cluster, 2, "a newer copy", lambda status: status["off_site"]["time"] > before)

    ahead = job.root / "bin/date"
    ahead.write_text('#!/bin/sh\n[ "$1" != +%s ] || set -- -d tomorrow +%s\nexec /bin/date "$@"\n')
    ahead.chmod(0o755)
    seq, _ = await job.grow()
    job.call()
    await job.shows(seq, 2)
    cluster.kill(2, 3)
    assert "could not be confirmed" in job.call(status=75)
    assert job.snapshots() == 4


@case(120)
async def wrong_settings_are_named(run):
    job = Job(run, run.cluster(nodes=1))
    assert "OFF_SITE=yes" in job.call(status=78)
    await job.grow()
    (job.root / "volume").mkdir()
    for directory in "volume", "volume/absent":
        job.configure(job.root / directory)
        assert "has no backup" in job.call(status=65)
    assert not any((job.root / "volume").iterdir())
    job.configure("")
    assert "absolute path" in job.call(status=78)
    job.configure(job.backup.dir)
    assert "--wait" in job.call("--wait", "soon", status=64)
    (job.secrets / "password").write_text("wrong\n")
    assert "wrong password" in job.call(status=74)
    job.secrets.chmod(0o750)
    assert "other users" in job.call(status=78)
    await job.shows(None)
    (job.etc / "backup").write_text("#OFF_SITE=yes\n")
    await shown(job.cluster, 1, "no copy", lambda status: "off_site" not in status)


@case(240)
async def locks_and_a_damaged_repository_are_handled(run):
    job = Job(run, run.cluster(nodes=1))
    await job.grow()
    other = os.open(job.secrets, os.O_RDONLY)
    fcntl.flock(other, fcntl.LOCK_EX)
    assert "another run" in job.call(status=75)
    os.close(other)
    job.disturbed('"$@"; kill -9 $PPID', -9)
    await job.shows(None)

    # This check holds its lock while it waits to open the pipe.
    pipe = job.root / "vault/index" / ("0" * 64)
    os.mkfifo(pipe)
    with subprocess.Popen(["nohup", job.real, "-q", "-r", job.root / "vault", "--no-cache", "-p",
                           job.secrets / "password", "check"], stdout=subprocess.DEVNULL) as check:
        async def locked():
            return any(len(path.name) == 64 for path in job.root.glob("vault/locks/*"))
        try:
            await wait_until("the lock", 30, locked)
            assert "already locked" in job.call(status=74)
        finally:
            check.kill()
    pipe.unlink()
    assert await locked()
    job.call()

    await job.grow()
    job.call()
    job.call("restic", "forget", "--keep-last", "1", "--prune", "--max-unused", "0")
    job.call()
    indexes = [json.loads(job.call("restic", "-q", "cat", "index", path.name))
               for path in job.root.glob("vault/index/*")]
    lost = next(pack["id"] for index in indexes for pack in index["packs"]
                if pack["blobs"][0]["type"] == "data")
    (job.root / "vault/data" / lost[:2] / lost).unlink()
    for _ in range(2):
        assert "has lost files" in job.call(status=65)


async def upgraded(run, *times):
    """A job whose repository has snapshots of release 0.6.0, and the end of its backup."""
    job = Job(run, run.cluster(nodes=1))
    script = job.root / "released"
    script.write_text(output("git", "-C", TREE, "show", f"{SEVENTH}:{SCRIPT}"))
    for time in "2024-01-01 09:00", *times:
        end = await job.grow()
        job.dated(time, script=script)
    return job, end


@case(300)
async def the_monthly_commands_keep_the_last_snapshot_of_each_history(run):
    job, (seq, _) = await upgraded(run, "2024-01-01 10:00", "2024-01-01 11:00")
    kept = job.ids()
    for hour in 12, 13:  # both restores give the same cluster id
        await job.grow()
        kept.add(job.dated(f"2024-01-01 {hour}:00"))
        await job.restore(seq)
    await job.grow()
    first = job.dated("2024-01-01 14:00")

    # A rollback of the whole machine takes the job's own files back too.
    shutil.copytree(job.root / "cache", job.root / "earlier")
    files = set(Path(job.backup.dir).glob("*.ledger"))
    await job.cluster.terminate(1)
    shutil.copytree(job.cluster.data_dir(1), job.root / "disk", ignore=lambda *_: ["identity"])
    job.cluster.start()
    await job.grow()
    kept.add(job.dated("2024-01-01 15:00"))
    await job.cluster.terminate(1)
    shutil.rmtree(Path(job.cluster.data_dir(1), "raft"))
    shutil.copytree(job.root / "disk", job.cluster.data_dir(1), dirs_exist_ok=True)
    shutil.copytree(job.root / "earlier", job.root / "cache", dirs_exist_ok=True)
    for file in set(Path(job.backup.dir).glob("*.ledger")) - files:
        file.unlink()
    job.cluster.start()

    last = []
    for time in "01 16:00", "01 17:00", "01 18:00", "09 12:00":
        end = await job.grow()
        last.append(job.dated(f"2024-01-{time}"))
    job.follow(MONTHLY)
    assert kept | {first} <= job.ids(), kept - job.ids()
    assert last[1] not in job.ids(), "a history is still thinned out"
    listed = json.loads(job.call("restic", "snapshots", "--json"))
    assert len({(one["hostname"], *one["paths"]) for one in listed}) == 1, listed
    histories = [min(one["tags"]) for one in listed if one["id"] in kept and "tags" in one]
    assert len(set(histories)) == 3, listed
    cluster_id = json.loads(pay_tool(job.cluster, "status", "--json").stdout)["cluster_id"]
    assert min(listed[-1]["tags"]).startswith(f"history-{cluster_id[:16]}-"), listed
    assert where(job.follow(RESTORE)) == end


@case(300)
async def nothing_is_deleted_before_the_kept_snapshot_is_verified(run):
    job, _ = await upgraded(run)
    for hour in 10, 11, 12:
        job.dated(f"2024-01-01 {hour}:00")
    job.call("restic", "backup", "--host", "other", job.etc)
    packs = set(job.root.glob("vault/data/*/*"))
    await job.grow()
    job.call()
    job.backup.dir += "-erased"
    end = await job.grow(8)
    job.call()
    before = job.ids()
    pack = max(set(job.root.glob("vault/data/*/*")) - packs, key=lambda one: one.stat().st_size)
    whole = pack.read_bytes()
    pack.write_bytes(bytes(min(4096, len(whole))) + whole[4096:])
    for anchor in ERASURE, MONTHLY:
        job.follow(anchor, status=1)
        assert before <= job.ids(), anchor
    pack.write_bytes(whole)

    for host in "other", "mistyped":
        job.follow(ERASURE, status=1, host=host)
    job.configure("")
    assert "absolute path" in job.follow(ERASURE, status=1)
    assert before <= job.ids()
    job.configure(job.backup.dir)
    job.follow(ERASURE)
    other, own = json.loads(job.call("restic", "snapshots", "--json"))
    assert other["hostname"] == "other" and job.backup.dir in own["paths"]
    assert where(job.follow(RESTORE)) == end


@case(240)
async def a_snapshot_dated_ahead_fails_the_job_with_a_remedy(run):
    job, (seq, _) = await upgraded(run)
    ahead = datetime.now(timezone.utc) + timedelta(days=3)
    for host in job.cluster.name, "other":
        job.call("restic", "backup", "--host", host, "--time", f"{ahead:%F %T}", job.backup.dir)
    end = await job.grow()
    printed = job.call(status=65)
    assert job.snapshots() == 4
    assert Path(job.cluster.data_dir(1), "off-site").read_text().split()[1] == str(seq)
    before = job.ids()
    job.follow(ERASURE, status=1)
    job.follow(MONTHLY)
    assert before <= job.ids()
    job.call(*re.search("'payledger-off-site (.*?)'", printed)[1].split())
    assert where(job.follow(RESTORE)) == end
    job.call()
    await job.shows(end[0])


@case(240)
async def a_restore_needs_no_write_access(run):
    job, end = await upgraded(run)
    vault = job.root / "vault"
    pipe = vault / "index" / ("0" * 64)
    os.mkfifo(pipe)
    with subprocess.Popen([job.real, "-q", "-r", vault, "--no-cache", "-p",
                           job.secrets / "password", "check"], stdout=subprocess.DEVNULL) as check:
        async def locked():
            return any(len(path.name) == 64 for path in vault.glob("locks/*"))
        try:
            await wait_until("the lock", 30, locked)
        finally:
            check.kill()
    pipe.unlink()
    printed = job.follow(RESTORE)
    assert where(printed) == end and "1 snapshots" in printed, printed
    job.call("restic", "unlock")
    output("mount", "--bind", "--read-only", vault, vault)
    try:
        printed = job.follow(RESTORE)
    finally:
        output("umount", "--lazy", vault)
    assert where(printed) == end and "1 snapshots" in printed, printed


def age_s(job, snapshot):
    listed, = json.loads(job.call("restic", "snapshots", "--json", snapshot))
    return (datetime.now(timezone.utc) - datetime.fromisoformat(listed["time"])).total_seconds()


@case(120)
async def a_time_zone_in_the_environment_file_misdates_no_snapshot(run):
    job = Job(run, run.cluster(nodes=1))
    (job.secrets / "environment").write_text("TZ=America/New_York\n")
    await job.grow()
    job.call()
    saved, = job.ids()
    assert abs(age_s(job, saved)) < 600


async def job_with_clocks(run):
    """A job in a cluster of three, and the function that sets a node's clock."""
    cluster = run.cluster(nodes=3)
    job = Job(run, cluster, start=False)
    environment, shift = clocks(run, cluster)
    for number in cluster.nodes:
        cluster.start(number, env=environment(number))
    return job, shift


@case(180, sanitized=False)  # the clocks are preloaded
async def ledger_time_replaces_a_clock_that_is_behind(run):
    job, shift = await job_with_clocks(run)
    await job.grow()
    job.call()
    shift(1, -7200)
    end = await job.grow()
    assert abs(age_s(job, job.dated("2 hours ago"))) < 600
    assert where(job.follow(RESTORE)) == end
    for number in job.cluster.nodes:
        await job.shows(end[0], number)
        await shown(job.cluster, number, "its age",
                    lambda status: 0 < status["off_site"]["age_seconds"] < 600)


@case(180, sanitized=False)
async def a_ledger_time_that_stands_still_replaces_no_clock(run):
    job, shift = await job_with_clocks(run)
    await job.cluster.wait_leader()

    async def clocks_show(seconds):
        for number in job.cluster.nodes:
            shift(number, seconds)

        async def followed():
            clock = job.cluster.post(await job.cluster.wait_leader(), "cluster.clock")["result"]
            ahead = datetime.fromisoformat(clock["time"]) - datetime.now(timezone.utc)
            return abs(ahead.total_seconds() - seconds) < 600
        await wait_until("ledger time to follow", 60, followed)

    await clocks_show(7200)
    await job.grow()
    await clocks_show(0)
    end = await job.grow()
    assert abs(age_s(job, job.dated("now"))) < 600
    await job.shows(end[0], 2)


@case(240)
async def the_snapshots_of_a_drill_are_only_forgotten(run):
    job = Job(run, run.cluster(nodes=1))
    end = await job.grow()
    job.call()
    drill = Job(run, run.cluster(nodes=1, name="drill"), start=False)
    shutil.rmtree(drill.cluster.data_dir(1))
    job.backup.restore(drill.cluster)
    drill.cluster.start()
    (drill.secrets / "repository").write_text(f"{job.root}/vault\n")
    assert (await drill.grow())[0] > end[0]
    drill.call()

    listed = job.follow(ERASURE)
    ids = re.findall(r"^(\w{8}) .* drill ", listed.rpartition("\nID ")[2], re.M)
    assert len(ids) == 1, listed
    row, = (line for line in section(f"off-site.md#{ERASURE}").splitlines() if "drill" in line)
    assert "Only forget" in row and "recover" not in row.lower(), row
    job.follow(ERASURE, block=1, ids=" ".join(ids))
    own, = json.loads(job.call("restic", "snapshots", "--json"))
    assert own["hostname"] == job.cluster.name
    assert where(job.follow(RESTORE)) == end
