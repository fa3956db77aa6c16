"""All nodes of each release are stopped and upgraded together. Then a disk is lost, before the
first payment."""
import shutil

from book import Book, check_cluster
from client import payment
from cluster import wait_until
from harness import case
from kill_procedures import PAD, SNAPSHOT_PAYMENTS
from raft_files import Ledger
from releases import (EIGHTH, FIFTH, FIRST, FOURTH, NINTH, SECOND, SEVENTH, SIXTH, TENTH, THIRD,
                      check_answers, daemon, in_place, take_over, unpacked)

SHORT_LOG = "snapshot_seconds = 1  snapshot_mb = 1  snapshot_trailing = 1"
TRANSFERRED = "the transferred ledger is intact"
TIMED_SNAPSHOTS_LEVEL = 3


async def replace_disk(run, cluster, lost):
    """Returns a client of that node, once it leads."""
    cluster.kill(lost)
    shutil.rmtree(cluster.data_dir(lost))
    daemon(cluster, "join", node=lost)
    cluster.start(lost)
    await cluster.wait_leader(40)
    await cluster.wait_equal()
    await cluster.lead(lost)
    return await run.client(cluster, lost)


def of_own_accounts(answers):
    """Those that payments between other accounts leave true."""
    kept = [one for one in answers if one[0].startswith("payment.") or
            one[0] in ("account.get", "account.statement")]
    for method, _, reply in kept:
        part = reply.get("result") or reply["error"]["data"]
        if method not in ("payment.get", "payment.create") or part.get("recorded") is False:
            part.pop("seq", None)
    return kept


async def survives(run, cluster, answers):
    cluster.start()
    lost = await cluster.wait_leader(40)
    if (await cluster.status(lost))["level"] < TIMED_SNAPSHOTS_LEVEL:
        # Only payments get this log cut. Until then, a new disk is filled from the log.
        client = await replace_disk(run, cluster, lost)
        await check_answers(client, answers)
        book = await Book.make(client)
        account = await book.customer(client)
        await client.settled("payment.batch", {"mode": "independent", "items": [
            payment(book.bank, account, 1, metadata=PAD) for _ in range(SNAPSHOT_PAYMENTS)]})
        await book.customer(client, 1)
        answers = of_own_accounts(answers)

    async def logs_are_cut():
        return all([(await cluster.metrics(number))["payledger_snapshots_taken_total"]
                    for number in cluster.nodes])
    await wait_until("a snapshot on each node", 30, logs_are_cut)
    begin = len(cluster.log_text(lost))
    client = await replace_disk(run, cluster, lost)
    assert TRANSFERRED in cluster.log_text(lost)[begin:]
    await check_answers(client, answers)
    await client.settled("payment.create", payment("bank:A", "shop:A", 1))
    await check_cluster(cluster)


async def upgraded_in_place(run, commit):
    await survives(run, *in_place(run, commit, raft=SHORT_LOG))


@case(120)
async def while_all_nodes_are_stopped(run):
    """Release 0.3.0 has cut the logs, and has recorded no agreed position with its snapshots."""
    ledger = Ledger.of_case(run, "old_snapshot", 3)
    ledger.cluster.start(1, 2)
    await ledger.cluster.wait_leader(40)
    await replace_disk(run, ledger.cluster, 3)
    assert TRANSFERRED in ledger.cluster.log_text(3)
    await ledger.check()


@case(180)
async def after_the_first_release(run):
    cluster, old, answers = unpacked(run, FIRST, 3, raft=SHORT_LOG)
    for number in cluster.nodes:
        take_over(cluster, old / "killed", node=number)
    await survives(run, cluster, answers)


@case(180)
async def after_the_second_release(run):
    await upgraded_in_place(run, SECOND)


@case(180)
async def after_the_third_release(run):
    await upgraded_in_place(run, THIRD)


@case(180)
async def after_the_fourth_release(run):
    await upgraded_in_place(run, FOURTH)


@case(180)
async def after_the_fifth_release(run):
    await upgraded_in_place(run, FIFTH)


@case(180)
async def after_the_sixth_release(run):
    await upgraded_in_place(run, SIXTH)


@case(180)
async def after_the_seventh_release(run):
    await upgraded_in_place(run, SEVENTH)


@case(180)
async def after_the_eighth_release(run):
    await upgraded_in_place(run, EIGHTH)


@case(180)
async def after_the_ninth_release(run):
    await upgraded_in_place(run, NINTH)


@case(180)
async def after_the_tenth_release(run):
    await upgraded_in_place(run, TENTH)
