"""Crashes and absences while a cluster grows from one node, or shrinks."""
import asyncio
import pathlib
import re
import shutil

from backups import Backup
from book import posted
from client import payment
from cluster import wait_until
from exit_statuses import AGAIN_STATUS
from fake_clock import clocks
from harness import case
from health import all_spare
from lmdb_pages import ledger_path
from membership import add_nodes, join, shrink, votes
from preload import preloaded
from raft_files import Ledger, batches, drop_changes, open_segment, raft_dir
from rollback import pay, put_back
from waits import proceed, reboot, reported_wait

REAL_TIMEOUTS = True
MEMBERS_ENTRIES_BEHIND_MAX = 1024


def members_command(cluster, verb, *numbers, at=1):
    cluster.tool("cluster", verb, *map(str, numbers), "--node",
                 f"127.0.0.1:{cluster.nodes[at].client_port}", timeout_s=60)


async def two_join(ledger, numbers=(2, 3)):
    """Starts two nodes beside node 1. They are no members yet."""
    cluster = ledger.cluster
    await cluster.wait_leader()
    add_nodes(cluster, *numbers)
    for number in numbers:
        join(cluster, number)

    async def heard():
        return sum(node["reachable"] for node in (await cluster.status(1))["nodes"]) == 3
    await wait_until("the new nodes to be heard", 20, heard)


def stored(cluster, number):
    segment = open_segment(cluster, number)
    return segment.read_bytes()[:batches(segment)[-1][2]]


@case(120)
async def a_sole_voter_does_not_reuse_an_entry_that_its_disk_missed(run):
    # With a shorter log, the paused node counts as caught up until its silence is noticed.
    ledger = await Ledger.start(run, MEMBERS_ENTRIES_BEHIND_MAX + 1, nodes=1)
    cluster = ledger.cluster
    fault = pathlib.Path(cluster.dir, "fault")
    await ledger.stop()
    cluster.start(1, env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/faulty_disk.c"),
                          "PAYLEDGER_TEST_FAULT": str(fault)})
    await two_join(ledger)
    cluster.pause(3)  # two nodes get their votes together, so node 2 only receives the log
    cluster.post(1, "cluster.add", {"nodes": [2, 3]})
    for number in (2, 3):
        await ledger.logged(1, f"node {number} is receiving the log")
    await cluster.wait_equal()
    client = await run.client(cluster, 1)
    fault.write_text("s")
    unstored = [payment(ledger.book.bank, ledger.account, 1000) for _ in range(2)]
    calls = []
    for one in unstored:
        calls.append(asyncio.create_task(client.call("payment.create", one)))

        async def arrived(one=one):
            return bytes.fromhex(one["id"].replace("-", "")) in stored(cluster, 2)
        await wait_until("the entry to reach node 2", 10, arrived)
    assert "now votes" not in cluster.log_text(1)
    cluster.kill(1)
    await asyncio.gather(*calls, return_exceptions=True)
    cluster.start(1)
    await ledger.logged(1, "role=leader", 3)
    await pay(await run.client(cluster, 1), ledger.book, ledger.account, 5)
    ledger.paid += 5
    cluster.resume(3)
    await all_spare(cluster, 40)
    await cluster.lead(2)
    await ledger.check()


async def waits_after_lost_growth(run, changes, knows_peers):
    ledger = await Ledger.start(run, nodes=1, raft="peer_wait_seconds = 1")
    cluster = ledger.cluster
    alone = cluster.write_config(path=cluster.config + ".alone")
    await ledger.stop()
    file = pathlib.Path(ledger_path(cluster, 1))
    before = file.read_bytes()
    cluster.start(1)
    await two_join(ledger)
    members_command(cluster, "add", 2, 3)
    await all_spare(cluster)
    cluster.kill(1)
    file.write_bytes(before)
    drop_changes(cluster, 1, changes)
    reboot(cluster, 1)
    await ledger.pay(3)
    done = cluster.daemon("backup", "--config", alone, "--node", "1", "--to", Backup(cluster).dir)
    assert done.returncode == AGAIN_STATUS and "beside another node" in done.stderr, done
    for number in (2, 3):
        cluster.pause(number)
    cluster.start(1, config=None if knows_peers else alone)
    await ledger.logged(1, "no leader for 10 s")
    await reported_wait(cluster, 1, "vote_withheld", "[23]")
    assert cluster.log_text(1).count("role=leader") == 2
    return ledger


async def forgets_the_growth(run, changes, knows_peers):
    ledger = await waits_after_lost_growth(run, changes, knows_peers)
    cluster = ledger.cluster
    await ledger.stop(1)
    for number in (2, 3):
        cluster.resume(number)
    cluster.start(1)
    await all_spare(cluster, 60)
    await ledger.pay()
    assert await posted(await run.client(cluster, 1), ledger.account) == ledger.paid


@case(120)
async def a_node_that_lost_the_promotions_does_not_pay_alone(run):
    await forgets_the_growth(run, changes=2, knows_peers=True)


@case(120)
async def a_node_that_lost_every_trace_of_its_peers_does_not_pay_alone(run):
    await forgets_the_growth(run, changes=6, knows_peers=False)


@case(120)
async def a_node_that_was_told_to_pay_alone_stops_when_it_meets_a_leader(run):
    ledger = await waits_after_lost_growth(run, changes=2, knows_peers=True)
    cluster = ledger.cluster
    # It waits for the node that was added first.
    assert any(proceed(cluster, 1, absent).returncode == 0 for absent in (2, 3))
    await ledger.logged(1, "role=leader", 3)
    client = await run.client(cluster, 1)
    await pay(client, ledger.book, ledger.account, 20)  # its log overtakes theirs, in their term
    for number in (2, 3):
        cluster.resume(number)
    await cluster.wait_exit(1, 10)
    assert cluster.nodes[1].process.returncode == 78


@case(120)
async def a_copy_from_before_the_growth_does_not_pay_alone(run):
    ledger = await Ledger.start(run, nodes=1)
    cluster = ledger.cluster
    alone = cluster.write_config(path=cluster.config + ".alone")
    await ledger.stop()
    folder = cluster.data_dir(1)
    shutil.copytree(folder, folder + ".old")
    cluster.start(1)
    await two_join(ledger)
    members_command(cluster, "add", 2, 3)
    await all_spare(cluster)
    await ledger.stop()  # the others forget how far node 1's log reached
    for number in (2, 3):
        cluster.start(number)
    await ledger.pay(3)
    put_back(folder + ".old", folder)
    led = cluster.log_text(1).count("role=leader")
    cluster.start(1, config=alone)
    await cluster.wait_exit(1, 20)
    assert cluster.nodes[1].process.returncode == 78
    assert cluster.log_text(1).count("role=leader") == led
    assert "the cluster has grown" in cluster.log_text(1) or "cluster grew" in cluster.log_text(1)
    cluster.start(1)
    await all_spare(cluster, 60)
    await ledger.pay()
    assert await posted(await run.client(cluster, 1), ledger.account) == ledger.paid


@case(120)
async def a_sole_voter_stops_when_it_meets_the_cluster_that_it_forgot(run):
    ledger = await Ledger.start(run, nodes=1)
    cluster = ledger.cluster
    alone = cluster.write_config(path=cluster.config + ".alone")
    await ledger.stop()
    folder = cluster.data_dir(1)
    shutil.copytree(folder, folder + ".old")
    cluster.start(1)
    await two_join(ledger)
    members_command(cluster, "add", 2, 3)
    await all_spare(cluster)
    await ledger.stop()
    put_back(folder + ".old", folder)
    led = cluster.log_text(1).count("role=leader")
    cluster.start(1, config=alone)
    await ledger.logged(1, "role=leader", led + 1)
    for number in (2, 3):
        cluster.start(number)
    await cluster.wait_exit(1, 30)
    assert cluster.nodes[1].process.returncode == 78
    assert "has committed entries that this sole voter lacks" in cluster.log_text(1)
    await ledger.pay(3)


@case(120)
async def a_shrunk_sole_voter_stops_for_one_node_of_a_growth_that_it_forgot(run):
    """Its own last payment is the newer one, and the other node has no quorum."""
    ledger = await Ledger.start(run, nodes=3)
    cluster = ledger.cluster
    await cluster.lead(1)
    removed = [cluster.data_dir(number) for number in (2, 3)]
    await shrink(cluster, 1, 2, 3)
    for folder in removed:
        shutil.rmtree(folder)
    cluster.write_config()
    alone = cluster.write_config(path=cluster.config + ".alone")
    await ledger.stop()
    folder = cluster.data_dir(1)
    shutil.copytree(folder, folder + ".old")
    cluster.start(1)
    await two_join(ledger, (4, 5))
    members_command(cluster, "add", 4, 5)
    await all_spare(cluster)
    await ledger.pay()
    await ledger.stop()
    put_back(folder + ".old", folder)
    led = cluster.log_text(1).count("role=leader")
    cluster.start(1, config=alone)
    await ledger.logged(1, "role=leader", led + 1)
    await ledger.pay()
    cluster.start(4)
    await cluster.wait_exit(1, 30)
    assert cluster.nodes[1].process.returncode == 78
    assert "has committed entries that this sole voter lacks" in cluster.log_text(1)


@case(120)
async def a_busy_sole_voter_stops_once_another_sole_voter_pays(run):
    """Node 1 shrinks at a lower index and in a later term, so it ignores node 2. The clock of
    node 2 is ahead, so its last record is always the newer one."""
    ledger = await Ledger.start(run, nodes=3)
    cluster = ledger.cluster
    await ledger.stop()
    for number in (2, 3):
        shutil.copytree(cluster.data_dir(number), cluster.data_dir(number) + ".old")
    cluster.start(1, 2, 3)
    for number in (1, 2) * 6 + (1,):
        await cluster.lead(number)
    members_command(cluster, "remove", 2, 3)
    cluster.kill(*(set(cluster.running()) - {1}))
    for number in (2, 3):
        put_back(cluster.data_dir(number) + ".old", cluster.data_dir(number))
        cluster.vouch(number, check=True)
    await ledger.pay(200)
    await ledger.stop(1)
    shutil.copytree(cluster.data_dir(1), cluster.data_dir(1) + ".old")
    cluster.start(1)
    await ledger.pay(20)
    await ledger.stop(1)
    environment, shift = clocks(run, cluster)
    cluster.start(2, env=environment(2))
    cluster.start(3)
    await cluster.lead(2)
    await ledger.pay(50)
    members_command(cluster, "remove", 1, 3, at=2)
    cluster.kill(*(set(cluster.running()) - {2}))
    shift(2, 600)
    await ledger.stop(2)
    cluster.start(2, env=environment(2))
    await ledger.pay()
    busy = await run.client(cluster, 2)

    async def keep_paying():
        while True:
            await busy.call("payment.create", payment(ledger.book.bank, ledger.account, 1))
    payers = asyncio.gather(*(keep_paying() for _ in range(4)), return_exceptions=True)

    async def meet():
        led = cluster.log_text(1).count("role=leader")
        met = cluster.log_text(2).count("node 1 has another history")
        cluster.start(1)
        await ledger.logged(1, "role=leader", led + 1)
        await ledger.logged(2, "node 1 has another history", met + 1)
    await meet()
    await ledger.stop(1)
    put_back(cluster.data_dir(1) + ".old", cluster.data_dir(1))  # its next seq is no new one
    cluster.vouch(1, check=True)
    await meet()
    other = await run.client(cluster, 1)
    await other.settled("payment.create", payment(ledger.book.bank, ledger.account, 1))
    await cluster.wait_exit(2, 5)
    await payers
    assert cluster.nodes[2].process.returncode == 78


@case(120)
async def a_quorum_pays_although_one_node_missed_the_shrink(run):
    ledger = await Ledger.start(run, nodes=5, raft="peer_wait_seconds = 1")
    cluster = ledger.cluster
    await cluster.lead(1)
    cluster.kill(3)
    reboot(cluster, 3)
    members_command(cluster, "remove", 4, 5)
    for number in (4, 5):
        await cluster.wait_exit(number, 30)
        del cluster.nodes[number]
    await ledger.pay()
    cluster.kill(1, 2)
    cluster.start(2, 3)
    await cluster.wait_leader(30)
    await ledger.check()
    assert await votes(cluster, 3, 1, 2, 3)


@case(120)
async def a_node_that_missed_the_shrink_does_not_wait_for_removed_nodes(run):
    ledger = await Ledger.start(run, nodes=5)
    cluster = ledger.cluster
    await cluster.lead(1)
    cluster.kill(2)
    members_command(cluster, "remove", 4, 5)
    for number in (4, 5):
        await cluster.wait_exit(number, 30)
        del cluster.nodes[number]
    cluster.write_config()
    await ledger.pay()
    cluster.kill(1, 3)
    reboot(cluster, 1, 2)
    cluster.start(1, 2)
    await ledger.logged(1, "serves clients", 2)
    join(cluster, 3)
    await all_spare(cluster, 60)
    assert await posted(await run.client(cluster, 2), ledger.account) == ledger.paid


async def fetches_with_outdated_voters(run):
    """Node 1 misses the change from 1, 2, 3 to 1, 4, 5. It elects node 4 while node 5 is absent,
    and restarts for a state transfer before its log has the new voters."""
    ledger = await Ledger.start(run, raft="snapshot_seconds = 1  snapshot_trailing = 1")
    cluster = ledger.cluster
    await cluster.lead(2)
    cluster.kill(1)
    reboot(cluster, 1)
    add_nodes(cluster, 4, 5)
    for number in (4, 5):
        join(cluster, number)
    members_command(cluster, "add", 4, 5, at=2)
    members_command(cluster, "remove", 2, 3, at=4)
    for number in (2, 3):
        await cluster.wait_exit(number, 30)
        del cluster.nodes[number]
    cluster.write_config()
    snapshots = cluster.log_text(4).count("raft: snapshot index")
    await ledger.pay(3)
    await ledger.logged(4, "raft: snapshot index", snapshots + 1)
    cluster.pause(5)  # the transfer asks it first, so node 4 loses its quorum for long enough
    cluster.start(1)
    await ledger.logged(1, "needs a state transfer")
    return ledger


@case(120)
async def a_node_with_outdated_voters_elects_its_last_leader_again(run):
    ledger = await fetches_with_outdated_voters(run)
    await ledger.logged(1, "votes normally again")
    ledger.cluster.kill(5)
    ledger.cluster.start(5)
    await ledger.check()


@case(120)
async def a_node_with_outdated_voters_names_no_removed_node(run):
    ledger = await fetches_with_outdated_voters(run)
    cluster = ledger.cluster
    cluster.kill(5)
    await ledger.stop(4)  # the next process has not led, so node 5 may have the only copy
    cluster.start(4)
    assert await reported_wait(cluster, 1, "vote_withheld", 5) == 1
    assert proceed(cluster, 1, 5).returncode == 0
    await ledger.logged(1, "votes normally again")
    cluster.start(5)
    await ledger.check()


@case(120)
async def a_node_that_missed_its_removal_gives_a_new_disk_no_vote(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await cluster.lead(1)
    old = cluster.write_config(path=cluster.config + ".old")
    members_command(cluster, "remove", 2, 3)
    await ledger.logged(1, "is being removed from the cluster", 2)
    last = int(re.findall(r"node (\d) is being removed", cluster.log_text(1))[-1])
    cluster.kill(2, 3)  # the last one still has the voters 1 and itself
    removed = cluster.nodes[last]
    del cluster.nodes[2], cluster.nodes[3]
    add_nodes(cluster, 4, 5)
    await ledger.stop(1)
    cluster.start(1)
    await cluster.wait_leader()
    for number in (4, 5):
        join(cluster, number)
    members_command(cluster, "add", 4, 5)
    await all_spare(cluster)
    await ledger.pay(3)
    await ledger.stop(1)
    shutil.rmtree(cluster.data_dir(1))
    cluster.daemon("join", "--config", cluster.config, "--node", "1", check=True)
    await ledger.stop(4, 5)
    cluster.start(1)
    cluster.nodes[last] = removed
    cluster.start(last, config=old)
    await ledger.logged(last, "no leader for 10 s")
    assert "lost their disks" not in cluster.log_text(last)
    cluster.kill(last)
    del cluster.nodes[last]
    cluster.start(4, 5)
    await all_spare(cluster, 60)
    await ledger.pay()
    assert await posted(await run.client(cluster, 1), ledger.account) == ledger.paid


@case(120)
async def a_waiting_member_takes_the_vote_of_a_removed_node(run):
    """The members are as after a replacement in the middle of a shrink: three vote, one waits."""
    ledger = await Ledger.start(run, 1)
    cluster = ledger.cluster
    await cluster.lead(1)
    add_nodes(cluster, 4, 5)
    for number in (4, 5):
        join(cluster, number)

    async def heard():
        return sum(node["reachable"] for node in (await cluster.status(1))["nodes"]) == 5
    await wait_until("the new nodes to be heard", 20, heard)
    cluster.pause(5)
    cluster.post(1, "cluster.add", {"nodes": [4, 5]})
    await ledger.logged(1, "node 4 is receiving the log")
    cluster.kill(5)
    await cluster.wait_equal()
    cluster.nodes[3].expected_end = True
    members_command(cluster, "remove", 3, 5)
    assert await votes(cluster, 1, 1, 2, 4)
    cluster.kill(2, 3)
    await ledger.pay()
    assert await posted(await run.client(cluster, 4), ledger.account) == ledger.paid


async def backup_beside_an_outdated_configuration(run, compacts):
    ledger = await Ledger.start(run, nodes=1,
                                raft="snapshot_seconds = 1  snapshot_trailing = 1" * compacts)
    cluster = ledger.cluster
    alone = cluster.write_config(path=cluster.config + ".alone")
    await two_join(ledger)
    members_command(cluster, "add", 2, 3)
    await all_spare(cluster)
    grown = max(node["index"] for node in (await cluster.status(1))["nodes"])

    async def compacted():
        await ledger.pay()
        return min(int(path.name[:16]) for path in raft_dir(cluster, 1).glob("0*")) > grown
    if compacts:
        await wait_until("the changes of members to leave the log", 20, compacted, 0.2)
    await ledger.stop(1)
    await ledger.pay()
    done = cluster.daemon("backup", "--config", alone, "--node", "1", "--to", Backup(cluster).dir)
    assert done.returncode == AGAIN_STATUS and "beside another node" in done.stderr, done


@case(120)
async def a_backup_of_a_stopped_node_finds_the_growth_in_its_log(run):
    await backup_beside_an_outdated_configuration(run, compacts=False)


@case(120)
async def a_backup_of_a_stopped_node_finds_the_growth_in_its_snapshot(run):
    await backup_beside_an_outdated_configuration(run, compacts=True)
