"""A node knows which disks hold its backup, and whether its own has room for a repair."""
import contextlib
import os
import subprocess
import tempfile
from pathlib import Path

from backups import Backup
from book import Book
from cluster import wait_until
from harness import Skip, case, require_program
from health import problems, shown

IMAGE_BYTES = 512 << 20


def call(*words):
    subprocess.run(list(map(str, words)), check=True, capture_output=True)


@contextlib.contextmanager
def mounted(image, place, kind):
    require_program(f"mkfs.{kind}", "btrfs-progs")
    if os.geteuid() != 0:
        raise Skip("mounting needs root")
    call("truncate", "--size", IMAGE_BYTES, image)
    call(f"mkfs.{kind}", image)
    place.mkdir()
    call("mount", "-o", "loop", image, place)
    try:
        yield place
    finally:
        call("umount", "--lazy", place)


@contextlib.asynccontextmanager
async def node_on(run, kind, **options):
    """Yields a cluster whose only node has a file system to itself, and its mount point."""
    cluster = run.cluster(nodes=1, **options)
    with tempfile.TemporaryDirectory() as folder, \
            mounted(Path(folder, "image"), Path(cluster.data_dir(1)).parent, kind) as disk:
        cluster.format()
        cluster.start()
        try:
            await cluster.wait_leader()
            await Book.make(await run.client(cluster))
            yield cluster, disk
        finally:
            cluster.kill(1)


@case(90)
async def a_subvolume_or_an_image_is_not_another_disk(run):
    async def is_apart(place):
        backup = Backup(cluster)
        backup.dir = str(place / "backup")
        backup.add(1)

        async def noted():
            now = await cluster.metrics(1)
            return now["payledger_backup_timestamp_seconds"] > 0 and now
        found = await wait_until("the backup in the metrics", 30, noted)
        return found["payledger_backup_apart_timestamp_seconds"] > 0

    async with node_on(run, "btrfs") as (cluster, disk):
        call("btrfs", "subvolume", "create", disk / "volume")
        assert not await is_apart(disk / "volume")
    async with node_on(run, "btrfs") as (cluster, disk):
        with mounted(disk / "image", disk / "inner", "ext4") as inner:
            assert not await is_apart(inner)
    async with node_on(run, "btrfs") as (cluster, disk):
        with mounted(Path(cluster.dir, "image"), Path(cluster.dir, "other"), "btrfs") as other:
            assert await is_apart(other)


@case(60)
async def an_overlay_is_not_another_disk(run):
    async with node_on(run, "ext4") as (cluster, disk):
        for name in "lower", "upper", "work", "merged":
            (disk / name).mkdir()
        call("mount", "-t", "overlay", "overlay", disk / "merged", "-o",
             f"lowerdir={disk}/lower,upperdir={disk}/upper,workdir={disk}/work")
        try:
            backup = Backup(cluster)
            backup.dir = str(disk / "merged/backup")
            backup.add(1)
        finally:
            call("umount", disk / "merged")
        await shown(cluster, 1, "the notice", lambda now: problems(now, "backup_same_disk"))


@case(120)
async def a_lack_of_room_for_a_repair_is_only_a_notice(run):
    async with node_on(run, "ext4", top="disk_reserve_mb = 8") as (cluster, disk):
        while (await cluster.metrics(1))["payledger_ledger_bytes"] < 48 << 20:
            cluster.tool("bench", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}", "--shape",
                         "order", "--payments", "100", "--connections", "1", "--seconds", "1")
        assert not problems(await cluster.status(1), "no_repair_room")
        free = os.statvfs(disk)
        call("fallocate", "--length", free.f_bavail * free.f_frsize - (40 << 20), disk / "filler")
        await shown(cluster, 1, "the notice", lambda now: problems(now, "no_repair_room"))
        done = cluster.tool("status", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
        assert "second ledger" in done.stdout, done
        (disk / "filler").unlink()
        await shown(cluster, 1, "its end", lambda now: not problems(now, "no_repair_room"))
