"""File systems that lack a feature, are in memory, or have no block left for a mapped page."""
import os
import shutil
import signal

from book import check_cluster, posted
from exit_statuses import CONFIG_STATUS
from harness import case
from membership import taken_in
from node_logs import logged
from preload import preloaded
from rollback import filled, pay, put_back, rest
from state_transfer import SMALL_LOG, Weight

DISK_STATUS = 74


def lacking(run, cluster):
    library = preloaded(run, cluster, "tests/cluster/lacking_disk.c")
    return lambda feature: {"LD_PRELOAD": library, "PAYLEDGER_TEST_LACKS": feature}


@case(40)
async def a_missing_feature_is_named_before_anything_is_stored(run):
    cluster = run.cluster()
    cluster.format(1)
    without = lacking(run, cluster)
    before = os.listdir(cluster.data_dir(1))
    for feature in ("O_TMPFILE", "hard links", "flock", "mmap"):
        for verb, number in (("format", 2), ("join", 2), ("test", 2), ("test", 1), ("start", 1)):
            done = cluster.daemon(verb, "--config", cluster.config, "--node", str(number),
                                  env=without(feature))
            assert done.returncode == CONFIG_STATUS, (feature, verb, done)
            assert "does not support" in done.stderr and feature in done.stderr, done
    assert os.listdir(os.path.dirname(cluster.data_dir(1))) == ["node1"]
    assert sorted(os.listdir(cluster.data_dir(1))) == sorted(before)
    for verb in ("format", "test"):
        done = cluster.daemon(verb, "--config", cluster.config, "--node", "2", check=True,
                              env=without("a disk"))
        assert "tmpfs" in done.stderr, done
    cluster.start(2, env=without("a disk"))
    await logged(cluster, 2, "tmpfs")


@case(60)
async def a_node_restarts_in_place_on_an_old_kernel(run):
    cluster, _book, _account = await filled(run, 10)
    victim = await cluster.follower()
    await rest(cluster, victim)
    folder = cluster.data_dir(victim)
    put_back(shutil.copytree(folder, folder + ".copy"), folder)
    cluster.start(victim, env=lacking(run, cluster)("Linux 5.11"))
    await cluster.wait_new_life(victim)
    await taken_in(cluster, victim)


@case(120)
async def a_node_is_replaced_without_rename_exchange(run):
    cluster, book, account = await filled(run, 70, raft=SMALL_LOG)
    without = lacking(run, cluster)
    victim = await cluster.follower()
    folder = cluster.data_dir(victim)
    await rest(cluster, victim)
    put_back(shutil.copytree(folder, folder + ".copy"), folder)  # so that it sets its log aside
    client = await run.client(cluster, await cluster.wait_leader())
    for _ in range(3):  # and has to fetch the ledger
        await Weight(book, account).add(client, 1)
        await pay(client, book, account, 70)
    cluster.start(victim, env=without("power"))
    assert await cluster.wait_exit(victim, 30) == -signal.SIGKILL
    assert "raft" not in os.listdir(folder)
    cluster.start(victim, env=without("RENAME_EXCHANGE"))
    await taken_in(cluster, victim)
    await check_cluster(cluster)
    assert "starting a state transfer" in cluster.log_text(victim)
    assert not [name for name in os.listdir(folder) if ".swap." in name]


@case(60)
async def no_space_for_the_lock_file_is_no_corruption(run):
    cluster, _, account = await filled(run, 3)
    victim = await cluster.follower()
    await rest(cluster, victim)
    ledger = os.path.join(cluster.data_dir(victim), "ledger", "data.mdb")
    inode = os.stat(ledger).st_ino
    cluster.start(victim, env=lacking(run, cluster)("space"))
    assert await cluster.wait_exit(victim, 10) == DISK_STATUS
    assert not os.path.exists(os.path.join(cluster.data_dir(victim), "damaged"))
    assert "the disk is full" in cluster.log_text(victim)
    cluster.start(victim)
    await cluster.wait_leader()
    assert await posted(await run.client(cluster, victim), account) == 3
    assert os.stat(ledger).st_ino == inode
