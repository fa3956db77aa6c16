"""The open segment of raft's log after a crash: torn, damaged or cut short
(docs/operations/disk-faults.md)."""
import os
import pathlib
import re
import shutil

from backups import prepared
from book import posted
from exit_statuses import DATA_STATUS
from harness import case
from node_logs import logged
from rollback import filled, pay, rest

REAL_TIMEOUTS = True

DISK_STATUS = 74
SECTOR = 512


def written(folder):
    """The open segment that has entries, and its bytes without the zeros behind them."""
    found = [(path, path.read_bytes().rstrip(b"\0"))
             for path in pathlib.Path(folder, "raft").glob("open-*")]
    return max(found, key=lambda one: len(one[1]))


def overwrite(path, at, data):
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(data)


def flip(path, data):
    overwrite(path, len(data) - 900, bytes([data[-900] ^ 1]))


def cut(path, data):
    os.truncate(path, (len(data) - 20) | 1)


@case(90)
async def a_flipped_bit_loses_no_payment(run):
    """Node 3 has the payments in its log alone, 2 is dead, and 1 was away."""
    cluster, book, account = await filled(run, 1)
    await rest(cluster, 1, 3)
    ledger = pathlib.Path(cluster.data_dir(3), "ledger/data.mdb")
    before = ledger.read_bytes()
    cluster.start(3)
    await pay(await run.client(cluster, await cluster.wait_leader()), book, account, 12)
    cluster.kill(2, 3)
    ledger.write_bytes(before)
    flip(*written(cluster.data_dir(3)))
    cluster.start(1, 3)
    await logged(cluster, 3, "cannot rejoin the cluster yet")
    cluster.kill(3)  # the damage is still there at the next start
    begin = len(cluster.log_text(3))
    cluster.start(2, 3)
    assert "is corrupt after byte" in await cluster.wait_new_life(3, begin)
    cluster.kill(3)
    assert await posted(await run.client(cluster, await cluster.wait_leader()), account) == 13


@case(60)
async def torn_on_all_nodes_is_no_doubt_but_cut_short_is(run):
    cluster, book, account = await filled(run)
    cluster.kill(*cluster.nodes)
    for number in cluster.nodes:  # whole batches, behind sectors that were not written
        path, data = written(cluster.data_dir(number))
        overwrite(path, (len(data) // SECTOR + 3) * SECTOR, data[8:])
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 5)
    assert await posted(client, account) == 25
    await cluster.wait_equal()
    for number in cluster.nodes:
        log = cluster.log_text(number)
        assert "is torn after byte" in log and "rejoins as" not in log, log
    victim = await cluster.follower()
    cluster.kill(victim)
    cut(*written(cluster.data_dir(victim)))
    cluster.start(victim)
    assert "is truncated after byte" in await cluster.wait_new_life(victim)


@case(60)
async def check_and_restore_refuse_a_damaged_survivor(run):
    cluster, book, account = await filled(run, 1, nodes=1)
    await rest(cluster, 1)
    folder = cluster.data_dir(1)
    shutil.copy(os.path.join(folder, "ledger/data.mdb"), folder + ".mdb")
    cluster.start(1)
    await pay(await run.client(cluster, await cluster.wait_leader()), book, account, 12)
    cluster.kill(1)
    shutil.copy(folder + ".mdb", os.path.join(folder, "ledger/data.mdb"))  # not flushed since
    shutil.copytree(folder, folder + ".whole")
    other = prepared(run, nodes=1)
    node = ("--config", cluster.config, "--node", "1")
    restore = ("restore", "--config", other.config, "--node", "1", "--accept-loss", "--from")

    def lose(path, _):
        path.unlink()
        max(path.parent.glob("0*")).unlink()

    def refused(command, status, words):
        done = cluster.daemon(*command)
        assert done.returncode == status and re.search(words, done.stderr), done
        assert not done.stdout, done

    for harm, words in ((flip, r"open-\d+ is corrupt"), (cut, r"open-\d+ is truncated"),
                        (lose, "the log lost its tail")):
        harm(*written(folder))
        refused(("check", *node), DATA_STATUS, words)
        refused((*restore, folder), DATA_STATUS, words)
        shutil.copytree(folder + ".whole", folder, dirs_exist_ok=True)
    os.truncate(os.path.join(folder, "ledger/data.mdb"), 2 * os.sysconf("SC_PAGESIZE"))
    for command in ((*restore, folder), ("backup", *node, "--to", folder + ".backup"),
                    ("missing", "--from", folder, "--node", "127.0.0.1:1")):
        refused(command, DISK_STATUS, "the file was truncated")
    shutil.rmtree(other.data_dir(1))  # as after any interruption
    os.truncate(max(written(folder + ".whole")[0].parent.glob("0*")), 3)  # all of it is applied
    other.daemon(*restore, folder + ".whole", check=True)
    other.start()
    assert await posted(await run.client(other, await other.wait_leader()), account) == 13
    cluster.declare_damage(1, "the file was truncated", DISK_STATUS)
