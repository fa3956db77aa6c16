"""What an operator does now and then: a stolen key, another address, a test of the files."""
import os
import pathlib
import shutil
import signal

from cluster import free_ports, wait_until
from harness import case
from health import all_spare
from membership import ends_well, paying
from node_logs import logged

CONFIG = 78


def tested(cluster, number, config=None):
    done = cluster.daemon("test", "--config", config or cluster.config, "--node", str(number))
    return done.returncode, done.stdout + done.stderr


@case(60)
async def a_revoked_key_is_shut_out_at_once(run):
    """It leads, and has another certificate for the same key than the one that is revoked."""
    cluster, _, stream = await paying(run)
    stolen = await cluster.wait_leader()
    others = [number for number in cluster.nodes if number != stolen]
    cluster.tool("pki", "renew", "--dir", cluster.pki)
    cluster.tool("pki", "revoke", "--dir", cluster.pki, "--node", str(stolen))
    for number in others:
        cluster.signal(number, signal.SIGHUP)

    async def without_it():
        status = await cluster.status(others[0])
        return status["leader"] in others and \
            [row["id"] for row in status["nodes"] if row["reachable"]] == others
    await wait_until("the others to go on alone", 20, without_it)
    await logged(cluster, stolen, "key is revoked")
    cluster.tool("pki", "add", "--dir", cluster.pki, "--nodes", str(stolen))
    cluster.signal(stolen, signal.SIGHUP)
    await cluster.wait_leader()
    await ends_well(run, cluster, stream)


@case(60)
async def a_node_moves_and_only_its_own_file_says_so(run):
    cluster = await run.started()
    moves = await cluster.follower()
    await cluster.terminate(moves, 8)
    cluster.nodes[moves].peer_port, cluster.nodes[moves].client_port = free_ports(2)
    cluster.start(moves, config=cluster.write_config(path=cluster.config + ".moved"))
    cluster.kill(await cluster.wait_leader(30))
    await cluster.wait_leader(30)


@case(60)
async def a_node_that_waits_learns_of_others_by_a_reload(run):
    """Its file names nodes that are gone, and has it in another place than the right one."""
    cluster = await run.started()
    cluster.kill(3)
    folder = cluster.data_dir(3)
    os.rename(folder, folder + ".old")
    shutil.copytree(folder + ".old", folder)
    stale = cluster.config_text().replace("node 1 {", "node 4 {").replace("node 2 {", "node 5 {")
    path = cluster.write_config(stale, cluster.config + ".other")
    cluster.start(3, config=path)
    await logged(cluster, 3, "cannot rejoin the cluster yet")
    cluster.write_config(path=path)
    cluster.signal(3, signal.SIGHUP)
    await logged(cluster, 3, "rejoins as a new member")

    cluster.kill(3)
    pathlib.Path(folder, "damaged").touch()
    cluster.start(3, config=cluster.write_config(stale, path))
    await logged(cluster, 3, "state transfer from node 4")
    cluster.write_config(path=path)
    cluster.signal(3, signal.SIGHUP)
    await logged(cluster, 3, "restarting, because cluster.conf names other nodes")
    await logged(cluster, 3, "the transferred ledger is intact")
    await all_spare(cluster, 40)


@case(30)
async def a_certificate_gains_names_and_a_new_key_keeps_them(run):
    cluster = run.cluster(tls=True)
    cluster.format(1)
    port = cluster.nodes[1].client_port

    def named(host):
        text = cluster.config_text().replace(f"127.0.0.1:{port}", f"{host}:{port}")
        status, said = tested(cluster, 1, cluster.write_config(text, cluster.config + ".other"))
        assert status == 0, said
        return f"--host 1={host}" not in said
    hosts = ("10.1.2.3", "pay.example")
    for host in hosts:
        assert not named(host)
        cluster.tool("pki", "renew", "--dir", cluster.pki, "--node", "1", "--host", f"1={host}")
    assert all(map(named, hosts))
    done = cluster.tool("pki", "renew", "--dir", cluster.pki, "--host", "1=a,b", check=False)
    assert done.returncode != 0 and "neither a DNS name" in done.stderr, done
    cluster.tool("pki", "revoke", "--dir", cluster.pki, "--node", "1")
    cluster.tool("pki", "add", "--dir", cluster.pki, "--nodes", "1", "--host", "1=new.example")
    assert all(map(named, (*hosts, "new.example")))


@case(30)
async def the_files_of_a_node_are_tested(run):
    cluster = run.cluster()
    cluster.format(1, 2)
    pki = pathlib.Path(cluster.pki)

    def check(number, wanted, words, config=None):
        status, said = tested(cluster, number, config)
        assert status == wanted and words in said, (status, said)
    check(1, 0, "belongs to this node")
    check(3, 0, "contains no node data yet")
    assert not os.path.exists(cluster.data_dir(3))
    os.rename(cluster.data_dir(2), cluster.data_dir(3))
    check(3, CONFIG, "belongs to node 2")
    shutil.copytree(cluster.data_dir(3), cluster.data_dir(2))
    check(2, CONFIG, "was copied")
    for path, words in (("~/data", "not expanded"), ("cluster.conf", "cannot write there")):
        text = cluster.config_text().replace('"data/', f'"{path}/')
        check(1, CONFIG, words, cluster.write_config(text, cluster.config + ".other"))

    for number in (2, 1):
        cluster.tool("pki", "revoke", "--dir", cluster.pki, "--node", str(number))
    for name in ("node1.pem", "node1.key"):
        (pki / f"{name}.revoked").rename(pki / name)
    check(1, CONFIG, "its key is revoked")
    (pki / "revoked").write_text("\nnode 1\n")
    check(1, CONFIG, "revoked:2: must begin")
    (pki / "revoked").write_text(f"{'a' * 64}\n" * 65)
    check(1, CONFIG, "revoked:65: too many revoked")
    (pki / "revoked").unlink()
    cluster.tool("pki", "init", "--dir", str(pki / "other"), "--nodes", "1")
    shutil.copy(pki / "other/ca.pem", pki)
    check(1, CONFIG, "fails verification against")
