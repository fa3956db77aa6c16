"""Nodes are replaced, added and removed, and the leader is chosen, while payments go on."""
import os

from cluster import wait_until
from harness import case
from membership import add_nodes, ends_well, join, paying, taken_in, votes

REAL_TIMEOUTS = True

DATA = 65


@case(120)
async def a_lost_disk_is_replaced_under_load(run):
    """Followers and the leader, one after the other: in the end no disk is the first one."""
    cluster, _, stream = await paying(run, raft="snapshot_mb = 1")
    for victim in cluster.nodes:
        cluster.kill(victim)
        await stream.flowing(20)
        join(cluster, victim)
        await taken_in(cluster, victim)
        await stream.flowing(20)
    # Its vote counts: with one other node down the cluster goes on.
    cluster.kill(1)
    await cluster.wait_leader()
    await stream.flowing(20)
    cluster.start(1)
    await ends_well(run, cluster, stream)


@case(60)
async def an_old_disk_that_comes_back_stays_out(run):
    cluster, _, stream = await paying(run)
    cluster.kill(3)
    old = cluster.data_dir(3)
    join(cluster, 3)
    await taken_in(cluster, 3)
    cluster.kill(3)
    new = old + ".new"
    os.rename(old, new)
    os.rename(next(os.path.join(os.path.dirname(old), name)
                   for name in os.listdir(os.path.dirname(old)) if name.startswith("node3.")
                   and not name.endswith(".new")), old)
    cluster.start(3)
    assert await cluster.wait_exit(3, 30) in (0, DATA), cluster.log_text(3)
    assert "this node was removed from the cluster" in cluster.log_text(3)
    os.rename(old, old + ".old")
    os.rename(new, old)
    cluster.start(3)
    await cluster.wait_leader()
    await ends_well(run, cluster, stream)


@case(120)
async def from_three_nodes_to_five_and_back(run):
    """The first three never see the new configuration."""
    cluster, _, stream = await paying(run)
    add_nodes(cluster, 4, 5)
    for number in (4, 5):
        join(cluster, number)
    ask = ["--node", f"127.0.0.1:{cluster.nodes[2].client_port}"]
    done = cluster.tool("cluster", "add", "4", *ask, check=False)
    assert done.returncode != 0 and "1, 3 or 5 voting" in done.stderr, done.stderr

    async def heard():
        status = await cluster.status(2)
        return len([node for node in status["nodes"] if node["reachable"]]) == 5
    await wait_until("the new nodes to be heard", 10, heard)
    cluster.tool("cluster", "add", "4", "5", *ask, timeout_s=60)
    await wait_until("node 1 to show five voters", 10, lambda: votes(cluster, 1, 1, 2, 3, 4, 5))
    await stream.flowing(20)
    # Three of five are enough.
    cluster.kill(1, 2)
    await cluster.wait_leader()
    await stream.flowing(20)
    cluster.start(1, 2)
    await cluster.wait_leader()
    for number in (4, 5):
        cluster.nodes[number].expected_end = True
    cluster.tool("cluster", "remove", "4", "5", *ask, timeout_s=60)
    for number in (4, 5):
        assert await cluster.wait_exit(number, 30) == 0, cluster.log_text(number)
        cluster.start(number)
        assert await cluster.wait_exit(number, 30) == DATA, cluster.log_text(number)
    await wait_until("node 1 to show three voters", 10, lambda: votes(cluster, 1, 1, 2, 3))
    for number in (4, 5):
        del cluster.nodes[number]
    await ends_well(run, cluster, stream)


@case(60, real_timeouts=False)
async def a_node_leads_when_it_is_told_to(run):
    cluster, _, stream = await paying(run)
    for number in (1, 2, 3, 1):
        done = cluster.tool("cluster", "lead", str(number), "--node",
                            f"127.0.0.1:{cluster.nodes[2].client_port}")
        assert f"leader: {number}" in done.stdout, done.stdout
        assert await cluster.wait_leader() == number
        await stream.flowing(10)
    await ends_well(run, cluster, stream)


@case(30)
async def joining_needs_a_running_node_and_an_empty_directory(run):
    cluster = await run.started()
    done = cluster.daemon("join", "--config", cluster.config, "--node", "3")
    assert done.returncode == DATA and "is not empty" in done.stderr, done.stderr
    cluster.kill(*cluster.nodes)
    os.rename(cluster.data_dir(3), cluster.data_dir(3) + ".old")
    done = cluster.daemon("join", "--config", cluster.config, "--node", "3")
    assert done.returncode == 75 and "no other node responds" in done.stderr, done.stderr
    assert not os.path.exists(cluster.data_dir(3))
    os.rename(cluster.data_dir(3) + ".old", cluster.data_dir(3))
    cluster.start()
    await cluster.wait_leader()
