"""`backup --merge` through the real programs. The unit test of backup_merge.c covers each rule."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from backups import Backup, prepared, where
from book import Book
from client import payment
from cluster import patient, wait_until
from exit_statuses import AGAIN_STATUS, DATA_STATUS, DISK_STATUS
from fake_clock import DAY_S, clocks
from harness import TREE, Skip, case, require_program
from health import shown
from preload import preloaded
from releases import TENTH, release_build
from small_volume import leave, volume


class Aging(Backup):
    """The backup of a cluster whose days pass quickly."""

    def __init__(self, run, nodes=1, build=None):
        super().__init__(run.cluster(nodes=nodes))
        self.run, self.build = run, build
        environment, self.shift = clocks(run, self.cluster)
        self.env = environment(1)
        self.offset_s = DAY_S // 2 - int(time.time()) % DAY_S  # no test crosses midnight
        self.book = self.account = self.client = None
        self.cluster.build = build or run.build
        self.cluster.format()
        self.cluster.build = run.build

    async def next_day(self):
        """A running node would wait 10 s before it believed its clock."""
        for number in self.cluster.running():
            await self.cluster.terminate(number)
        self.offset_s += DAY_S + 600
        self.shift(1, self.offset_s)
        self.cluster.start(env=self.env, build=self.build)
        self.client = await self.run.client(self.cluster, await self.cluster.wait_leader())
        self.book = self.book or await Book.make(self.client)
        self.account = self.account or await self.book.customer(self.client)

    async def pay(self, text="nobody"):
        return await self.client.call("payment.create", payment(
            self.book.bank, self.account, 1, metadata={"name": text}))

    async def erase(self, paid):
        await self.client.call("metadata.erase",
                               {"record": paid["seq"], "record_time": paid["time"]})

    async def fill(self, count):
        paid = []
        for _ in range(count):
            paid.append(await self.pay())
            self.add(1, env=self.env)
        return paid

    def merge(self, status=0, **env):
        done = self.cluster.daemon("backup", "--config", self.cluster.config, "--node", "1", "--to",
                                   self.dir, "--merge", env={**self.env, **env})
        assert status in (None, done.returncode), done
        return done

    def files(self):
        return sorted(pathlib.Path(self.dir).glob("*.ledger"))

    def reset(self, source):
        shutil.rmtree(self.dir)
        shutil.copytree(source, self.dir)


def restored(cluster, source, *options):
    shutil.rmtree(cluster.data_dir(1), ignore_errors=True)
    return cluster.daemon("restore", "--config", cluster.config, "--node", "1", "--from", source,
                          *options, check=True).stdout


@case(120)
async def every_point_restores_as_before(run):
    backup = Aging(run)
    await backup.next_day()
    early = await backup.pay("erased early")
    await backup.erase(early)
    paid = await backup.fill(2)
    standbys = [prepared(run, nodes=1) for _ in range(2)]
    for standby in standbys:
        backup.restore(standby)
    paid += await backup.fill(1)
    await backup.next_day()
    await backup.erase(paid[0])
    end = backup.add(1, env=backup.env)
    small = backup.files()
    assert len(small) == 4, "nothing is merged without the option"
    plain = shutil.copytree(backup.dir, f"{backup.dir}.plain")
    assert "merged 3 files into 1, deleted 0" in backup.merge().stdout
    cover, = set(backup.files()) - set(small)
    content, about = cover.read_bytes(), cover.stat()
    assert b"erased early" not in content

    cover.write_bytes(content[:-1])
    done = backup.check()
    assert done.returncode == DATA_STATUS and cover.name in done.stderr, done
    assert backup.restore(standbys[0], "--continue") == end
    cover.write_bytes(content)
    os.utime(cover, ns=(about.st_atime_ns, about.st_mtime_ns))

    await backup.next_day()
    assert "deleted 3" in backup.merge().stdout
    assert backup.files() == [cover, small[-1]]
    done = backup.check("--full")
    assert where(done.stdout) == end and not done.stderr, done
    assert backup.restore(standbys[1], "--continue") == end
    points = [("--until", one["time"]) for one in paid]
    points += [("--until-seq", str(seq)) for seq in range(run.rounds(end[0] - 1, 1), end[0] + 1)]
    for point in points:
        assert restored(standbys[0], backup.dir, *point) == restored(standbys[0], plain, *point)


@case(120)
async def the_last_release_reads_and_continues_a_merged_backup(run):
    backup = Aging(run, build=release_build(TENTH))
    await backup.next_day()
    await backup.fill(3)
    old = prepared(run, nodes=1)
    old.build = backup.build
    for text in ("merged 3", "deleted 3"):
        await backup.next_day()
        assert text in backup.merge().stdout
        backup.cluster.build = backup.build
        paid, = await backup.fill(1)
        assert where(backup.check("--full").stdout) == where(restored(old, backup.dir))
        assert backup.restore(old, "--continue")[0] == paid["seq"]
        backup.cluster.build = run.build


async def with_both_steps_due(run, **options):
    """Returns the backup and a copy. The next run deletes one day, and merges another."""
    backup = Aging(run, **options)
    for _ in range(2):
        await backup.next_day()
        await backup.fill(3)
    backup.merge()
    await backup.next_day()
    await backup.fill(1)
    return backup, shutil.copytree(backup.dir, f"{backup.dir}.due")


@case(120)
async def nothing_changes_without_a_quorum(run):
    backup, _ = await with_both_steps_due(run, nodes=3)
    before = backup.files()
    backup.cluster.kill(2, 3)
    backup.merge(AGAIN_STATUS)
    assert backup.files() == before
    await backup.next_day()
    assert "merged 3 files into 1, deleted 3" in backup.merge().stdout


@case(120)
async def a_merge_warning_reaches_the_metrics(run):
    backup = Aging(run)
    await backup.next_day()
    await backup.fill(4)
    await backup.next_day()
    name = "payledger_backup_merge_warning_timestamp_seconds"
    assert (await backup.cluster.metrics(1))[name] == 0
    backup.files()[0].write_bytes(b"corrupt")
    assert "not merged" in backup.merge().stderr
    paid = await backup.pay()
    assert not backup.merge().stderr, "the next attempt is tomorrow"
    await shown(backup.cluster, 1, "the later run",
                lambda status: status.get("backup", {}).get("seq") == paid["seq"])
    assert (await backup.cluster.metrics(1))[name] > time.time()


@case(120)
async def a_kill_after_any_step_loses_nothing(run):
    backup, due = await with_both_steps_due(run)
    end = where(backup.check().stdout)
    trace = pathlib.Path(backup.cluster.dir, "trace")
    killer = preloaded(run, backup.cluster, "tests/cluster/kill_after.c")
    env = {"LD_PRELOAD": f"{backup.env['LD_PRELOAD']} {killer}", "PAYLEDGER_TEST_TRACE": str(trace),
           "PAYLEDGER_TEST_UNDER": os.path.realpath(backup.dir)}
    assert "merged 3 files into 1, deleted 3" in backup.merge(**env).stdout
    steps = trace.read_text().splitlines()
    for index, step in enumerate(steps):
        backup.reset(due)
        trace.unlink()
        backup.merge(-signal.SIGKILL, **env, PAYLEDGER_TEST_KILL_AFTER=step,
                     PAYLEDGER_TEST_KILL_COUNT=str(steps[:index + 1].count(step)))
        assert where(backup.check("--full").stdout) == end, step
        assert not backup.merge().stderr and where(backup.check().stdout) == end, step
    run.note(f"{len(steps)} kills")


@case(120)
async def a_full_volume_gets_room_from_its_covered_files(run):
    backup, due = await with_both_steps_due(run)
    paid = await backup.pay()
    with volume(backup.cluster, 1 << 20) as path:
        backup.dir = str(shutil.copytree(due, path / "backup"))
        leave(path, 0)
        assert "deleted 3" in backup.merge(DISK_STATUS).stdout
        backup.merge()
        assert where(backup.check().stdout)[0] == paid["seq"]


@case(240)
async def a_power_cut_in_any_flush_loses_nothing(run):
    if os.geteuid() != 0 or not all(map(os.path.exists, ("/dev/fuse", "/dev/loop-control"))):
        raise Skip("only root can mount a disk, with FUSE and a loop device")
    sys.path.insert(0, os.path.join(TREE, "jepsen"))
    from jepsen.disk import Disk
    backup, due = await with_both_steps_due(run)
    end = where(backup.check().stdout)
    mount = os.path.join(backup.cluster.dir, "volume")
    with contextlib.closing(Disk(mount, mount, 64, 1)) as disk:
        backup.dir = shutil.copytree(due, f"{mount}/backup")
        for flush in range(1, 100):
            backup.reset(due)
            disk.orderly()
            disk.child.ask(f"cut-at {flush} 50")
            done = backup.merge(None)
            was_cut = "cut=1" in disk.child.ask("stats")
            disk.revive()
            assert where(backup.check().stdout) == end, flush
            if not was_cut:
                break
        assert flush > 5 and "merged 3 files into 1, deleted 3" in done.stdout, (flush, done)
        run.note(f"{flush} cuts")


@case(120)
async def programs_that_listed_the_deleted_files_end_with_a_whole_backup(run):
    backup, due = await with_both_steps_due(run)
    end = where(backup.check().stdout)
    directory = pathlib.Path(backup.cluster.dir)
    log = directory / "strace"
    restic = [require_program("restic", "restic"), "--no-cache", "--repo", directory / "repository",
              "--password-command", "echo test"]
    subprocess.run([*restic, "init"], check=True, capture_output=True)

    async def interrupted(command, first):
        """Stops the command at its first look at that file, while covered files are deleted."""
        log.write_text("")
        with subprocess.Popen([require_program("strace", "strace"), "-fo", log, "-P", first,
                               "-E", "LSAN_OPTIONS=detect_leaks=0",  # it fails in a traced process
                               "-e", "inject=openat:signal=STOP:when=1", *command], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              start_new_session=True) as process:
            async def stopped():
                return "stopped by SIGSTOP" in log.read_text()
            try:
                await wait_until("the program to stop", 30, stopped)
                shutil.copytree(due, backup.dir, dirs_exist_ok=True)
                assert "deleted 3" in backup.merge().stdout
            finally:
                os.killpg(process.pid, signal.SIGCONT)
            return process.communicate(timeout=patient(30))[0], process.returncode

    first, cover = backup.files()[:2]
    printed, status = await interrupted([*restic, "backup", backup.dir], first)
    assert status in (0, 3), printed
    run.note(f"restic exits with status {status}")
    subprocess.run([*restic, "restore", "latest", "--target", directory / "copy"], check=True,
                   capture_output=True)
    other = prepared(run, nodes=1)
    assert where(restored(other, f"{directory}/copy{backup.dir}")) == end

    # This reader is slower than a day, or its copy is updated: it has not seen the cover.
    backup.reset(due)
    cover.unlink()
    printed, status = await interrupted(
        [run.binary("payledgerd"), "check", "--from", backup.dir, "--full"], first)
    assert status == 0 and where(printed) == end, printed
