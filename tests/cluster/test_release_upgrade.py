"""Upgrades from the real programs of each release (scripts/build-release), under load."""
import asyncio
import os
import pathlib
import re
import shutil
import subprocess

from book import Book, Stream, check_stream
from client import new_id, payment
from cluster import wait_until
from harness import case
from releases import (DATA, EIGHTH, FIFTH, FIRST, FOURTH, NINTH, SECOND, SEVENTH, SIXTH, TENTH,
                      THIRD, TRY_AGAIN, answers_to, check_answers, check_odd_references,
                      common_history, daemon, first_history, questions_about, release_build,
                      send_all, take_over)

SMALL_LOG = "snapshot_mb = 1  snapshot_trailing = 64"


async def old_cluster(run, commit, **options):
    """Certificates and data directories are made by the release, too."""
    cluster = run.cluster(nodes=3, **options)
    cluster.build = release_build(commit)
    cluster.format()
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(6)]
    return cluster, client, Stream(cluster, book, accounts)


async def outcomes(client, requests):
    """Sends the requests. Returns the answers about them that later payments do not change."""
    await send_all(client, requests)
    questions = [question for question in questions_about(requests)
                 if question[0] in ("payment.create", "payment.get")]
    return [(method, params, reply) for method, params, reply in await answers_to(client, questions)
            if "result" in reply or reply["error"]["data"]["recorded"]]


async def restart(cluster, stream, number, build):
    assert (await cluster.terminate(number, 8))[0] == 0
    cluster.start(number, build=build)
    await cluster.wait_leader()
    await stream.spread()
    await stream.flowing(30)


async def lead(cluster, stream, number):
    """Makes the node the leader, and waits for payments through all nodes."""
    async def leads():
        await asyncio.to_thread(cluster.post, number, "cluster.lead", {"node": number})
        return await cluster.leader() == number
    await wait_until(f"node {number} to lead", 20, leads, 0.2)
    await cluster.wait_leader()
    await stream.spread()
    await stream.flowing(30)


async def upgraded_node_by_node(run, commit, level):
    """level: the newest feature level of that release."""
    cluster, client, stream = await old_cluster(run, commit)
    old = cluster.build
    answers = await outcomes(client, common_history("A"))
    hold = payment("bank:A", "shop:A", 100, hold_seconds=3600)
    await client.call("payment.create", hold)
    stream.start()
    try:
        await stream.flowing(30)
        await lead(cluster, stream, 3)
        await restart(cluster, stream, 1, run.build)  # a new follower of an old leader
        if level == 1:
            await check_odd_references(await run.client(cluster, 1), items_too=False)
        await lead(cluster, stream, 1)  # a new leader of old followers
        await restart(cluster, stream, 1, old)  # and back
        for number in cluster.nodes:
            await restart(cluster, stream, number, run.build)
        cluster.build = run.build
        client = await run.client(cluster, 2)
        before = await cluster.status(2)
        assert before["level"] == level
        assert (await client.settled("cluster.upgrade", {}))["level"] == before["level_known"] > 1
        await stream.flowing(30)
        if level == before["level_known"]:  # nothing prevents a complete rollback
            for number in cluster.nodes:
                await restart(cluster, stream, number, old)
            client = await run.client(cluster, 2)
    finally:
        stream.stopping = True
    await stream.stop()
    await check_stream(cluster, client, stream)
    await check_answers(client, answers)
    await client.call("payment.create", {"id": new_id(), "capture": hold["id"]})
    run.note(f"{len(stream.done)} payments, {stream.retries} retries")


@case(120)
async def the_second_release_is_upgraded_node_by_node(run):
    await upgraded_node_by_node(run, SECOND, 1)


@case(120)
async def the_third_release_is_upgraded_node_by_node(run):
    await upgraded_node_by_node(run, THIRD, 2)


@case(120)
async def the_fourth_release_is_upgraded_node_by_node(run):
    await upgraded_node_by_node(run, FOURTH, 3)


@case(120)
async def the_fifth_release_is_upgraded_node_by_node(run):
    await upgraded_node_by_node(run, FIFTH, 4)


@case(120)
async def the_sixth_release_is_upgraded_node_by_node(run):
    await upgraded_node_by_node(run, SIXTH, 5)


@case(120)
async def the_seventh_release_is_upgraded_node_by_node_and_back(run):
    await upgraded_node_by_node(run, SEVENTH, 6)


@case(120)
async def the_eighth_release_is_upgraded_node_by_node_and_back(run):
    await upgraded_node_by_node(run, EIGHTH, 6)


@case(120)
async def the_ninth_release_is_upgraded_node_by_node_and_back(run):
    await upgraded_node_by_node(run, NINTH, 6)


@case(120)
async def the_tenth_release_is_upgraded_node_by_node_and_back(run):
    await upgraded_node_by_node(run, TENTH, 6)


@case(90)
async def a_node_that_still_runs_an_earlier_release_is_backed_up(run):
    """The package is installed, and cron runs the new program, before the node is restarted."""
    for commit in (TENTH, NINTH, EIGHTH, SEVENTH, SIXTH, FIFTH, FOURTH, SECOND, THIRD):
        cluster = run.cluster(nodes=1)
        cluster.build = release_build(commit)
        cluster.format()
        cluster.start()
        client = await run.client(cluster, await cluster.wait_leader())
        cluster.build = run.build
        book = await Book.make(client)
        seq = (await client.call("ledger.digest"))["seq"]
        assert f"has all up to seq {seq}," in daemon(cluster, "backup", "--to", "backup")
        address = f"127.0.0.1:{cluster.nodes[1].client_port}"
        cluster.tool("access", "close", "--node", address)
        key = pathlib.Path(cluster.dir, ".config/payledger/key").read_text("ascii").strip()
        await client.call("session.login", {"key": key})
        await book.customer(client, 5)
        seq = (await client.call("ledger.digest"))["seq"]
        done = cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to", "backup",
                              env={"PAYLEDGER_KEY": key}, check=True)
        assert f"has all up to seq {seq}," in done.stdout, done
        await book.customer(client, 5)
        seq = (await client.call("ledger.digest"))["seq"]
        assert f"has all up to seq {seq}," in daemon(cluster, "backup", "--to", "backup")


@case(90)
async def a_backup_without_a_key_needs_the_quorum_of_an_earlier_release(run):
    cluster, _, _ = await old_cluster(run, THIRD)
    cluster.tool("access", "close", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
    cluster.build = run.build
    assert "has all up to seq" in daemon(cluster, "backup", "--to", "backup")
    cluster.kill(2)
    cluster.kill(3)
    said = daemon(cluster, "backup", "--to", "backup", status=TRY_AGAIN)
    assert "ends at seq" in said and "restarted with this release" in said, said


@case(120)
async def a_node_with_a_linked_log_is_warned_and_moved(run):
    """Follows "Move the data to another disk" in docs/operations/members.md."""
    cluster, client, stream = await old_cluster(run, THIRD)
    answers = await outcomes(client, common_history("A"))
    assert (await cluster.terminate(1, 8))[0] == 0
    data = pathlib.Path(cluster.data_dir(1))
    (data / "raft").symlink_to(shutil.move(data / "raft", os.path.join(cluster.dir, "fast")))
    cluster.start(1)
    await cluster.wait_leader()
    await stream.book.customer(await run.client(cluster, 1), 5)
    cluster.build = run.build
    warning = r"warning: \S*/raft: is a symbolic link.*will not start.*cp -aL"
    assert re.search(warning, daemon(cluster, "rebuild"))
    assert (await cluster.terminate(1, 8))[0] == 0
    assert re.search(warning, daemon(cluster, "check"))
    subprocess.run(["cp", "-aL", data, f"{data}.new"], check=True)
    data.rename(f"{data}.old")
    os.rename(f"{data}.new", data)
    daemon(cluster, "moved")
    assert "symbolic link" not in daemon(cluster, "check")
    cluster.start(1)
    await cluster.wait_leader()
    await check_answers(await run.client(cluster, 1), answers)
    assert "switched to the rebuilt ledger" in cluster.log_text(1)
    assert "new member" not in cluster.log_text(1)


async def outrun(cluster, client, book, number):
    """Makes the node need a state transfer, and waits until it has had one."""
    account = await book.customer(client)
    cluster.kill(number)

    async def log_is_cut():
        for _ in range(40):
            await client.settled("payment.batch", {"mode": "independent", "items": [
                payment(book.bank, account, 1, metadata={"pad": "x" * 4000}) for _ in range(8)]})
        leader = await cluster.wait_leader()
        return await cluster.metric_sum("payledger_snapshots_taken_total", [leader]) >= 3
    await wait_until("three snapshots", 60, log_is_cut)
    cluster.start(number)

    async def copied():
        return os.path.exists(os.path.join(cluster.data_dir(number), "copy-index"))
    await wait_until("the state transfer", 30, copied)
    await cluster.wait_leader()
    await cluster.wait_equal()


@case(180)
async def the_first_release_is_taken_over_after_kill_9_under_load(run):
    """As docs/operations/upgrade-format-3.md says, with the release's own configuration."""
    cluster, client, stream = await old_cluster(run, FIRST, raft=SMALL_LOG)
    answers = await outcomes(client, first_history("A"))
    copied = await cluster.follower()
    await outrun(cluster, client, await Book.make(client), copied)
    stream.start()
    try:
        await stream.flowing(200)
        cluster.kill(*cluster.nodes)
        cluster.build = run.build
        ends = {}
        for number in cluster.nodes:
            said = daemon(cluster, "check", node=number, status=DATA)
            end = re.search(r"log end: term (\d+) index (\d+)", said)
            ends[number] = int(end.group(1)), int(end.group(2))
            shutil.move(cluster.data_dir(number), cluster.data_dir(number) + ".old")
        # The node that had the state transfer can be taken over as well.
        take_over(cluster, cluster.data_dir(copied) + ".old", node=copied)
        assert "is whole" in daemon(cluster, "check", node=copied)
        shutil.rmtree(cluster.data_dir(copied))
        longest = cluster.data_dir(max(ends, key=ends.get)) + ".old"
        said = [take_over(cluster, longest, node=number) for number in (1, 2)]
        cluster.start(1, 2)
        await cluster.wait_leader()
        daemon(cluster, "join", node=3)
        cluster.start(3)
        await cluster.wait_leader(40)
        await stream.spread()
        await stream.flowing(100)
    finally:
        stream.stopping = True
    await stream.stop()
    client = await run.client(cluster, 3)
    await check_stream(cluster, client, stream)
    await check_answers(client, answers)
    run.note(f"{len(stream.done)} payments; {said[0].splitlines()[-1][:40]}")


@case(60)
async def nodes_of_all_releases_agree_on_the_order_of_metrics(run):
    """Nodes send their metrics without names, so a new metric must follow all released ones."""
    cluster = run.cluster(nodes=5)
    cluster.build = release_build(SECOND)
    cluster.format()
    builds = [*map(release_build, (SECOND, THIRD, FOURTH, FIFTH)), run.build]
    for number, build in enumerate(builds, 1):
        cluster.start(number, build=build)
    cluster.build = run.build
    await cluster.wait_leader()
    *earlier, newest = [list(await cluster.metrics(number)) for number in cluster.nodes]
    for names in earlier:
        sent = names[:names.index("process_cpu_seconds_total")]  # the rest is not in the table
        assert sent == newest[:len(sent)], next(a for a, b in zip(sent, newest) if a != b)

    async def green():
        return [(await cluster.status(number))["spare"] for number in cluster.nodes] == [2] * 5
    await wait_until("every node to report that two nodes may fail", 20, green)
