"""A node that fetches the state: what happens to its own ledger, and to a copy that lacks space."""
import os
import pathlib
import re
import shutil
import subprocess

from book import check_cluster, posted
from cluster import wait_until
from harness import Skip, case
from kill_procedures import PAD, episode, folder, lagging, pay, plain, stop
from kill_sweep import DOWN, PEER, VICTIM
from releases import SECOND, release_build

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


async def upgraded_and_behind(run):
    """The peers run an earlier store format. The victim is stopped, and too far behind them."""
    scene = await plain(run, release_build(SECOND))
    scene.cluster.start(PEER, DOWN)
    for _ in range(15):
        await pay(run, scene, 300, metadata=PAD)
    await stop(scene.cluster)
    scene.cluster.start(PEER, DOWN)
    await scene.cluster.wait_leader()
    scene.cluster.build = run.build
    return scene


@case(120)
async def a_copy_without_space_for_its_conversion_waits(run):
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
        raise Skip("a file system of its own can be mounted by root only")
    scene = await upgraded_and_behind(run)
    cluster, own = scene.cluster, folder(scene.cluster)
    free = (folder(cluster, PEER) / "ledger/data.mdb").stat().st_size * 3 // 2
    (own / "damaged").touch()  # so that it fetches before libraft allocates its segments
    script = (f"mv {own} {own}.old && mkdir {own} && mount -t tmpfs -o size=400m none {own} && "
              f"cp -a {own}.old/. {own} && "
              f"{run.binary('payledgerd')} moved --config {cluster.config} --node {VICTIM} && "
              f"fallocate -l $(($(stat -f -c '%a * %S' {own}) - {free})) {own}/balloon && "
              'exec "$@"')
    cluster.start(VICTIM, prefix=["unshare", "-m", "sh", "-c", script, "sh"])
    told = await logged(cluster, r"not enough disk space .* needs (\d+) MB, and \S+ has (\d+)\.")
    assert int(told.group(1)) > int(told.group(2)) >= free // 10**6 - 1, told

    async def waits():
        return b"waiting for disk space" in cluster.http(VICTIM, "GET", "/readyz")[2]
    await wait_until("/readyz to name the cause", 10, waits)
    os.unlink(f"/proc/{cluster.nodes[VICTIM].process.pid}/root{own}/balloon")
    await has_all(run, scene)
    said = cluster.log_text(VICTIM)
    assert said.count("starting a state transfer") == 2, said
    assert not re.search("transferred .* corrupt", said), said


@case(120)
async def a_copy_that_outgrows_the_map_is_not_called_corrupt(run):
    scene = await upgraded_and_behind(run)
    cluster = scene.cluster
    small = cluster.config_text().replace("map_mb = 2048", "map_mb = 16")
    cluster.start(VICTIM, config=cluster.write_config(small, cluster.config + ".small"))
    await logged(cluster, "does not fit into map_mb = 16 .* raise map_mb")
    assert "corrupt" not in cluster.log_text(VICTIM)
    assert (await cluster.terminate(VICTIM))[0] == 0
    cluster.start(VICTIM)
    await logged(cluster, "the transferred ledger is intact")
    await has_all(run, scene)
    await check_cluster(cluster)
