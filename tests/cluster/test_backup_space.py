"""`check --full` shares its volume with the backup."""
import contextlib
import os
import pathlib
import signal
import subprocess

from backups import Backup
from book import Book
from client import payment
from exit_statuses import DATA_STATUS, DISK_STATUS
from harness import case
from health import problems, shown
from preload import preloaded
from small_volume import leave, volume

MIB = 1 << 20


async def with_payments(run, thousands):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster)
    book = await Book.make(client)
    account = await book.customer(client)
    for _ in range(thousands):
        await client.call("payment.batch", {"mode": "independent", "results": "refused", "items": [
            payment(book.bank, account, 1, metadata={"text": "x" * 200}) for _ in range(1000)]})
    return cluster, Backup(cluster)


@contextlib.contextmanager
def stalled(run, cluster, *arguments, **env):
    """A full check that waits in the first flush of its temporary ledger."""
    library = preloaded(run, cluster, "tests/cluster/stalled_sync.c")
    with subprocess.Popen([run.binary("payledgerd"), "check", "--full", *arguments], text=True,
                          env={**os.environ, "LD_PRELOAD": library, **env,
                               "PAYLEDGER_TEST_STALL": "ledger.check/data.mdb (deleted)"},
                          cwd=cluster.dir, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        try:
            assert any("stalled" in line for line in process.stdout)
            yield process
        finally:
            process.kill()


@case(90)
async def a_full_check_leaves_room_and_reports_a_lack_of_space(run):
    cluster, backup = await with_payments(run, 11)

    async def checked(passed):
        await shown(cluster, 1, "the check", lambda status:
                    status.get("backup_check", {}).get("passed") == passed)

    async def reported(text):
        await shown(cluster, 1, text, lambda status:
                    text in str(problems(status, "backup_check_failed")))
    with volume(cluster, 80 * MIB) as path:
        backup.dir = str(path / "backup")
        backup.add(1)
        for free in (10 * MIB, 7 * MIB, 0):  # the ledger takes about 4 MiB
            leave(path, free)
            done = backup.check("--full")
            assert done.returncode == DISK_STATUS and "free space" in done.stderr, done
            assert not os.path.exists(f"{backup.dir}/ledger.check")
            await checked(False)
            await reported("too little free space")
            leave(path, 15 * MIB)
            assert backup.check("--full").returncode == 0
            await checked(True)
        oldest = min(path.glob("backup/*.ledger"))
        oldest.rename(path / "intact")
        oldest.touch()
        leave(path, MIB)
        assert backup.check("--full").returncode == DATA_STATUS
        await reported("repair it")
        (path / "intact").rename(oldest)
        assert backup.check("--full").returncode == DISK_STATUS
        await reported("too little free space")


@case(120)
async def a_full_check_gives_way_when_the_volume_fills(run):
    cluster, backup = await with_payments(run, 130)
    waits = pathlib.Path(cluster.dir, "waits")
    waits.touch()
    with volume(cluster, 800 * MIB) as path:
        backup.dir = str(path / "backup")
        backup.add(1)
        client = await run.client(cluster)
        for _ in range(10):
            await client.call("payment.batch", {"mode": "independent", "items": [
                payment("no", "body", 1) for _ in range(1000)]})
        backup.add(1)
        with stalled(run, cluster, "--from", backup.dir, PAYLEDGER_TEST_WHILE=str(waits)) as check:
            leave(path, 35 * MIB)
            waits.unlink()
            assert "free space" in check.stdout.read() and check.wait() == DISK_STATUS


@case(60)
async def an_interrupted_full_check_leaves_no_ledger(run):
    cluster, backup = await with_payments(run, 0)
    await cluster.terminate(1)
    backup.add(1)
    for parent, arguments in ((backup.dir, ("--from", backup.dir)),
                              (cluster.data_dir(1), ("--config", cluster.config, "--node", "1"))):
        temporary = pathlib.Path(parent, "ledger.check")
        for number in (signal.SIGKILL, signal.SIGTERM):
            with stalled(run, cluster, *arguments) as check:
                check.send_signal(number)
                assert check.wait() == -number
            assert not list(temporary.glob("*"))
        assert not temporary.exists()
    assert not os.path.exists(f"{backup.dir}/checked")
