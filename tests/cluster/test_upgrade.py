"""A cluster goes to the next release (ledger/model/next.h) and back, node by node, while clients
pay."""
import os
import pathlib
import re

from book import Book, Stream, check_stream
from cluster import wait_until
from command_line import pay_tool
from corruption import DAMAGED, flip_text, ledger_file, rest
from exit_statuses import UNREACHABLE
from harness import Skip, case

NEWER = 69
LEVEL = 7  # the highest that this build runs


def next_build(run):
    """The folder of the next release's program, beside that of this one."""
    build = os.path.join(os.path.dirname(run.build), "next")
    if not os.access(os.path.join(build, "payledgerd"), os.X_OK):
        raise Skip("there is no build/next: scripts/build next payledgerd")
    return build


async def replace(cluster, stream, build):
    """Restarts each node with another program, the leader last."""
    leader = await cluster.wait_leader()
    for number in sorted(cluster.nodes, key=lambda one: one == leader):
        status, _ = await cluster.terminate(number, 8)
        assert status == 0, f"node {number}: status {status}"
        cluster.start(number, build=build)
        await cluster.wait_leader()
        await stream.spread()
        await stream.flowing(30)


def preflight(cluster, build, number):
    return cluster.program(os.path.join(os.path.abspath(build), "payledgerd"), "test",
                           "--config", cluster.config, "--node", str(number))


async def levels(cluster, number=1):
    status = await cluster.status(number)
    return status["level"], {row["id"]: row["level_known"] for row in status["nodes"]}


async def open_next(run, cluster, book, name):
    """What only the next release knows: a command, and a field of an older command."""
    for number in cluster.nodes:
        client = await run.client(cluster, number)
        for method, more in (("account.next", {}), ("account.open", {"reference": "a text"})):
            yield client, method, {"id": f"{name}-{number}-{len(more)}", "currency": book.currency,
                                   **more}


@case(120)
async def there_and_back_and_there_under_load(run):
    new = next_build(run)
    cluster = await run.started()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(6)]
    await client.close()
    stream = Stream(cluster, book, accounts)
    stream.start()
    try:
        await there_and_back(run, cluster, book, stream, new)
    finally:
        stream.stopping = True
    await stream.stop()
    cluster.build = new
    await check_stream(cluster, await run.client(cluster, 1), stream)
    run.note(f"{len(stream.done)} payments, {stream.retries} retries")


async def there_and_back(run, cluster, book, stream, new):
    old = run.build
    await replace(cluster, stream, new)
    assert await levels(cluster) == (LEVEL, dict.fromkeys(cluster.nodes, LEVEL + 1))
    async for client, method, params in open_next(run, cluster, book, "early"):
        await client.refused(method, params, "not_supported_yet", retryable=True, recorded=False)
    done = preflight(cluster, old, 1)  # a newer store format alone allows the way back
    assert (done.returncode, done.stderr.count("newer")) == (0, 0), done
    await replace(cluster, stream, old)

    # Half-way: the new nodes' clients learn that the others are not there yet.
    odd = await cluster.follower()
    await cluster.terminate(odd, 8)
    cluster.start(odd, build=new)
    await cluster.wait_leader()
    assert cluster.log_text(odd).count("now, and the same digest") == 3  # another store format
    client = await run.client(cluster, odd)
    await client.refused("account.next", {"id": "half", "currency": book.currency},
                         "not_supported_yet")
    error = await client.refused("cluster.upgrade", {}, "not_now", retryable=True)
    others = [number for number in cluster.nodes if number != odd]
    assert re.findall(rf"node (\d+) runs \S+, which supports level {LEVEL}", str(error)) == \
        [str(number) for number in others], error
    await replace(cluster, stream, new)

    async def well():
        return pay_tool(cluster, "status").stdout  # ends with 1 while a node was missing just now
    assert "payledger cluster upgrade" in await wait_until("no problems", 20, well)
    gone = await cluster.follower()
    cluster.kill(gone)

    async def missed():  # a node refreshes its status periodically
        views = [await cluster.status(number) for number in cluster.nodes if number != gone]
        return not any(row["reachable"] for view in views for row in view["nodes"]
                       if row["id"] == gone)
    await wait_until(f"the others show node {gone} as unreachable", 10, missed)
    done = pay_tool(cluster, "cluster", "upgrade", "--timeout", "1500", status=UNREACHABLE)
    assert f"node {gone} is unreachable" in done.stderr and "(not_now)" in done.stderr, done.stderr
    cluster.start(gone, build=new)
    await cluster.wait_leader()
    assert "done" in pay_tool(cluster, "cluster", "upgrade").stdout
    said = pay_tool(cluster, "cluster", "upgrade").stdout
    assert "it was so already" in said and f"at level {LEVEL + 1}" in said, said
    async for client, method, params in open_next(run, cluster, book, "late"):
        await client.call(method, params)

    async def old_test_fails():  # the level reaches the ledger's file with the next commit
        done = preflight(cluster, old, gone)
        return done.returncode == NEWER and "is valid" not in done.stdout
    await wait_until("the old release's test fails", 10, old_test_fails)

    # There is no way back; who tries is unharmed.
    cluster.kill(gone)
    cluster.start(gone, build=old)
    assert await cluster.wait_exit(gone, 10) == NEWER
    assert f"feature level {LEVEL + 1}, but this version supports {LEVEL}" in \
        cluster.log_text(gone)
    cluster.start(gone, build=new)
    await cluster.wait_leader()
    await stream.flowing(50)


@case()
async def a_new_cluster_begins_at_the_newest_level(run):
    cluster = run.cluster()
    new = next_build(run)
    cluster.make_pki()
    cluster.build = new
    cluster.format()
    cluster.start()
    await cluster.wait_leader()
    book = await Book.make(await run.client(cluster, 1))
    async for client, method, params in open_next(run, cluster, book, "new"):
        await client.call(method, params)

    async def shown():  # a node refreshes its status periodically
        return (await levels(cluster))[0] == LEVEL + 1
    await wait_until("the status shows the newest level", 10, shown)


@case(90)
async def a_state_is_copied_between_store_formats(run):
    new = next_build(run)
    cluster = await run.started()
    client = await run.client(cluster, await cluster.any_leader())
    await (await Book.make(client)).customer(client, 500)
    for givers, taker in ((run.build, new), (new, run.build)):
        end = await cluster.wait_equal()
        cluster.kill(*cluster.nodes)
        pathlib.Path(cluster.data_dir(3), "damaged").touch()
        begin = len(cluster.log_text(3))
        cluster.start(1, 2, build=givers)
        cluster.start(3, build=taker)
        await cluster.wait_leader(30)
        log = cluster.log_text(3)[begin:]
        assert "the journal after seq 0" in log and "has store format" not in log, log
        assert await cluster.wait_equal() == end
    cluster.build = new  # for the final check: only it reads both store formats


@case(90)
async def a_ledger_that_can_not_be_made_anew_is_fetched(run):
    new = next_build(run)
    cluster = await run.started()
    client = await run.client(cluster, await cluster.any_leader())
    account = await (await Book.make(client)).customer(client, 500)
    end = await cluster.wait_equal()
    victim = await cluster.follower()
    await rest(cluster, victim)
    flip_text(ledger_file(cluster, victim), account.encode())
    cluster.start(victim, build=new)
    await cluster.wait_leader(30)
    log = cluster.log_text(victim)
    assert DAMAGED in log and "cannot rebuild the ledger" in log, log
    assert os.path.exists(os.path.join(cluster.data_dir(victim), "log-index"))
    assert await cluster.wait_equal() == end
    cluster.build = new  # for the final check: only it reads both store formats
