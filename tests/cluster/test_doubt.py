"""Nodes whose disks went back in time: they come back in a new life, and nothing that others lack
is erased (docs/operations/disk-faults.md)."""
import contextlib
import glob
import os
import pathlib
import shutil
import subprocess

from book import check_cluster, posted
from cluster import free_ports, wait_until
from exit_statuses import CONFIG_STATUS, DATA_STATUS
from harness import case
from membership import add_nodes, join, taken_in
from node_logs import logged
from rollback import filled, pay, put_back, rest

REAL_TIMEOUTS = True

DIVERGED_STATUS = 76


def rewind(copy, folder):
    """As a machine is put back to a snapshot: the same files, with what was in them then."""
    for path, _, names in os.walk(folder):
        for name in names:
            old = os.path.join(copy, os.path.relpath(os.path.join(path, name), folder))
            if not os.path.exists(old):
                os.unlink(os.path.join(path, name))
    for path, _, names in os.walk(copy):
        for name in names:
            now = os.path.join(folder, os.path.relpath(os.path.join(path, name), copy))
            with open(os.path.join(path, name), "rb") as source, open(now, "wb") as file:
                shutil.copyfileobj(source, file)


@case(90)
async def a_folder_restored_from_files_forgets_no_payment(run):
    """One node has the payments and is down, one was away, and the third was put back: it could
    elect the second, and both would know nothing of them."""
    cluster, book, account = await filled(run, 20)
    old = os.path.join(cluster.dir, "old")
    await rest(cluster, 3)
    shutil.copytree(cluster.data_dir(3), old)
    cluster.start(3)
    await cluster.wait_leader()
    await rest(cluster, 1)
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 30)
    await rest(cluster, 3)
    put_back(old, cluster.data_dir(3))
    cluster.kill(2)

    begin = len(cluster.log_text(1))
    cluster.start(1, 3)
    await logged(cluster, 3, "cannot rejoin the cluster yet")
    await logged(cluster, 1, "unreachable peers: 2, 3", begin)
    assert "rejoins as a new member" not in cluster.log_text(3)
    cluster.start(2)
    await taken_in(cluster, 3)
    await cluster.wait_leader()
    client = await run.client(cluster, 1)
    assert await posted(client, account) == 50
    await pay(client, book, account, 1)
    await check_cluster(cluster)


@case(60)
async def a_copied_folder_starts_when_somebody_vouches_for_it(run):
    cluster, book, account = await filled(run)
    await rest(cluster, 2)
    folder = cluster.data_dir(2)
    os.rename(folder, folder + ".original")  # this alone changes nothing
    os.rename(folder + ".original", folder)
    cluster.start(2)
    await cluster.wait_leader()
    assert cluster.vouch(2).returncode == DATA_STATUS  # it runs

    # All at once: nobody is left to take anybody in.
    await rest(cluster, *cluster.nodes)
    data = os.path.dirname(folder)
    os.rename(data, data + ".original")
    shutil.copytree(data + ".original", data)
    cluster.start()
    for number in cluster.nodes:
        await logged(cluster, number, "payledgerd moved")
    await rest(cluster, *cluster.nodes)
    cluster.daemon("check", "--config", cluster.config, "--node", "2", check=True)
    for number in cluster.nodes:
        assert "never start a node" in cluster.vouch(number, check=True).stdout
    assert "nothing was changed" in cluster.vouch(2, check=True).stdout
    cluster.start()
    await cluster.wait_leader()
    client = await run.client(cluster, 2)
    await pay(client, book, account, 1)
    await check_cluster(cluster)


@case(40)
async def a_cluster_of_one_goes_on_with_a_warning(run):
    cluster, book, account = await filled(run, nodes=1)
    await rest(cluster, 1)
    shutil.copytree(cluster.data_dir(1), os.path.join(cluster.dir, "old"))
    put_back(os.path.join(cluster.dir, "old"), cluster.data_dir(1))
    cluster.start(1)
    await cluster.wait_leader()
    assert "was copied or restored from files" in cluster.log_text(1)
    client = await run.client(cluster, 1)
    await pay(client, book, account, 1)
    assert await posted(client, account) == 21
    # Without its term it has nobody to take it in.
    await rest(cluster, 1)
    for path in glob.glob(os.path.join(cluster.data_dir(1), "raft", "metadata*")):
        os.unlink(path)
    cluster.start(1)
    assert await cluster.wait_exit(1, 10) == DATA_STATUS
    assert "the cluster has no other node" in cluster.log_text(1)
    cluster.declare_damage(1, "term and vote are lost")


@case(60)
async def a_node_that_only_seems_alone_does_not_vote_with_a_copy(run):
    cluster, _, _ = await filled(run, 1, nodes=1)
    alone = cluster.write_config(path=cluster.config + ".alone")
    add_nodes(cluster, 2, 3)
    for number in (2, 3):
        join(cluster, number)
    cluster.tool("cluster", "add", "2", "3", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
    await rest(cluster, 1)
    shutil.copytree(cluster.data_dir(1), os.path.join(cluster.dir, "old"))
    put_back(os.path.join(cluster.dir, "old"), cluster.data_dir(1))
    cluster.start(1, config=alone)
    assert await cluster.wait_exit(1, 10) == CONFIG_STATUS
    cluster.start(1)
    await cluster.wait_new_life(1)


@case(90)
async def a_machine_put_back_to_a_snapshot_is_told_so(run):
    cluster, book, account = await filled(run)
    victim = await cluster.follower()
    old = os.path.join(cluster.dir, "old")
    await rest(cluster, victim)
    shutil.copytree(cluster.data_dir(victim), old)
    cluster.start(victim)
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 5)
    await cluster.wait_equal()
    cluster.kill(victim)
    rewind(old, cluster.data_dir(victim))
    cluster.start(victim)
    assert "but this node reported to node" in await cluster.wait_new_life(victim)
    await pay(client, book, account, 5)
    await taken_in(cluster, victim)
    assert "starting a state transfer" not in cluster.log_text(victim)  # it has kept its ledger
    cluster.kill(await cluster.any_leader())
    client = await run.client(cluster, await cluster.wait_leader())
    assert await posted(client, account) == 30
    await check_cluster(cluster)


@case(90)
async def a_machine_put_back_to_its_join_is_told_so(run):
    """Its log is empty then, as that of every node that is about to be taken in."""
    cluster, _, _ = await filled(run, 2)
    victim = await cluster.follower()
    folder, old = cluster.data_dir(victim), os.path.join(cluster.dir, "old")
    cluster.kill(victim)
    shutil.rmtree(folder)
    cluster.daemon("join", "--config", cluster.config, "--node", str(victim), check=True)
    shutil.copytree(folder, old)
    cluster.start(victim)
    await taken_in(cluster, victim)
    cluster.kill(victim)
    rewind(old, folder)
    cluster.start(victim)
    assert "but this node reported to node" in await cluster.wait_new_life(victim)
    await cluster.wait_equal(40)


@case(90)
async def who_has_the_payments_leads_after_a_power_cut(run):
    """One was away, the disk of another went back, and nobody runs on who remembers it."""
    cluster, book, account = await filled(run, 20)
    back = await cluster.follower()
    old = os.path.join(cluster.dir, "old")
    await rest(cluster, back)
    shutil.copytree(cluster.data_dir(back), old)
    cluster.start(back)
    knows = await cluster.wait_leader()
    assert knows != back
    away = 6 - knows - back
    await rest(cluster, away)
    client = await run.client(cluster, knows)
    await pay(client, book, account, 30)
    cluster.kill(back)
    rewind(old, cluster.data_dir(back))
    await rest(cluster, knows)

    cluster.start()
    assert await cluster.wait_leader() == knows
    client = await run.client(cluster, back)
    await pay(client, book, account, 1)
    assert await posted(client, account) == 51
    await check_cluster(cluster)


@case(90)
async def the_last_node_with_a_payment_keeps_it(run):
    """Somebody vouched for two old copies, and they went on without what the third has."""
    cluster, book, account = await filled(run)
    await rest(cluster, 1, 2, 3)
    for number in (1, 3):
        shutil.copytree(cluster.data_dir(number), os.path.join(cluster.dir, f"old{number}"))
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 30)
    await cluster.wait_equal()
    await rest(cluster, 1, 2, 3)
    for number in (1, 3):
        put_back(os.path.join(cluster.dir, f"old{number}"), cluster.data_dir(number))
        cluster.vouch(number, check=True)
    cluster.start(1, 3)
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 3)
    for _ in range(2):
        cluster.start(2)
        assert await cluster.wait_exit(2, 15) == DIVERGED_STATUS
    assert "gone on with another history" in cluster.log_text(2), cluster.log_text(2)
    whole = cluster.daemon("check", "--config", cluster.config, "--node", "2")
    assert whole.returncode == 0, whole
    run.note(whole.stdout.strip())


@case(90)
async def what_nobody_remembers_is_lost_until_its_disk_is_back(run):
    """Not covered: 3 went back in time, 1 was down meanwhile, and 2 is dead."""
    cluster, book, account = await filled(run)
    old = os.path.join(cluster.dir, "old")
    cluster.tool("cluster", "lead", "2", "--node", f"127.0.0.1:{cluster.nodes[2].client_port}")
    client = await run.client(cluster, await cluster.wait_leader())
    await pay(client, book, account, 1)
    await cluster.wait_equal()
    cluster.kill(1)
    # No payment is under way, but the node may be replacing a marker file.
    shutil.copytree(cluster.data_dir(3), old, ignore=shutil.ignore_patterns("*.tmp"))
    await pay(client, book, account, 9)
    cluster.kill(3)
    await rest(cluster, 2)
    rewind(old, cluster.data_dir(3))
    cluster.start(1, 3)
    assert await posted(await run.client(cluster, await cluster.wait_leader()), account) == 21
    cluster.start(2)
    assert await cluster.wait_exit(2, 15) == DIVERGED_STATUS
    found = cluster.daemon("missing", "--from", cluster.data_dir(2), "--node",
                           f"127.0.0.1:{cluster.nodes[1].client_port}", check=True)
    assert found.stdout.count(account) == 9, found


@case(40)
async def a_flipped_vote_is_noticed(run):
    cluster, _, _ = await filled(run, 1)
    victim = await cluster.wait_leader()  # it has surely voted in this term
    cluster.kill(victim)
    for path in pathlib.Path(cluster.data_dir(victim), "raft").glob("metadata*"):
        content = bytearray(path.read_bytes())
        content[24] ^= 1  # behind form, version and term
        path.write_bytes(content)
    cluster.start(victim)
    assert "lack the last vote" in await cluster.wait_new_life(victim)


@case(60)
async def a_node_that_runs_twice_is_noticed(run):
    cluster, _, _ = await filled(run)
    await rest(cluster, 3)
    text = cluster.config_text()
    for port in (cluster.nodes[3].peer_port, cluster.nodes[3].client_port):
        text = text.replace(f":{port}\"", f":{free_ports(1)[0]}\"")
    clone = cluster.write_config(text.replace("data/node{id}", "clone/node{id}"),
                                 os.path.join(cluster.dir, "clone.conf"))
    shutil.copytree(cluster.data_dir(3), os.path.join(cluster.dir, "clone", "node3"),
                    ignore=shutil.ignore_patterns("*.tmp"))
    cluster.start(3)
    await cluster.wait_leader()
    log_path = pathlib.Path(cluster.dir, "clone.log")

    @contextlib.contextmanager
    def clone_runs():
        with log_path.open("wb") as log, subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", run.binary("payledgerd"), "start", "--config",
                 clone, "--node", "3"], stdout=log, stderr=log) as second:
            try:
                yield
            finally:
                second.kill()

    async def clone_knows():
        return "runs_twice" in log_path.read_text()
    with clone_runs():
        await logged(cluster, 1, "runs_twice: node 3")
        await wait_until("the copy to be told", 20, clone_knows)
    assert "rejoins as a new member" not in log_path.read_text()

    await rest(cluster, 1)  # it forgets the problem
    begin = len(cluster.log_text(1))
    cluster.start(1)
    cluster.daemon("moved", "--config", clone, "--node", "3", check=True)
    with clone_runs():
        await logged(cluster, 1, "runs_twice: node 3", begin)
