"""The off-site job with a real restic and a local repository. test_runbooks.py runs its units."""
import fcntl
import json
import os
import shutil
import subprocess
from pathlib import Path

from backups import Backup, where
from book import Book
from cluster import patient, wait_until
from command_line import pay_tool
from harness import TREE, Skip, case, require_program
from health import problems, shown


class Job:
    """The job beside node 1. The cluster's directory stands for the machine."""

    def __init__(self, run, cluster):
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
        cluster.start()
        self.call("restic", "init")

    def configure(self, directory):
        (self.etc / "backup").write_text(f'DIRECTORY=/x\nDIRECTORY="{directory}" \nOFF_SITE=yes')

    def call(self, *arguments, status=0):
        done = subprocess.run(
            [f"{TREE}/scripts/packaging/payledger-off-site", "--settings", self.etc, "--user",
             "root", "--wait", "0", *arguments], text=True, stdout=subprocess.PIPE,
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
