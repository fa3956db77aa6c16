"""What every node says of the cluster: one sentence, and the problems."""
import asyncio
import os

from api_keys import close, new_user
from cluster import free_ports, wait_until
from command_line import pay_tool
from exit_statuses import REFUSED
from harness import case

REAL_TIMEOUTS = True


async def expect(cluster, number, sentence, *codes):
    """Waits until a node says so, and has these problems and no others; returns its status."""
    seen = None

    async def said():
        nonlocal seen
        seen = await cluster.status(number)
        return sentence in seen["summary"] and \
            sorted((one["code"], one["node"]) for one in seen["problems"]) == sorted(codes)
    try:
        await wait_until(f"node {number} to say: {sentence}", 30, said, 0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: {seen and seen['summary']} {seen and seen['problems']}") \
            from None
    return seen


@case(120)
async def one_node_dies_and_comes_back(run):
    cluster = await run.started(nodes=3)
    numbers = list(cluster.nodes)
    for number in numbers:
        status = await expect(cluster, number, "Payments run; any one node may fail.")
        assert (status["members"], status["up"], status["spare"]) == (3, 3, 1), status
        assert all(node["disk_free_bytes"] > 0 and node["started"] for node in status["nodes"])
    assert pay_tool(cluster, "status").stdout.startswith("Payments run; any one node may fail.\n")

    dead = await cluster.follower()
    cluster.kill(dead)
    for number in cluster.running():
        status = await expect(cluster, number, "One more failure and payments stop. "
                              f"Node {dead} has been unreachable since ",
                              ("no_spare", 0), ("node_silent", dead))
        assert status["payments_accepted"] and status["spare"] == 0
        values = await cluster.metrics(number)
        assert values["payledger_spare_nodes"] == 0 and values["payledger_payments_accepted"] == 1
    done = pay_tool(cluster, "status", status=REFUSED)
    assert done.stdout.startswith("One more failure and payments stop."), done.stdout
    assert f": node {dead} has been unreachable since" in done.stdout, done.stdout

    witness = f"127.0.0.1:{cluster.nodes[min(cluster.running())].client_port}"
    cluster.start(dead)

    async def over():
        said = cluster.tool("status", check=False, env={"PAYLEDGER_NODES": witness}).stdout
        return "was an error, resolved at" in said and "ERROR" not in said
    await wait_until("status to say that it is over", 20, over, pause_s=0.3)
    await cluster.wait_leader()
    for number in numbers:
        await expect(cluster, number, "Payments run; any one node may fail.")
    for number in set(numbers) - {dead}:
        log = cluster.log_text(number)
        assert log.count("problem: no_spare: One more failure") == 1
        assert log.count("problem: no_spare: resolved") == 1, "a problem begins and ends once"


@case(60)
async def without_a_majority_payments_have_stopped(run):
    cluster = await run.started(nodes=3)
    left, *others = cluster.nodes
    cluster.kill(*others)
    status = await expect(cluster, left,
                          "Payments have stopped. 1 of 3 nodes is up, 2 are needed.",
                          ("payments_stopped", 0), *(("node_silent", one) for one in others))
    assert not status["payments_accepted"] and status["problems"][0]["severity"] == "error"
    done = await asyncio.to_thread(pay_tool, cluster, "status", node=left, status=REFUSED)
    assert done.stdout.startswith("Payments have stopped."), done.stdout
    assert done.stdout.endswith(": docs/operations/recovery.md#choose-a-runbook\n"), done.stdout


@case(60)
async def an_empty_node_recommends_the_runbook_and_no_upgrade(run):
    cluster = await run.started(nodes=3)
    pay_tool(cluster, "currency", "create", "EUR", "2")
    await cluster.wait_equal()
    await cluster.lead(1)
    cluster.kill(1, 2)
    for number in (1, 2):
        os.rename(cluster.data_dir(number), cluster.data_dir(number) + ".lost")
        cluster.daemon("join", "--config", cluster.config, "--node", str(number), check=True)
    cluster.start(1, 2)

    async def hears_all():
        status = await cluster.status(1)
        return not status["leader"] and all(node["reachable"] for node in status["nodes"])
    await wait_until("the empty node to hear its peers", 20, hears_all)
    said = pay_tool(cluster, "status", node=1, status=REFUSED).stdout
    assert "cluster upgrade" not in said and "what to do: docs/" in said, said


@case(60)
async def a_node_that_is_cut_off_does_not_speak_for_all(run):
    cluster = await run.started(nodes=3)
    cluster.kill(1)
    for node, port in zip(cluster.nodes.values(), free_ports(3)):
        node.peer_port = port
    cluster.start(1, config=cluster.write_config(path=cluster.config + ".apart"))

    async def apart():
        return "Or node 1 is cut off" in (await cluster.status(1))["summary"] and \
            "One more failure" in (await cluster.status(2))["summary"]
    await wait_until("the others to go on without node 1", 20, apart)
    nodes = ",".join(f"127.0.0.1:{node.client_port}" for node in cluster.nodes.values())
    done = cluster.tool("status", check=False, env={"PAYLEDGER_NODES": nodes})
    assert done.stdout.startswith("One more failure"), done.stdout
    done = cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to",
                          cluster.dir + "/backup")
    assert done.returncode != 0 and "may be further" in done.stderr, done


@case()
async def a_cluster_of_one_has_no_spare_and_no_problem(run):
    cluster = await run.started(nodes=1)
    status = await expect(cluster, 1, "Payments run on one node. If it fails they stop.")
    assert status["members"] == 1 and status["spare"] == 0
    assert pay_tool(cluster, "status").returncode == 0


@case(60)
async def users_of_an_open_cluster_are_a_notice(run):
    cluster = await run.started(nodes=1)
    new_user(cluster, "app", "--role", "pay", "--accounts", "shop")
    status = await expect(cluster, 1, "Payments run", ("not_closed", 0))
    assert not status["closed"] and status["problems"][0]["severity"] == "notice", status
    close(cluster)

    async def over():
        now = await cluster.status(1)
        return now["closed"] and all("resolved at" in one["text"] for one in now["problems"])
    await wait_until("the notice's end", 20, over)
