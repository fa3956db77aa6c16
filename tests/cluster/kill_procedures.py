"""The procedures that kill_sweep.py interrupts, and the clusters that they start from."""
import asyncio
import json
import os
import pathlib
import shutil
import struct
import tarfile
import time

from book import Book
from client import payment
from cluster import Cluster, wait_until
from harness import Run
from kill_sweep import DOWN, PEER, RAFT, SMALL_LOG, VICTIM, Procedure, Scene, Trial, run_daemon
from raft_files import batches, flip
from releases import ARCHIVES, SECOND

SNAPSHOT_PAYMENTS = 280  # with PAD, their entries exceed snapshot_mb = 1
PAD = {"pad": "x" * 3900}
OLD_PAGE = b"a page of the old ledger"
BACKUP = ("backup", "--to", "backup")
RESTORE = ("restore", "--from", "backup")
ACCEPT_LOSS = ("restore", "--from", "survivor", "--accept-loss")


def folder(cluster: Cluster, number: int = VICTIM) -> pathlib.Path:
    return pathlib.Path(cluster.data_dir(number))


async def stop(cluster: Cluster) -> None:
    """Stops the nodes with equal ledgers."""
    await cluster.wait_equal()
    await asyncio.gather(*(cluster.terminate(number, 10) for number in cluster.running()))


async def pay(run: Run, scene: Scene, count: int, **more: object) -> None:
    client = await run.client(scene.cluster, await scene.cluster.wait_leader())
    items = [payment(scene.debit, scene.credit, 1, **more) for _ in range(count)]
    reply = await client.settled("payment.batch", {"mode": "independent", "items": items})
    assert all("result" in row for row in reply["results"]), reply["results"][0]
    scene.ids += [item["id"] for item in items]


async def episode(run: Run, scene: Scene, *numbers: int) -> None:
    """The nodes start, pay and stop, which adds a closed segment to their logs."""
    scene.cluster.start(*numbers)
    await pay(run, scene, 5)
    await stop(scene.cluster)


def log_end(cluster: Cluster, *numbers: int) -> int:
    """The last Raft index of these nodes, which were stopped cleanly."""
    return max(int(path.name.split("-")[1])
               for one in numbers for path in folder(cluster, one).glob("raft/0*"))


async def stop_after_snapshots(cluster: Cluster, index: int) -> None:
    """Waits until each running node has a snapshot beyond the index. A node cuts its log only after
    that file appears, and the stop waits for the cut."""
    async def taken() -> bool:
        return all(any(int(path.name.split("-")[2]) > index
                       for path in folder(cluster, one).glob("raft/snapshot-*[0-9]"))
                   for one in cluster.running())
    await wait_until(f"snapshots beyond index {index}", 20, taken)
    await stop(cluster)


async def take_snapshot(run: Run, scene: Scene, *numbers: int) -> None:
    """Afterwards, the logs of these stopped nodes no longer have any of their present entries."""
    end = log_end(scene.cluster, *numbers)
    scene.cluster.start(*numbers)
    await pay(run, scene, SNAPSHOT_PAYMENTS, metadata=PAD)
    await stop_after_snapshots(scene.cluster, end)


async def plain(run: Run, build: str | None = None) -> Scene:
    cluster = run.cluster(nodes=3, raft=SMALL_LOG)
    cluster.build = build or run.build
    cluster.format()
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    scene = Scene(cluster, book.bank, await book.customer(client), [])
    await episode(run, scene)
    return scene


async def snapshot_due(run: Run) -> Scene:
    """The next snapshot also has old segments and an old snapshot to delete."""
    scene = await plain(run)
    shutil.rmtree(folder(scene.cluster, DOWN))
    await take_snapshot(run, scene, PEER, VICTIM)
    for path in list(folder(scene.cluster).glob("raft/snapshot-*")):
        shutil.copy(path, path.with_name("snapshot-1-1-1" + path.suffix))
    scene.cluster.raft = RAFT
    scene.cluster.write_config()
    scene.cluster.start(PEER, VICTIM)
    await pay(run, scene, SNAPSHOT_PAYMENTS, metadata=PAD)
    await stop(scene.cluster)
    return scene


def checksum(data: bytes) -> int:
    value = 0
    for byte in data:
        value ^= byte << 24
        for _ in range(8):
            value = (value << 1 ^ (0x04c11db7 if value >> 31 else 0)) & 0xffffffff
    return value


async def add_uncommitted(run: Run, scene: Scene, count: int) -> None:
    """Gives the victim three segments with `count` read barriers each that no other node has. The
    first of them also has committed entries."""
    cluster = scene.cluster
    cluster.start()
    await pay(run, scene, 1)
    seq, _ = await cluster.wait_equal()
    await stop(cluster)
    end = cluster.daemon("check", "--config", cluster.config, "--node", str(VICTIM), check=True)
    term = int(end.stdout.split("log end: term ")[1].split()[0])
    path = max(folder(cluster).glob("raft/0*"))
    first, last = map(int, path.name.split("-"))
    data, now_ns = path.read_bytes(), time.time_ns()
    path.unlink()
    for _ in range(3):
        for last in range(last + 1, last + 1 + count):
            entry = struct.pack("<BBHIQQq16s48x", 2, 0, 1, 0, term, seq + 1, now_ns + last,
                                b"lost %d" % last)
            head = struct.pack("<QQB3xI", 1, term, 1, len(entry))
            data += struct.pack("<II", checksum(head), checksum(entry)) + head + entry
        path.with_name(f"{first:016}-{last:016}").write_bytes(data)
        first, data = last + 1, data[:8]


async def diverging_log(run: Run) -> Scene:
    scene = await plain(run)
    await add_uncommitted(run, scene, 2)
    await episode(run, scene, PEER, DOWN)
    return scene


async def leave_behind(run: Run, scene: Scene) -> Scene:
    await episode(run, scene, PEER, DOWN)
    await take_snapshot(run, scene, PEER, DOWN)
    return scene


async def lagging(run: Run) -> Scene:
    return await leave_behind(run, await plain(run))


async def lagging_with_long_log(run: Run) -> Scene:
    """The victim's uncommitted entries reach beyond the snapshot that replaces them."""
    scene = await plain(run)
    await add_uncommitted(run, scene, 40)
    return await leave_behind(run, scene)


async def marked_corrupt(run: Run) -> Scene:
    """The peers are ahead. After a common stop, the victim alone might have the last entry, and
    would then wait for a peer to reach it."""
    scene = await plain(run)
    await episode(run, scene, PEER, DOWN)
    (folder(scene.cluster) / "damaged").touch()
    return scene


async def flipped_entry(run: Run) -> Scene:
    """An applied entry in the victim's open segment is corrupt."""
    scene = await plain(run)
    path = max(folder(scene.cluster).glob("raft/0*")).rename(folder(scene.cluster) / "raft/open-1")
    flip(path, batches(path)[1][1])
    scene.cluster.declare_damage(VICTIM, "its log is corrupt")  # the trials repair copies
    return scene


async def earlier_format(run: Run) -> Scene:
    cluster = run.cluster(nodes=3, raft=SMALL_LOG)
    cluster.make_pki()
    cluster.write_config()
    with tarfile.open(ARCHIVES / f"{SECOND}.tar.xz") as tar:
        tar.extractall(cluster.dir)
    shutil.rmtree(folder(cluster, DOWN))
    for number in (PEER, VICTIM):
        cluster.vouch(number, check=True)
        for path in folder(cluster, number).glob("raft/open-*"):  # 8 MiB each, mostly zeros
            os.truncate(path, (len(path.read_bytes().rstrip(b"\0")) // 4096 + 2) * 4096)
    answers = json.loads(pathlib.Path(cluster.dir, "answers.json").read_text(encoding="utf-8"))
    ids = [params["id"] for method, params, reply in answers
           if method == "payment.get" and "id" in params and "result" in reply]
    return Scene(cluster, "bank:A", "shop:A", ids)


async def rebuilt(run: Run) -> Scene:
    """The victim's ledger.next/ lacks the last payments, and its ledger has an unused page."""
    scene = await plain(run)
    done = await run_daemon(scene.cluster, ("rebuild",), VICTIM, {})
    assert done.returncode == 0, done
    aside = (folder(scene.cluster) / "ledger.next").rename(folder(scene.cluster) / "aside")
    await episode(run, scene)
    aside.rename(folder(scene.cluster) / "ledger.next")
    with open(folder(scene.cluster) / "ledger/data.mdb", "r+b") as file:
        file.seek(1 << 20, os.SEEK_END)
        file.write(OLD_PAGE.ljust(4096))
    return scene


async def copied(run: Run) -> Scene:
    """The victim's directory is a copy, with a stale open segment and an earlier log."""
    scene = await plain(run)
    own = folder(scene.cluster)
    shutil.copy(own / "identity", own / "identity.copy")
    (own / "identity.copy").rename(own / "identity")
    shutil.copy(max(own.glob("raft/0*")), own / "raft/open-1")
    (own / "raft.old").mkdir()
    (own / "raft.old/earlier").touch()
    scene.cluster.declare_damage(VICTIM, "open-1 is stale")  # the trials repair copies
    return scene


async def emptied(run: Run) -> Scene:
    scene = await plain(run)
    shutil.rmtree(folder(scene.cluster))
    return scene


async def back_up(run: Run, scene: Scene) -> None:
    cluster = scene.cluster
    cluster.start()
    await pay(run, scene, 5)
    done = await run_daemon(cluster, BACKUP, VICTIM, {})
    assert done.returncode == 0, done
    await stop(cluster)


async def partly_backed_up(run: Run) -> Scene:
    scene = await plain(run)
    await back_up(run, scene)
    await episode(run, scene)
    return scene


def restore_peer(scene: Scene, command: tuple[str, ...]) -> Scene:
    """Leaves the victim without a directory, and its old one as `survivor`."""
    cluster = scene.cluster
    folder(cluster).rename(pathlib.Path(cluster.dir, "survivor"))
    shutil.rmtree(folder(cluster).parent)
    cluster.daemon(*command, "--config", cluster.config, "--node", str(PEER), check=True)
    return scene


async def backed_up(run: Run) -> Scene:
    scene = await plain(run)
    await back_up(run, scene)
    return restore_peer(scene, RESTORE)


async def survived(run: Run) -> Scene:
    return restore_peer(await plain(run), ACCEPT_LOSS)


async def standing_by(run: Run) -> Scene:
    """The victim was restored from the beginning of the backup."""
    scene = await backed_up(run)
    scene.cluster.daemon(*RESTORE, "--until-seq", "8", "--config", scene.cluster.config, "--node",
                         str(VICTIM), check=True)
    return scene


async def is_a_survivor(trial: Trial) -> None:
    """The runbook for a lost quorum accepts the log as the kill left it."""
    if " raft/" in trial.operations()[-1]:
        await trial.must("check")


async def keeps_both_logs(trial: Trial) -> None:
    trial.cluster.start(VICTIM)
    await trial.wait("the node to vote", trial.is_member)
    own = folder(trial.cluster)
    for path in [*folder(trial.scene.cluster).glob("raft/0*"), own / "earlier"]:
        assert list(own.glob(f"raft.old*/{path.name}")), f"{path.name} is gone"


async def has_switched(trial: Trial) -> None:
    """The next start ends with the rebuilt ledger, and with nothing of the old one."""
    trial.cluster.start(PEER, VICTIM)
    await trial.wait("a payment", trial.pays)
    own = folder(trial.cluster)
    assert [path.name for path in own.glob("ledger*")] == ["ledger"]
    assert OLD_PAGE not in (own / "ledger/data.mdb").read_bytes()


async def restore_backup(trial: Trial) -> None:
    trial.cluster.kill(*trial.cluster.nodes)
    shutil.rmtree(folder(trial.cluster).parent)
    for number in (PEER, VICTIM):
        await trial.must(*RESTORE, node=number)


SEGMENTS = r"raft/(#-#|snapshot|tmp)|log-cut"
# The row "snapshot" covers what libraft does at every start and election.
NOT_ROUTINE = r"^(?!.* raft/(open-|metadata))"

PROCEDURES = {
    "snapshot": Procedure(snapshot_due, "unlink raft/#-#", then=is_a_survivor),
    "truncation": Procedure(diverging_log, "unlink raft/#-#", covers=SEGMENTS, then=is_a_survivor),
    "transfer": Procedure(lagging, "unlink raft/#-#", covers=NOT_ROUTINE, then=is_a_survivor),
    "transfer over a long log": Procedure(lagging_with_long_log, "unlink raft/#-#",
                                          covers=r"raft/(#-#|snapshot)", then=is_a_survivor),
    "repair": Procedure(marked_corrupt, "unlink replay",
                        covers="damaged|(needs-state|replay|copy-index)$| ledger"),
    "repair in steps": Procedure(marked_corrupt, "rename ledger.download", exchanges=False,
                                 covers=r"^rename ledger(\.download|\.swap.*)?$"),
    "log repair": Procedure(flipped_entry, "unlink raft/#-#", covers=SEGMENTS),
    "conversion": Procedure(earlier_format, "rmdir ledger.next", covers="ledger"),
    "conversion in steps": Procedure(earlier_format, "rename ledger.next", exchanges=False,
                                     covers="^rename ledger"),
    "rebuild": Procedure(rebuilt, "create ledger.next/data.mdb", ("rebuild", "--fresh"),
                         covers=r"ledger\.next", then=has_switched),
    "switch": Procedure(rebuilt, "rmdir ledger.next", covers="ledger", then=has_switched),
    "switch in steps": Procedure(rebuilt, "rename ledger.next", exchanges=False,
                                 covers="^rename ledger", then=has_switched),
    "rejoin": Procedure(copied, "unlink doubt", covers=NOT_ROUTINE, needs=(PEER, DOWN), joins=True,
                        then=keeps_both_logs),
    "join": Procedure(emptied, "rename identity", ("join",), needs=(PEER, DOWN), joins=True,
                      runs_once=True),
    "moved": Procedure(copied, "rename identity", ("moved",)),
    "backup": Procedure(partly_backed_up, "link #-#.ledger", BACKUP, under="backup",
                        needs=(PEER, VICTIM), then=restore_backup),
    "restore": Procedure(backed_up, "rename identity", RESTORE),
    "restore --continue": Procedure(standing_by, "rename identity", (*RESTORE, "--continue"),
                                    covers="^(unlink|rmdir)|ledger|identity$"),
    "restore --accept-loss": Procedure(survived, "unlink standby", ACCEPT_LOSS, runs_once=True,
                                       covers="standby$|raft.check|identity|data.mdb"),
}
