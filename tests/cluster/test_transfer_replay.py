"""The replay of a confirmed journal: a crash, a corrupt file and a full disk."""
import os
import shutil
import subprocess

from cluster import wait_until
from harness import Skip, case
from journal_transfer import check_transferred, kill_in_transfer, leftovers, victim_logs
from kill_procedures import episode, folder, lagging
from kill_sweep import AGAIN_STATUS, DOWN, PEER, VICTIM

REAL_TIMEOUTS = True

REPLAYED = "the transferred ledger is intact"


async def killed_in_replay(run):
    """All nodes are down. The victim has written the marker file, and has replayed nothing."""
    scene = await lagging(run)
    await kill_in_transfer(run, scene.cluster, "rename replay")
    scene.cluster.kill(PEER, DOWN)
    return scene


@case(90)
async def the_next_start_finishes_it_without_a_peer(run):
    scene = await killed_in_replay(run)
    cluster = scene.cluster
    other = cluster.write_config(cluster.config_text().replace("data/node", "other/node"),
                                 cluster.config + ".other")
    for config, *command in ((cluster.config, "check"), (cluster.config, "moved"),
                             (other, "restore", "--from", str(folder(cluster)), "--accept-loss")):
        done = cluster.daemon(*command, "--config", config, "--node", str(VICTIM))
        assert done.returncode == AGAIN_STATUS and "has not finished replaying" in done.stderr, done
    begin = len(cluster.log_text(VICTIM))
    cluster.start(VICTIM)
    await victim_logs(cluster, "serves clients at", begin)
    assert REPLAYED in cluster.log_text(VICTIM) and not leftovers(cluster)
    await check_transferred(run, scene)


@case(90)
async def a_corrupt_file_makes_the_ledger_count_as_corrupt(run):
    scene = await killed_in_replay(run)
    file = folder(scene.cluster) / "ledger.download/1.journal"
    file.write_bytes(file.read_bytes().replace(b"xxxx", b"xxxy", 1))
    await check_transferred(run, scene)
    log = scene.cluster.log_text(VICTIM)
    assert "is missing or corrupt" in log and "the journal after seq 0" in log, log


@case(90)
async def a_stale_marker_file_does_not_make_the_ledger_count_as_corrupt(run):
    scene = await killed_in_replay(run)
    cluster, marker = scene.cluster, folder(scene.cluster) / "replay"
    stale = marker.read_bytes()
    await episode(run, scene)
    marker.write_bytes(stale)
    begin = len(cluster.log_text(VICTIM))
    await check_transferred(run, scene)
    log = cluster.log_text(VICTIM)[begin:]
    assert "needs a state transfer" not in log and "stale marker file" in log, log


@case(90)
async def it_waits_for_disk_space_and_keeps_its_files(run):
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
        raise Skip("a file system of its own can be mounted by root only")
    scene = await killed_in_replay(run)
    cluster, own = scene.cluster, folder(scene.cluster)
    shutil.move(own, f"{own}.old")
    script = (f"mkdir {own} && mount -t tmpfs -o size=400m none {own} && "
              f"cp -a {own}.old/. {own} && "
              f"fallocate -l $(($(stat -f -c '%a * %S' {own}) - 200000)) {own}/balloon && "
              'exec "$@"')
    cluster.start(VICTIM, prefix=["unshare", "-m", "sh", "-c", script, "sh"])

    async def waits():
        return b"waiting for disk space" in cluster.http(VICTIM, "GET", "/readyz")[2]
    await wait_until("/readyz to name the cause", 30, waits)
    seen = f"/proc/{cluster.nodes[VICTIM].process.pid}/root{own}"
    assert os.path.exists(f"{seen}/ledger.download/1.journal")
    os.unlink(f"{seen}/balloon")
    await victim_logs(cluster, REPLAYED)
    assert "corrupt" not in cluster.log_text(VICTIM)
