"""Upgrades from release 0.6.3 (scripts/build-release) under load, and of older stopped nodes."""
import asyncio
import os
import pathlib
import re
import shutil
import subprocess

from api_keys import close
from book import Book, Stream, check_cluster, check_stream
from client import new_id, payment
from cluster import wait_until
from harness import case
from health import all_spare
from releases import (DATA, SECOND, TENTH, THIRD, check_answers, check_odd_references,
                      common_history, daemon, extract_case, in_place, outcomes, release_build,
                      take_over)


async def old_cluster(run, nodes):
    """Certificates and data directories are made by the release, too."""
    cluster = run.cluster(nodes=nodes)
    cluster.build = release_build(TENTH)
    cluster.format()
    cluster.start()
    return cluster, await run.client(cluster, await cluster.wait_leader())


async def stream_of(cluster, client):
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(6)]
    return Stream(cluster, book, accounts)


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


@case(120)
async def the_last_release_is_upgraded_node_by_node_and_back(run):
    cluster, client = await old_cluster(run, 3)
    old, stream = cluster.build, await stream_of(cluster, client)
    answers = await outcomes(client, common_history("A"))
    hold = payment("bank:A", "shop:A", 100, hold_seconds=3600)
    await client.call("payment.create", hold)
    stream.start()
    try:
        await stream.flowing(30)
        await lead(cluster, stream, 3)
        await restart(cluster, stream, 1, run.build)  # a new follower of an old leader
        await lead(cluster, stream, 1)  # a new leader of old followers
        await restart(cluster, stream, 1, old)  # and back
        for number in cluster.nodes:
            await restart(cluster, stream, number, run.build)
        cluster.build = run.build
        client = await run.client(cluster, 2)
        before = await cluster.status(2)
        assert (before["level"], before["level_known"]) == (6, 7)  # nothing prevents a rollback
        await stream.flowing(30)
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
async def a_ledger_at_level_1_is_upgraded_node_by_node_and_raised(run):
    """It has come through the last release, and nobody has raised its level."""
    cluster, _ = in_place(run, SECOND)
    cluster.start(build=release_build(TENTH))
    stream = await stream_of(cluster, await run.client(cluster, await cluster.wait_leader(40)))
    stream.start()
    try:
        await lead(cluster, stream, 3)
        await restart(cluster, stream, 1, run.build)
        await check_odd_references(await run.client(cluster, 1))
        await lead(cluster, stream, 1)
        for number in (2, 3):
            await restart(cluster, stream, number, run.build)
        client = await run.client(cluster, 2)
        before = await cluster.status(2)
        assert before["level"] == 1
        assert (await client.settled("cluster.upgrade", {}))["level"] == before["level_known"] > 1
        await stream.flowing(30)
    finally:
        stream.stopping = True
    await stream.stop()
    await check_stream(cluster, client, stream)


@case(90)
async def a_node_that_still_runs_the_last_release_is_backed_up(run):
    """The package is installed, and cron runs the new program, before the node is restarted."""
    cluster, client = await old_cluster(run, 1)
    cluster.build = run.build
    book = await Book.make(client)
    seq = (await client.call("ledger.digest"))["seq"]
    assert f"has all up to seq {seq}," in daemon(cluster, "backup", "--to", "backup")
    close(cluster)
    await client.call("session.login", {"key": cluster.key})
    await book.customer(client, 5)
    seq = (await client.call("ledger.digest"))["seq"]
    assert f"has all up to seq {seq}," in daemon(cluster, "backup", "--to", "backup")


@case(120)
async def a_node_with_a_linked_log_is_warned_and_moved(run):
    """Release 0.2.0 allowed the link. Follows "Move the data to another disk" in the manual."""
    cluster, answers = in_place(run, THIRD)
    data = pathlib.Path(cluster.data_dir(1))
    (data / "raft").symlink_to(shutil.move(data / "raft", os.path.join(cluster.dir, "fast")))
    warning = r"warning: \S*/raft: is a symbolic link.*will not start.*cp -aL"
    assert re.search(warning, daemon(cluster, "rebuild"))
    assert re.search(warning, daemon(cluster, "check"))
    subprocess.run(["cp", "-aL", data, f"{data}.new"], check=True)
    data.rename(f"{data}.old")
    os.rename(f"{data}.new", data)
    daemon(cluster, "moved")
    assert "symbolic link" not in daemon(cluster, "check")
    cluster.start()
    await cluster.wait_leader()
    await check_answers(await run.client(cluster, 1), answers)
    assert "switched to the rebuilt ledger" in cluster.log_text(1)
    assert "new member" not in cluster.log_text(1)


@case(180)
async def the_first_release_is_taken_over_after_kill_9_under_load(run):
    """Follows the manual's steps for store format 3."""
    cluster = run.cluster(nodes=3)
    cluster.make_pki()
    cluster.write_config()
    facts = extract_case("first_killed", cluster.dir)
    ends, copied = {}, facts["copied"]
    for number in cluster.nodes:
        said = daemon(cluster, "check", node=number, status=DATA)
        end = re.search(r"log end: term (\d+) index (\d+)", said)
        ends[number] = int(end.group(1)), int(end.group(2))
        shutil.move(cluster.data_dir(number), cluster.data_dir(number) + ".old")
    # The node that had the state transfer can be taken over as well.
    take_over(cluster, cluster.data_dir(copied) + ".old", node=copied)
    assert "is whole" in daemon(cluster, "check", node=copied)
    shutil.rmtree(cluster.data_dir(copied))
    for number in (1, 2):
        take_over(cluster, cluster.data_dir(max(ends, key=ends.get)) + ".old", node=number)
    cluster.start(1, 2)
    await cluster.wait_leader()
    daemon(cluster, "join", node=3)
    cluster.start(3)
    await cluster.wait_leader(40)
    client = await run.client(cluster, 3)
    await check_answers(client, facts["answers"])
    assert len(facts["done"]) >= 200
    for params, acknowledged in facts["done"].values():
        again = await client.settled("payment.create", params)
        assert again["replayed"] and again["seq"] == acknowledged["seq"], (again, acknowledged)
    await client.settled("payment.create", payment("bank:A", "shop:A", 1))
    await check_cluster(cluster)


@case(60)
async def both_releases_agree_on_the_order_of_metrics(run):
    """Nodes send their metrics without names, so a new metric must follow all released ones."""
    cluster = run.cluster(nodes=3)
    cluster.format()
    cluster.start(1, build=release_build(TENTH))
    cluster.start()
    await cluster.wait_leader()
    names, newest = [list(await cluster.metrics(number)) for number in (1, 2)]
    sent = names[:names.index("process_cpu_seconds_total")]  # the rest is not in the table
    assert sent == newest[:len(sent)], next(a for a, b in zip(sent, newest) if a != b)
    await all_spare(cluster)
