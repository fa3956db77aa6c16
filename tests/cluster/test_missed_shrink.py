"""Node 1 misses a shrink from five nodes to three. Node 2 then loses it, and node 3 is absent."""
import pathlib

from book import posted
from harness import case
from health import all_spare
from lmdb_pages import committed, ledger_path
from membership import join, shrink, votes
from raft_files import Ledger, batches, drop_changes, flip, open_segment
from waits import proceed_until_paying, reboot

REAL_TIMEOUTS = True


async def node_1_misses_the_shrink(run):
    """Returns the stopped cluster's ledger, and node 2's file from before the shrink."""
    ledger = await Ledger.start(run, nodes=5)
    cluster = ledger.cluster
    await cluster.lead(2)
    before = await committed(cluster, 2)
    await ledger.stop(1)
    await shrink(cluster, 2, 4, 5)
    cluster.kill(2, 3)
    return ledger, before


async def goes_on_without_node_3(ledger):
    cluster = ledger.cluster
    await proceed_until_paying(cluster, 1, 3)
    await ledger.pay()
    assert await votes(cluster, 1, 1, 2, 3)
    cluster.start(3)
    await all_spare(cluster, 60)
    await cluster.wait_equal()
    assert await posted(await ledger.run.client(cluster, 3), ledger.account) == ledger.paid


@case(150)
async def the_marker_of_a_short_log_names_the_voters(run):
    ledger, before = await node_1_misses_the_shrink(run)
    cluster = ledger.cluster
    pathlib.Path(ledger_path(cluster, 2)).write_bytes(before)
    drop_changes(cluster, 2, 2)
    reboot(cluster, 2)
    cluster.start(1, 2)  # cluster.conf still lists five nodes
    await goes_on_without_node_3(ledger)


@case(150)
async def beside_a_new_disk_the_configuration_names_them(run):
    ledger, _ = await node_1_misses_the_shrink(run)
    cluster = ledger.cluster
    cluster.write_config()
    cluster.start(1)
    await ledger.logged(1, "serves clients", 2)
    join(cluster, 2)
    await goes_on_without_node_3(ledger)


@case(150)
async def a_corrupt_log_resumes_beside_outdated_voters(run):
    ledger, before = await node_1_misses_the_shrink(run)
    cluster = ledger.cluster
    cluster.write_config()
    pathlib.Path(ledger_path(cluster, 2)).write_bytes(before)
    segment = open_segment(cluster, 2)
    flip(segment, batches(segment)[-2][1] + 4)
    cluster.declare_damage(2, "its log cannot be used")
    cluster.start(1, 2)
    await goes_on_without_node_3(ledger)


@case(150)
async def the_last_node_goes_on_after_it_lost_the_shrink(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await cluster.lead(1)
    before = await committed(cluster, 1)
    await shrink(cluster, 1, 2, 3)
    cluster.write_config()
    cluster.kill(1)
    pathlib.Path(ledger_path(cluster, 1)).write_bytes(before)
    drop_changes(cluster, 1, 2)
    reboot(cluster, 1)
    cluster.start(1)
    await proceed_until_paying(cluster, 1, "[23]")
    await ledger.check()
