"""A node that fetches the state: what happens to its own ledger."""
import pathlib
import re
import shutil

from book import posted
from cluster import wait_until
from harness import case
from kill_procedures import episode, folder, lagging, pay, plain
from kill_sweep import DOWN, PEER, VICTIM

REAL_TIMEOUTS = True


async def logged(cluster, pattern):
    async def found():
        return re.search(pattern, cluster.log_text(VICTIM))
    return await wait_until(f"'{pattern}' in the log", 40, found)


async def has_all(run, scene):
    await scene.cluster.wait_leader(40)
    client = await run.client(scene.cluster, VICTIM)
    assert await posted(client, scene.credit) == len(scene.ids)


@case(90)
async def payments_after_an_unfinished_install_survive(run):
    """Release 0.2.0 could run on after such an install, with the old segments still there."""
    scene = await lagging(run)
    cluster, raft = scene.cluster, folder(scene.cluster) / "raft"
    old = {path: path.read_bytes() for path in raft.glob("0*")}
    cluster.start(PEER, VICTIM)
    for _ in range(60):
        await pay(run, scene, 1)
    cluster.kill(PEER, VICTIM)
    shutil.rmtree(folder(cluster, PEER))
    for path, data in old.items():
        assert not path.exists()
        path.write_bytes(data)
    survivor = shutil.copytree(folder(cluster), pathlib.Path(cluster.dir, "survivor"))
    cluster.start(DOWN, VICTIM)
    await has_all(run, scene)
    assert "is corrupt" not in cluster.log_text(VICTIM)
    cluster.kill(DOWN, VICTIM)
    shutil.rmtree(folder(cluster).parent)
    for number in (PEER, VICTIM):
        cluster.daemon("restore", "--config", cluster.config, "--node", str(number), "--from",
                       str(survivor), "--accept-loss", check=True)
    cluster.start(PEER, VICTIM)
    await has_all(run, scene)


async def ahead_of_the_only_peer(run):
    scene = await plain(run)
    await episode(run, scene, PEER, VICTIM)
    shutil.rmtree(folder(scene.cluster, PEER))
    return scene, folder(scene.cluster)


@case(90)
async def an_intact_ledger_is_not_replaced_by_an_older_one(run):
    scene, own = await ahead_of_the_only_peer(run)
    (own / "damaged").touch()
    scene.cluster.start(DOWN, VICTIM)
    await has_all(run, scene)
    assert "intact after all" in scene.cluster.log_text(VICTIM)
    assert "starting a state transfer" not in scene.cluster.log_text(VICTIM)


@case(90)
async def a_corrupt_ledger_that_is_ahead_is_preserved(run):
    scene, own = await ahead_of_the_only_peer(run)
    cluster, file = scene.cluster, own / "ledger/data.mdb"
    name = scene.credit.encode()
    file.write_bytes(file.read_bytes().replace(name, name.upper()))
    inode = file.stat().st_ino
    cluster.start(DOWN, VICTIM)
    await has_all(run, scene)  # from its log
    assert [path.stat().st_ino for path in own.glob("ledger.kept-*/data.mdb")] == [inode]


@case(90)
async def a_ledger_that_fails_the_audit_is_preserved(run):
    scene, own = await ahead_of_the_only_peer(run)
    cluster = scene.cluster
    *_, before, last = sorted(own.glob("raft/0*"))
    begin, end = map(int, before.name.split("-"))
    last.unlink()
    shutil.copy(before, before.with_name(f"{end + 1:016}-{2 * end + 1 - begin:016}"))
    inode = (own / "ledger/data.mdb").stat().st_ino
    cluster.start(DOWN, VICTIM)
    kept = pathlib.Path((await logged(cluster, r"it is preserved in (\S+)")).group(1))
    assert (kept / "data.mdb").stat().st_ino == inode
    await logged(cluster, "cannot rejoin the cluster yet")
    cluster.declare_damage(VICTIM, "does not continue the log")
