"""Adds and replaces nodes while payments continue."""
import os

from book import Book, Stream, check_cluster, check_stream
from cluster import Node, free_ports, wait_until


async def votes(cluster, asked, *numbers):
    """Does exactly this set of nodes vote, as the asked one sees it?"""
    status = await cluster.status(asked)
    return sorted(node["id"] for node in status["nodes"] if node["votes"]) == sorted(numbers)


def join(cluster, number):
    """What is left of the old directory stays beside the new one."""
    old = cluster.data_dir(number)
    if os.path.exists(old):
        os.rename(old, f"{old}.{len(os.listdir(os.path.dirname(old)))}")
    cluster.daemon("join", "--config", cluster.config, "--node", str(number), check=True)
    cluster.start(number)


async def taken_in(cluster, number):
    """Waits until a leader has given the node a vote, and all that run know it."""
    async def voted():
        logs = "".join(cluster.log_text(one) for one in cluster.nodes)
        return f"node {number} has caught up and now votes" in logs and \
            all([await votes(cluster, one, *cluster.nodes) for one in cluster.running()])
    await wait_until(f"node {number} to vote", 40, voted)


async def paying(run, **options):
    cluster = await run.started(**options)
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(4)]
    stream = Stream(cluster, book, accounts)
    stream.start()
    await stream.flowing(50)
    return cluster, client, stream


async def ends_well(run, cluster, stream):
    await stream.flowing(50)
    await stream.stop()
    client = await run.client(cluster, await cluster.wait_leader())
    await check_stream(cluster, client, stream)
    await check_cluster(cluster)


def add_nodes(cluster, *numbers):
    ports = free_ports(2 * len(numbers))
    for number in numbers:
        cluster.nodes[number] = Node(number, ports.pop(), ports.pop(),
                                     os.path.join(cluster.dir, f"node{number}.log"))
    cluster.tool("pki", "add", "--dir", cluster.pki, "--nodes", ",".join(map(str, numbers)))
    cluster.write_config()


async def shrink(cluster, asked, *numbers):
    """Removes these nodes, and waits until they have exited. cluster.conf still lists them."""
    cluster.tool("cluster", "remove", *map(str, numbers), "--node",
                 f"127.0.0.1:{cluster.nodes[asked].client_port}", timeout_s=60)
    for number in numbers:
        await cluster.wait_exit(number, 30)
        del cluster.nodes[number]
