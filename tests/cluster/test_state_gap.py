"""Node 1 has every payment and is absent. A running node that is needed lacks a ledger or a log."""
import pathlib
import shutil

from book import posted
from client import payment
from cluster import wait_until
from harness import case
from health import all_spare
from lmdb_pages import committed, ledger_path
from membership import add_nodes, join, shrink, taken_in, votes
from raft_files import Ledger, batches, flip, open_segment, overwrite, raft_dir
from rollback import pay
from waits import has_agreed, proceed, proceed_until_paying, reported_wait

REAL_TIMEOUTS = True

SHORT_LOG = "snapshot_seconds = 1  snapshot_trailing = 1"


async def compacted(cluster, number):
    """Waits until no older snapshot is left, from which the node could replay the payments."""
    index = max(node["index"] for node in (await cluster.status(number))["nodes"])

    async def replaced():
        files = raft_dir(cluster, number).glob("snapshot-*.meta")
        indexes = [int(path.name.split("-")[2]) for path in files]
        return len(indexes) >= 2 and min(indexes) >= index
    await wait_until(f"node {number} to compact its log", 20, replaced)


def node_3_starts_as_a_copy(cluster):
    folder = cluster.data_dir(3)
    shutil.move(folder, folder + ".original")
    shutil.copytree(folder + ".original", folder)
    cluster.start(3)


async def node_3_rejoins(ledger):
    """It has no log until the leader adds it, some seconds later."""
    node_3_starts_as_a_copy(ledger.cluster)
    await ledger.logged(3, "rejoins as a new member")


async def node_1_leaves(run, rejoins, grows, nodes):
    """Stops all nodes. Node 3 has one payment of two, and with `rejoins` it has no log."""
    ledger = await Ledger.start(run, 1, nodes=nodes, raft=SHORT_LOG)
    cluster = ledger.cluster
    await cluster.lead(1)
    if nodes == 5:
        await shrink(cluster, 1, 4, 5)
    await has_agreed(cluster, 3)
    await ledger.stop(3)
    client = await run.client(cluster, 1)
    await client.call("payment.create", payment(ledger.book.bank, ledger.account, 1,
                                                reference="only on nodes 1 and 2"))
    ledger.paid += 1
    await ledger.pay(5)
    await cluster.wait_equal()
    await compacted(cluster, 2)
    if grows:
        add_nodes(cluster, 4, 5)
        for number in (4, 5):
            join(cluster, number)
        cluster.tool("cluster", "add", "4", "5", "--node",
                     f"127.0.0.1:{cluster.nodes[1].client_port}", timeout_s=60)
        cluster.kill(4, 5)
    if rejoins:
        await node_3_rejoins(ledger)
    cluster.kill(1)
    await ledger.stop()
    return ledger


async def cannot_go_on_until_removed(ledger, *numbers):
    cluster = ledger.cluster
    declined = "from node 3: that node has not reached"
    await ledger.logged(2, declined, cluster.log_text(2).count(declined) + 8, seconds=40)
    assert "proceed" not in (await cluster.status(3))["summary"]
    await ledger.stop()
    for number in numbers:
        del cluster.nodes[number]
    cluster.write_config()
    cluster.start(2, 3)


async def journal_is_corrupt(run, rejoins=False, grows=False, nodes=3, is_agreed=True):
    ledger = await node_1_leaves(run, rejoins, grows, nodes)
    cluster = ledger.cluster
    if not is_agreed:
        pathlib.Path(cluster.data_dir(3), "agreed").write_bytes(b"")
    file = pathlib.Path(ledger_path(cluster, 2))
    file.write_bytes(file.read_bytes().replace(b"nodes 1 and 2", b"nodes 1 and 3"))
    cluster.start(2, 3)
    await ledger.logged(2, "the Raft snapshot is at index", seconds=60)
    if grows:
        await cannot_go_on_until_removed(ledger, 4, 5)
    assert await reported_wait(cluster, 3, "vote_withheld", 1) == 3
    assert "giving up" not in cluster.log_text(2)
    return ledger


async def goes_on(ledger, kept, at=3):
    cluster = ledger.cluster
    assert proceed(cluster, at, 1).returncode == 0
    await cluster.wait_leader(60)
    await ledger.pay()
    await cluster.wait_equal()
    assert await posted(await ledger.run.client(cluster, 3), ledger.account) == kept + 1


@case(150)
async def nothing_is_given_up_if_the_absent_node_returns(run):
    ledger = await journal_is_corrupt(run, rejoins=True)
    ledger.cluster.start(1)
    await all_spare(ledger.cluster, 60)
    assert "giving up" not in ledger.cluster.log_text(2)
    assert await posted(await run.client(ledger.cluster, 2), ledger.account) == ledger.paid


@case(150)
async def one_command_gives_up_the_missing_state(run):
    ledger = await journal_is_corrupt(run)
    await goes_on(ledger, kept=1)
    assert list(pathlib.Path(ledger.cluster.data_dir(2)).glob("ledger.kept-*"))


@case(150)
async def a_peer_without_a_log_takes_the_command_too(run):
    await goes_on(await journal_is_corrupt(run, rejoins=True), kept=1)


@case(200)
async def a_log_that_resumes_empty_goes_on_although_the_peer_remembers_it(run):
    ledger = await journal_is_corrupt(run, rejoins=True, is_agreed=False)
    await proceed_until_paying(ledger.cluster, 3, 1)
    assert "log once reached" in ledger.cluster.log_text(2)
    await ledger.pay()
    await ledger.cluster.wait_equal()
    assert await posted(await run.client(ledger.cluster, 2), ledger.account) == 2


@case(150)
async def removed_nodes_in_the_configuration_do_not_hide_the_command(run):
    await goes_on(await journal_is_corrupt(run, nodes=5), kept=1)


@case(200)
async def members_from_the_lost_history_are_given_up_too(run):
    ledger = await journal_is_corrupt(run, grows=True)
    await goes_on(ledger, kept=1)
    assert await votes(ledger.cluster, 2, 1, 2, 3)


@case(120)
async def joining_nodes_let_no_sole_voter_resume(run):
    ledger = await Ledger.start(run, nodes=1)
    cluster = ledger.cluster
    file = pathlib.Path(ledger_path(cluster, 1))
    add_nodes(cluster, 2, 3)
    await ledger.stop()
    before = file.read_bytes()
    cluster.start(1)
    await cluster.wait_leader()
    for number in (2, 3):
        join(cluster, number)
        await ledger.logged(number, "serves clients")
    await pay(await run.client(cluster, 1), ledger.book, ledger.account, 3)
    cluster.kill(1)
    file.write_bytes(before)
    segment = open_segment(cluster, 1)
    flip(segment, batches(segment)[-3][1] + 4)
    cluster.declare_damage(1, "its log cannot be used")
    cluster.start(1)
    await ledger.logged(1, "cannot rejoin the cluster yet", 2)
    assert "resuming" not in cluster.log_text(1)


@case(150)
async def a_short_log_resumes_beside_a_peer_without_a_log(run):
    ledger = await Ledger.start(run, 1)
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(3)
    await ledger.pay(3)
    await cluster.wait_equal()
    await committed(cluster, 2)
    await node_3_rejoins(ledger)
    cluster.kill(1, 2)
    segment = open_segment(cluster, 2)
    writes = batches(segment)
    overwrite(segment, writes[-3][0], bytes(writes[-1][2] - writes[-3][0]))
    cluster.start(2)
    assert await reported_wait(cluster, 3, "vote_withheld", 1) == 3
    assert proceed(cluster, 3, 1).returncode == 0
    await ledger.logged(2, "role=leader term=100", seconds=40)
    await reported_wait(cluster, 2, "no_agreement", 1)  # only node 2 has the last results
    await goes_on(ledger, kept=ledger.paid, at=2)


async def only_a_node_without_a_log_has_the_last_payments(run, log_is_short, is_reported=False):
    ledger = await Ledger.start(run, 1)
    cluster = ledger.cluster
    await cluster.lead(1)
    before = await committed(cluster, 2)
    segment = open_segment(cluster, 2)
    kept = len(batches(segment))
    await ledger.pay(3)
    await cluster.wait_equal()
    await ledger.stop(3)
    await node_3_rejoins(ledger)

    async def has_heard():
        return (await cluster.status(3))["nodes"][1].get("index")
    if is_reported:
        await wait_until("node 3 to hear how far node 2 is", 10, has_heard)
    cluster.kill(1, 2)

    async def has_noticed():
        return not (await cluster.status(3))["payments_accepted"]
    await wait_until("node 3 to notice that payments have stopped", 10, has_noticed)
    pathlib.Path(ledger_path(cluster, 2)).write_bytes(before)
    writes = batches(segment)
    if log_is_short:
        overwrite(segment, writes[kept][0], bytes(writes[-1][2] - writes[kept][0]))
    else:
        flip(segment, writes[kept][1] + 4)
        cluster.declare_damage(2, "its log cannot be used")
    cluster.start(2)
    await proceed_until_paying(cluster, 3, 1)
    await ledger.pay()
    assert await posted(await run.client(cluster, 2), ledger.account) == ledger.paid
    assert not is_reported or "log once reached" in cluster.log_text(2)


@case(150)
async def a_short_log_takes_the_ledger_of_a_peer_without_a_log(run):
    await only_a_node_without_a_log_has_the_last_payments(run, log_is_short=True)


@case(150)
async def a_log_that_the_peer_reports_as_short_takes_it_too(run):
    await only_a_node_without_a_log_has_the_last_payments(run, log_is_short=True, is_reported=True)


@case(150)
async def a_corrupt_log_takes_it_too(run):
    await only_a_node_without_a_log_has_the_last_payments(run, log_is_short=False)


@case(200)
async def a_log_begins_at_a_ledger_of_a_term_that_it_missed(run):
    ledger = await Ledger.start(run, 1, nodes=5)
    cluster = ledger.cluster
    await cluster.lead(5)
    await ledger.stop(2)
    await cluster.lead(1)
    await ledger.pay(3)
    await cluster.wait_equal()
    await ledger.stop(3)
    await node_3_rejoins(ledger)
    cluster.kill(1, 4, 5)
    cluster.start(2)
    await ledger.logged(2, "serves clients", 2)
    join(cluster, 4)
    await proceed_until_paying(cluster, 2, "[15]")
    await ledger.pay()
    assert await posted(await run.client(cluster, 2), ledger.account) == ledger.paid


@case(150)
async def a_ledger_that_is_ahead_of_its_log_goes_on_beside_a_new_disk(run):
    ledger = await Ledger.start(run, 1, raft=SHORT_LOG)
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(2)
    await ledger.pay(5)
    await cluster.wait_equal()
    for number in (1, 3):
        await compacted(cluster, number)
    cluster.start(2)
    await ledger.logged(2, "needs a state transfer")
    cluster.kill(1)
    await ledger.logged(2, "the transferred ledger is intact")
    cluster.kill(3)
    await ledger.logged(2, "serves clients", 3)
    join(cluster, 3)
    await proceed_until_paying(cluster, 2, 1)
    await ledger.pay()
    assert await posted(await run.client(cluster, 2), ledger.account) == ledger.paid


async def only_a_quarantined_node_has_the_last_payments(ledger, are_agreed):
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(2, 3)
    marker = pathlib.Path(cluster.data_dir(3), "agreed")
    before = marker.read_bytes()
    cluster.start(3)
    await ledger.pay()
    await cluster.lead(1)  # a leader that stops would commit an entry that its ledger lacks
    await ledger.pay(4)
    await cluster.wait_equal()
    await ledger.stop(3)
    cluster.kill(1)
    if not are_agreed:
        marker.write_bytes(before)
    node_3_starts_as_a_copy(cluster)
    cluster.start(2)
    assert await reported_wait(cluster, 2, "vote_withheld", 1) == 2
    assert "rejoins as a new member" not in cluster.log_text(3)


async def all_payments_are_kept(ledger, absent=1):
    cluster = ledger.cluster
    await proceed_until_paying(cluster, 3, absent)
    await ledger.pay()
    assert await posted(await ledger.run.client(cluster, 2), ledger.account) == ledger.paid
    cluster.start(1)
    await all_spare(cluster, 60)
    await cluster.wait_equal()


@case(150)
async def a_lagging_log_takes_the_ledger_of_a_quarantined_node(run):
    ledger = await Ledger.start(run, 1)
    await only_a_quarantined_node_has_the_last_payments(ledger, are_agreed=True)
    assert proceed(ledger.cluster, 2, 1).returncode == 0
    await all_payments_are_kept(ledger)


@case(200)
async def a_ledger_that_no_quorum_confirms_waits_for_its_command(run):
    ledger = await Ledger.start(run, 1)
    cluster = ledger.cluster
    await ledger.stop(1)
    join(cluster, 1)  # a node without a log must still know it as a voter
    await taken_in(cluster, 1)
    await ledger.pay()
    await cluster.wait_equal()
    await only_a_quarantined_node_has_the_last_payments(ledger, are_agreed=False)
    assert proceed(cluster, 2, 1).returncode == 0
    await ledger.logged(2, "no node has the offered state", seconds=60)
    waited = "no leader for 10 s"
    await ledger.logged(2, waited, cluster.log_text(2).count(waited) + 1)
    assert proceed(cluster, 3, 1).returncode == 0
    await all_payments_are_kept(ledger)


@case(200)
async def such_a_ledger_has_a_command_beside_a_new_disk_too(run):
    ledger = await Ledger.start(run, 1)
    cluster = ledger.cluster
    await only_a_quarantined_node_has_the_last_payments(ledger, are_agreed=False)
    join(cluster, 1)
    await ledger.logged(1, "has no quorum")
    assert proceed(cluster, await reported_wait(cluster, 2, "vote_withheld", 1), 1).returncode == 0
    await ledger.logged(3, "start node 1 with its old disk", seconds=60)
    await all_payments_are_kept(ledger, absent="[13]")


@case(150)
async def a_lagging_node_fetches_from_nodes_that_its_configuration_lacks(run):
    ledger = await Ledger.start(run, 1, raft=SHORT_LOG)
    cluster = ledger.cluster
    await cluster.lead(1)
    outdated = cluster.write_config(path=cluster.config + ".outdated")
    add_nodes(cluster, 4, 5)
    for number in (4, 5):
        join(cluster, number)
    cluster.tool("cluster", "add", "4", "5", "--node",
                 f"127.0.0.1:{cluster.nodes[1].client_port}", timeout_s=60)
    await ledger.pay()
    await cluster.wait_equal()
    await ledger.stop(2)
    await ledger.pay(5)
    await cluster.wait_equal()
    for number in (4, 5):
        await compacted(cluster, number)
    await ledger.stop(3, 1)
    cluster.start(2, config=outdated)
    await ledger.logged(2, "the transferred ledger is intact", seconds=40)
    await ledger.pay()
    assert await posted(await run.client(cluster, 2), ledger.account) == ledger.paid
