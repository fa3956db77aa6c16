"""The start of a node that an earlier release ran: a stop during a long step, and a data directory
whose parts are links or mounts."""
import os
import pathlib
import shutil
import signal
import subprocess

from book import check_cluster
from cluster import patient, wait_until
from harness import Skip, case
from node_logs import logged
from preload import preloaded
from releases import CONFIG, SECOND, check_answers, daemon, unpacked


def old_cluster(run):
    cluster, old, answers = unpacked(run, SECOND, 3)
    shutil.move(old / "data", cluster.dir)
    for number in cluster.nodes:
        cluster.vouch(number, check=True)
    return cluster, answers


async def check_whole(run, cluster, answers):
    cluster.start()
    await cluster.wait_leader()
    await check_answers(await run.client(cluster, 1), answers)
    await check_cluster(cluster)
    assert not any("new member" in cluster.log_text(number) for number in cluster.nodes)


@case(60)
async def a_signal_ends_a_long_step(run):
    cluster, answers = old_cluster(run)
    library = preloaded(run, cluster, "tests/cluster/stalled_sync.c")
    steps = (("ledger.next/", signal.SIGTERM), ("ledger.next/", signal.SIGINT),
             ("node1/raft", signal.SIGTERM))  # the conversion, and loading the log
    for count, (path, number) in enumerate(steps, 1):
        cluster.start(1, env={"LD_PRELOAD": library, "PAYLEDGER_TEST_STALL": path})

        async def stalled(count=count):
            return cluster.log_text(1).count("stalled\n") == count
        await wait_until(f"a flush of {path}", 10, stalled)
        cluster.signal(1, number)
        with run.within(5):
            assert await cluster.wait_exit(1, 5) == 0
    await check_whole(run, cluster, answers)
    assert "ledger.next" not in os.listdir(cluster.data_dir(1))


def follow_the_message(cluster, number, prefix=()):
    data = cluster.data_dir(number)
    subprocess.run([*prefix, "cp", "-aL", data, data + ".new"], check=True, timeout=patient(20))
    os.rename(data, data + ".old")
    os.rename(data + ".new", data)
    cluster.vouch(number, check=True)


@case(60)
async def a_part_that_is_a_link_is_rejected_by_name(run):
    cluster, answers = old_cluster(run)
    for number, part in enumerate(("raft", "ledger", "ledger/data.mdb"), 1):
        path = pathlib.Path(cluster.data_dir(number), part)
        path.symlink_to(shutil.move(path, os.path.join(cluster.dir, f"disk{number}")))
        before = sorted(os.listdir(cluster.data_dir(number)))
        for verb in ("test", "start"):
            said = daemon(cluster, verb, node=number, status=CONFIG)
            assert f"/{part}: is a symbolic link" in said and "cp -aL" in said, said
        assert sorted(os.listdir(cluster.data_dir(number))) == before
        assert "is whole" in daemon(cluster, "check", node=number)
        follow_the_message(cluster, number)
    # The data directory itself may be a link.
    os.symlink(shutil.move(cluster.data_dir(3), cluster.dir), cluster.data_dir(3))
    # An exchange by an earlier release has left a link behind. Its target is not touched.
    os.symlink(os.path.join(cluster.dir, "disk2"),
               os.path.join(cluster.data_dir(2), "ledger.remade"))
    await check_whole(run, cluster, answers)
    assert os.path.exists(os.path.join(cluster.dir, "disk2", "data.mdb"))
    assert not os.path.islink(os.path.join(cluster.data_dir(2), "ledger"))


def mounted(source, target):
    """A command that runs what follows it with this bind mount, which ends with the process."""
    return ["unshare", "--mount", "--propagation", "private", "sh", "-ec",
            'mount --bind "$1" "$2"; shift 2; exec "$@"', "sh", str(source), str(target)]


def check_rejected(cluster, prefix, number, part, *words, status=CONFIG):
    done = subprocess.run([*prefix, os.path.join(cluster.build, "payledgerd"), *words, "--config",
                           cluster.config, "--node", str(number)], capture_output=True, text=True,
                          cwd=cluster.dir, timeout=patient(10), check=False)
    assert done.returncode == status and f"/{part}: is a mount point" in done.stderr, done


@case(60)
async def a_part_that_is_a_mount_is_rejected_by_name(run):
    if os.geteuid() != 0:
        raise Skip("only root can create these namespaces")
    cluster, answers = old_cluster(run)
    for number, part in enumerate(("raft", "ledger"), 1):
        path = pathlib.Path(cluster.data_dir(number), part)
        disk = path.rename(pathlib.Path(cluster.dir, f"disk{number}"))
        (disk / "lost+found").mkdir()  # as on ext4
        path.mkdir()
        for verb in ("test", "start"):
            check_rejected(cluster, mounted(disk, path), number, part, verb)
        check_rejected(cluster, mounted(disk, path), number, part, "check", status=0)  # it warns
        follow_the_message(cluster, number, mounted(disk, path))
    await check_whole(run, cluster, answers)
    assert "ledger.next" not in os.listdir(cluster.data_dir(2))

    new = run.cluster(nodes=1)
    new.make_pki()
    new.write_config()
    path = pathlib.Path(new.data_dir(1), "ledger")
    path.mkdir(parents=True)
    for words in (["format"], ["join"], ["restore", "--from", f"{cluster.dir}/old/backup"]):
        check_rejected(new, mounted(path, path), 1, "ledger", *words)
    assert os.listdir(new.data_dir(1)) == ["ledger"]


@case(60)
async def check_accepts_a_node_that_was_killed_during_its_first_start(run):
    cluster = run.cluster(nodes=1)
    cluster.format()
    library = preloaded(run, cluster, "tests/cluster/stalled_sync.c")
    cluster.start(1, env={"LD_PRELOAD": library, "PAYLEDGER_TEST_STALL": "node1/ledger/data.mdb"})
    await logged(cluster, 1, "stalled\n")
    cluster.kill(1)
    assert cluster.check_failure(1) is None
    cluster.start(1)
    await cluster.wait_leader()
