"""A node whose files are deleted, moved or replaced while it runs stops acknowledging."""
import os
import pathlib
import shutil

from client import payment
from harness import case
from raft_files import DISK_STATUS, Ledger, open_segment

REAL_TIMEOUTS = True

GONE = "was deleted, moved or replaced while the node ran"


@case(60)
async def followers_without_files_acknowledge_nothing(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    leader = await cluster.wait_leader()
    one, two = set(cluster.nodes) - {leader}
    shutil.rmtree(cluster.data_dir(one))
    for path in pathlib.Path(cluster.data_dir(two), "raft").glob("open-*"):
        path.unlink()
    for number in (one, two):
        with run.within(5):
            assert await cluster.wait_exit(number, 5) == DISK_STATUS
        assert GONE in cluster.log_text(number)
    reply = cluster.post(leader, "payment.create", payment(ledger.book.bank, ledger.account, 1), 30)
    assert "error" in reply, reply
    cluster.declare_damage(two, "the log lost its tail")


@case(120)
async def each_file_is_watched_and_can_be_put_back(run):
    ledger = await Ledger.start(run, 1, nodes=1)
    cluster = ledger.cluster
    folder, aside = pathlib.Path(cluster.data_dir(1)), pathlib.Path(cluster.dir, "aside")
    for name, is_replaced in ((".", False), ("raft", True), ("ledger", False), ("identity", False),
                              ("ledger/data.mdb", True), ("raft/metadata1", False),
                              ("ledger/lock.mdb", False), ("open", False), ("open", True)):
        path = open_segment(cluster, 1) if name == "open" else folder / name
        copy = pathlib.Path(cluster.dir, "copy")
        if is_replaced:
            (shutil.copytree if path.is_dir() else shutil.copy)(path, copy)
        path.rename(aside)
        if is_replaced:
            copy.rename(path)
        with run.within(5):
            assert await cluster.wait_exit(1, 5) == DISK_STATUS, name
        assert GONE in cluster.log_text(1).splitlines()[-1], name
        if path.is_dir():
            shutil.rmtree(path)
        os.replace(aside, path)
        cluster.start(1)
        await ledger.check()
