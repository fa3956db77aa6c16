"""A node with a faulty log keeps its vote if the others have no quorum to admit it again."""
import pathlib
import shutil

from book import Book, posted
from cluster import wait_until
from harness import case
from health import all_spare
from lmdb_pages import committed, ledger_path
from membership import add_nodes, join
from proxy import proxied
from raft_files import (Ledger, batches, closed_segments, flip, open_segment, overwrite, raft_dir,
                        reseal)
from waits import has_agreed, proceed, reported_wait

REAL_TIMEOUTS = True

FIRST_SEQ_AT = 16  # in an entry


async def log_damaged_beside_an_absent_node(run, damage, nodes=3):
    """Node 1 leads a bare quorum, and node 2 has crashed with a fault in its last payment."""
    ledger = await Ledger.start(run, nodes=nodes)
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.stop(*range(3, 3 + nodes // 2), 2)
    file = pathlib.Path(ledger_path(cluster, 2))
    before = file.read_bytes()
    cluster.start(2)
    await cluster.lead(1)
    await ledger.pay(3)
    await cluster.wait_equal()
    await committed(cluster, 2)
    cluster.kill(2)
    segment = open_segment(cluster, 2)
    at, body, end = batches(segment)[-1]
    if damage != "applied":
        file.write_bytes(before)
    if damage == "corrupt":
        flip(segment, body + 4)
    else:
        overwrite(segment, at, bytes(end - at))
    return ledger


async def resumes(ledger):
    cluster = ledger.cluster
    await ledger.logged(2, "resuming with a log")
    client = await ledger.run.client(cluster, await cluster.wait_leader(40))
    await ledger.pay()
    assert await posted(client, ledger.account) == ledger.paid
    await cluster.wait_equal()


@case(180)
async def a_leader_that_kept_running_refills_a_faulty_log_in_a_bare_quorum(run):
    for damage, nodes in (("dropped", 3), ("applied", 3), ("dropped", 5), ("corrupt", 5)):
        ledger = await log_damaged_beside_an_absent_node(run, damage, nodes)
        ledger.cluster.start(2)
        await resumes(ledger)
        await ledger.stop()


@case(120)
async def a_log_that_resumed_under_an_unheard_leader_catches_up(run):
    async with proxied(run) as (cluster, proxies):
        await cluster.lead(1)
        client = await run.client(cluster, 1)
        book = await Book.make(client)
        ledger = Ledger(run, cluster, book, await book.customer(client))
        await ledger.stop(2)
        file = pathlib.Path(ledger_path(cluster, 2))
        before = file.read_bytes()
        cluster.start(2, config=f"{cluster.dir}/2.conf")
        await ledger.pay(3)
        await cluster.wait_equal()
        await committed(cluster, 2)
        cluster.kill(2)
        file.write_bytes(before)
        segment = open_segment(cluster, 2)
        overwrite(segment, 0, bytes(batches(segment)[-1][2]))
        # The log names only the first report. If node 1's came after the resumption, node 2 would
        # rightly rejoin, so node 3 must not report first.
        for link in ((2, 3), (3, 2)):
            await proxies[link].close()
        cluster.start(2, config=f"{cluster.dir}/2.conf")
        await ledger.logged(2, "node 1 reports")
        for link in ((1, 2), (2, 1)):
            await proxies[link].close()
        for link in ((2, 3), (3, 2)):
            await proxies[link].start()
        await ledger.logged(2, "resuming with a log")
        for link in ((1, 2), (2, 1)):
            await proxies[link].start()
        await ledger.check()
        await all_spare(cluster)


@case(120)
async def a_corrupt_log_waits_for_the_operator_if_the_leader_restarted(run):
    ledger = await log_damaged_beside_an_absent_node(run, "corrupt")
    cluster = ledger.cluster
    await ledger.stop(1)
    cluster.start(1, 2)
    assert await reported_wait(cluster, 1, "vote_withheld", 3) == 1
    assert proceed(cluster, 1, 3).returncode == 0
    await resumes(ledger)


async def crashed_before_the_first_ledger_commit(run):
    """Node 1 leads, node 3 is absent, and node 2 has crashed with an empty ledger file."""
    cluster = run.cluster()
    cluster.format()
    cluster.start(2)
    ledger = Ledger(run, cluster, None, None)
    await ledger.logged(2, "serves clients")
    file = pathlib.Path(ledger_path(cluster, 2))
    empty = file.read_bytes()
    cluster.start(1)
    await cluster.lead(1)
    client = await run.client(cluster, 1)
    ledger.book = await Book.make(client)
    ledger.account = await ledger.book.customer(client)
    await ledger.pay(3)
    await cluster.wait_equal()

    async def noted():
        return pathlib.Path(cluster.data_dir(1), "peers").exists() and \
            raft_dir(cluster, 2).joinpath("members").exists()
    await wait_until("the marker files `peers` and `members`", 20, noted)
    cluster.kill(2)
    file.write_bytes(empty)
    return ledger


@case(120)
async def a_log_without_a_snapshot_or_an_applied_entry_resumes(run):
    ledger = await crashed_before_the_first_ledger_commit(run)
    segment = open_segment(ledger.cluster, 2)
    flip(segment, batches(segment)[-2][1] + 4)
    raft_dir(ledger.cluster, 2).joinpath("members").unlink()
    ledger.cluster.start(2)
    await resumes(ledger)


@case(120)
async def a_corrupt_first_entry_is_written_again(run):
    ledger = await crashed_before_the_first_ledger_commit(run)
    segment = closed_segments(ledger.cluster, 2)[0]
    intact = segment.read_bytes()
    flip(segment, batches(segment)[0][1] + 4)
    ledger.cluster.start(2)
    await resumes(ledger)
    assert segment.read_bytes() == intact


@case(120)
async def a_log_that_lost_every_list_of_members_gets_it_from_a_peer(run):
    ledger = await log_damaged_beside_an_absent_node(run, "applied")
    cluster = ledger.cluster
    segment = closed_segments(cluster, 2)[0]
    flip(segment, batches(segment)[0][1] + 4)
    raft_dir(cluster, 2).joinpath("members").unlink()
    cluster.start(2)
    await resumes(ledger)


@case(120)
async def a_log_that_dropped_all_its_writes_resumes(run):
    ledger = await crashed_before_the_first_ledger_commit(run)
    segment = open_segment(ledger.cluster, 2)
    overwrite(segment, 0, bytes(batches(segment)[-1][2]))
    ledger.cluster.start(2)
    await resumes(ledger)


@case(120)
async def a_disk_that_was_formatted_again_never_resumes(run):
    ledger = await crashed_before_the_first_ledger_commit(run)
    cluster = ledger.cluster
    cluster.kill(1)  # it then knows that node 2 had a log, but not its term
    shutil.rmtree(cluster.data_dir(2))
    cluster.daemon("format", "--config", cluster.config, "--node", "2", check=True)
    cluster.start(1, 2)
    await ledger.logged(2, "this cluster has run before")
    await ledger.logged(2, "no leader for 10 s")
    cluster.kill(2)
    cluster.start(2)
    await ledger.logged(2, "no leader for 10 s", 2)
    assert "resuming" not in cluster.log_text(2)


@case(120)
async def a_node_resumes_if_the_quorum_ends_before_it_has_rejoined(run):
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    cluster = ledger.cluster
    cluster.pause(1)
    config = cluster.write_config(cluster.config_text(), cluster.config + ".once")
    cluster.start(2, config=config)
    cluster.start(3)
    await ledger.logged(2, "serves clients", 3)
    await ledger.logged(3, "serves clients", 2)
    pathlib.Path(config).unlink()  # node 2 thus exits when it restarts to rejoin
    cluster.resume(1)
    await ledger.logged(2, "must not vote with this log")
    assert await cluster.wait_exit(2, 20) == 78
    await ledger.stop(3)
    cluster.start(2)
    await resumes(ledger)


@case(120)
async def the_operator_can_go_on_without_the_node_that_reported_the_loss(run):
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    cluster = ledger.cluster
    cluster.start(2)
    await ledger.logged(2, "once reached")
    cluster.kill(1)
    cluster.start(3)
    await reported_wait(cluster, 2, "vote_withheld", 1)
    assert proceed(cluster, 2, 1).returncode == 0
    await ledger.logged(2, "resuming with a log")
    client = await run.client(cluster, await cluster.wait_leader(40))
    await ledger.pay()
    # The dropped write may have been the last payment, or a barrier after it.
    assert await posted(client, ledger.account) in (ledger.paid - 1, ledger.paid)


@case(120)
async def a_complete_log_replaces_the_node_that_reported_the_loss(run):
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    cluster = ledger.cluster
    cluster.start(3)
    await cluster.lead(3)
    await ledger.pay()
    await ledger.stop(3)
    cluster.start(2)
    await ledger.logged(2, "once reached")
    cluster.kill(1)
    cluster.start(3)
    await resumes(ledger)


@case(120)
async def a_corrupt_log_resumes_beside_a_transferred_ledger_of_a_later_term(run):
    ledger = await log_damaged_beside_an_absent_node(run, "corrupt")
    cluster = ledger.cluster
    await ledger.stop(1)
    cluster.start(1, 3)
    await ledger.pay(3)
    await cluster.wait_equal()
    await cluster.lead(1)
    await has_agreed(cluster, 1)
    cluster.kill(3)
    overwrite(ledger_path(cluster, 2), 0, bytes(8192))
    cluster.start(2)
    await resumes(ledger)


@case(120)
async def a_log_that_lacks_a_segment_resumes(run):
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    cluster = ledger.cluster
    segment, last = open_segment(cluster, 2), int(closed_segments(cluster, 2)[-1].name[17:])
    (at, body, end), data = batches(segment)[-1], segment.read_bytes()
    first = last + 1 + sum((body - at) // 16 - 1 for at, body, _ in batches(segment)[:-1])
    segment.unlink()  # all but its last write were in a closed segment, which is lost
    segment.with_name(f"{first:016}-{first + (body - at) // 16 - 2:016}").write_bytes(
        data[:8] + data[at:end])
    cluster.start(2)
    await ledger.logged(2, "are missing")
    await resumes(ledger)


def lose_newest_closed_segment(cluster):
    """As if all but the last write of node 2's open segment had been in one."""
    segment = open_segment(cluster, 2)
    data, at = segment.read_bytes(), batches(segment)[-1][0]
    segment.write_bytes((data[:8] + data[at:]).ljust(len(data), b"\0"))


@case(120)
async def a_log_that_lacks_its_newest_closed_segment_resumes(run):
    for damage, loses_all in (("dropped", False), ("applied", False), ("dropped", True)):
        ledger = await log_damaged_beside_an_absent_node(run, damage)
        lose_newest_closed_segment(ledger.cluster)
        for segment in closed_segments(ledger.cluster, 2)[1:] if loses_all else []:
            segment.unlink()
        ledger.cluster.start(2)
        await ledger.logged(2, "are missing")
        await resumes(ledger)
        await ledger.stop()


@case(120)
async def a_missing_segment_does_not_hide_a_lost_vote(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await ledger.stop()
    old = {file: file.read_bytes() for name in ("metadata?", "owner")
           for file in raft_dir(cluster, 2).glob(name)}
    cluster.start()
    await ledger.pay(3)
    await cluster.lead(2)
    await ledger.pay()
    cluster.kill(*cluster.nodes)
    lose_newest_closed_segment(cluster)
    for file, content in old.items():
        file.write_bytes(content)
    done = cluster.daemon("check", "--config", cluster.config, "--node", "2")
    assert done.returncode == 65 and "term and vote are lost" in done.stderr, done.stderr
    cluster.declare_damage(2, "term and vote are lost")


async def resumes_without_its_writes(ledger, empty_file):
    cluster = ledger.cluster
    await all_spare(cluster)
    await cluster.lead(1)
    cluster.kill(3)
    await ledger.pay()
    await cluster.wait_equal()
    await committed(cluster, 2)
    cluster.kill(2)
    pathlib.Path(ledger_path(cluster, 2)).write_bytes(empty_file)
    segment = open_segment(cluster, 2)
    overwrite(segment, 0, bytes(batches(segment)[-1][2]))
    cluster.start(2)
    await resumes(ledger)


@case(120)
async def a_new_voter_that_dropped_all_its_writes_resumes(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await cluster.lead(1)
    cluster.kill(2)
    shutil.rmtree(cluster.data_dir(2))
    cluster.daemon("join", "--config", cluster.config, "--node", "2", check=True)
    await ledger.stop(3, 1)
    cluster.start(2)
    await ledger.logged(2, "serves clients", 2)
    empty = pathlib.Path(ledger_path(cluster, 2)).read_bytes()
    cluster.start(1, 3)
    await resumes_without_its_writes(ledger, empty)


@case(120)
async def a_new_voter_resumes_in_a_cluster_that_never_had_an_election(run):
    ledger = await Ledger.start(run, nodes=1)
    cluster = ledger.cluster
    add_nodes(cluster, 2, 3)
    for number in (2, 3):
        join(cluster, number)
        await ledger.logged(number, "serves clients")
    empty = pathlib.Path(ledger_path(cluster, 2)).read_bytes()
    cluster.tool("cluster", "add", "2", "3", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
    await resumes_without_its_writes(ledger, empty)


async def pays_after_proceed(ledger, absent=3):
    """One command, on the node that status names, makes the two running nodes pay."""
    cluster = ledger.cluster
    waiting = await reported_wait(cluster, 1, "vote_withheld", absent)
    assert proceed(cluster, waiting, absent).returncode == 0
    await cluster.wait_leader(40)
    await ledger.pay()
    assert await posted(await ledger.run.client(cluster, 2), ledger.account) == ledger.paid
    cluster.start(absent)
    await all_spare(cluster, 60)
    await cluster.wait_equal()


@case(150)
async def a_log_that_contradicts_its_ledger_needs_no_restore(run):
    ledger = await log_damaged_beside_an_absent_node(run, "applied")
    segment = open_segment(ledger.cluster, 2)
    at, body, end = max(batches(segment), key=lambda batch: (batch[2] - batch[1] > 100, batch[0]))
    flip(segment, body + FIRST_SEQ_AT + 1)
    reseal(segment, at, body, end)
    ledger.cluster.start(2)
    await ledger.logged(2, "do not belong together")
    await pays_after_proceed(ledger)


@case(150)
async def a_ledger_that_contradicts_its_log_is_replaced_and_the_log_resumes(run):
    other = await Ledger.start(run, payments=3, nodes=1, name="other")
    await other.stop()
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    shutil.copy(ledger_path(other.cluster, 1), ledger_path(ledger.cluster, 2))
    ledger.cluster.start(2)
    await ledger.logged(2, "do not belong together")
    await resumes(ledger)


@case(150)
async def a_lost_vote_beside_an_absent_node_needs_no_restore(run):
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    for file in raft_dir(ledger.cluster, 2).glob("metadata?"):
        file.unlink()
    ledger.cluster.start(2)
    await pays_after_proceed(ledger)


@case(150)
async def a_new_incarnation_beside_an_absent_node_needs_no_restore(run):
    ledger = await log_damaged_beside_an_absent_node(run, "dropped")
    join(ledger.cluster, 2)
    await pays_after_proceed(ledger)
