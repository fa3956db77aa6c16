"""A node among its operators: a late network, signals at any moment, files that change."""
import asyncio
import glob
import os
import random
import re
import signal
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

from book import Book, Stream, check_stream
from cluster import wait_until
from harness import Skip, case, require_program
from node_logs import said

AGAIN_STATUS = 75


def own_network(cluster):
    """A command that runs what follows it with a network of its own, which is a loopback alone, and
    with names of its own. Gives the command and the file of names."""
    if os.geteuid() != 0:
        raise Skip("namespaces of their own are for root only")
    require_program("unshare", "util-linux")
    require_program("nsenter", "util-linux")
    require_program("ip", "iproute2")
    names = os.path.join(cluster.dir, "hosts")
    switch = os.path.join(cluster.dir, "nsswitch.conf")
    with open(names, "w", encoding="utf-8") as file:
        file.write("# nothing yet\n")
    with open(switch, "w", encoding="utf-8") as file:
        file.write("hosts: files\n")
    script = (f"ip link set lo up && mount --bind {names} /etc/hosts && "
              f"mount --bind {switch} /etc/nsswitch.conf && " 'exec "$@"')
    command = ["unshare", "-m", "-n", "--propagation", "private", "sh", "-c", script, "sh"]
    probe = subprocess.run([*command, "true"], capture_output=True, text=True, check=False)
    if probe.returncode != 0:
        raise Skip(f"no namespaces here: {probe.stderr.strip()}")
    return command, names


@case(60)
async def names_and_addresses_may_come_late(run):
    """At boot neither is there; the supervisor's restart must not be needed."""
    cluster = run.cluster(nodes=1)
    port = cluster.nodes[1].peer_port
    cluster.node_lines[1] = f'peer_listen = "late.test:{port}"'
    cluster.format()
    prefix, names = own_network(cluster)
    cluster.start(1, prefix=prefix)
    await wait_until("the missing name to be told", 20,
                     said(cluster, 1, rf"warn .*waiting to listen on late\.test:{port}: "))
    assert (await cluster.terminate(1))[0] == 0, "stopped while it waits"

    cluster.start(1, prefix=prefix)
    with open(names, "a", encoding="utf-8") as file:
        file.write("10.9.8.7 late.test\n")
    await wait_until("the missing address to be told", 20,
                     said(cluster, 1, r"warn .*late\.test:\d+: .*assign requested address"))
    cluster.signal(1, signal.SIGHUP)
    inside = ["nsenter", "-n", "-t", str(cluster.nodes[1].process.pid)]
    subprocess.run([*inside, "ip", "address", "add", "10.9.8.7/32", "dev", "lo"], check=True)
    await wait_until("the node to serve", 20, said(cluster, 1, r"node 1 .* serves clients"))
    assert (await cluster.terminate(1))[0] == 0


async def holds_hangup(cluster, number):
    with open(f"/proc/{cluster.nodes[number].process.pid}/status", encoding="utf-8") as file:
        masks = re.findall(r"^Sig(?:Blk|Cgt):\s*([0-9a-f]+)$", file.read(), re.MULTILINE)
    return any(int(mask, 16) >> (signal.SIGHUP - 1) & 1 for mask in masks)


@case(90)
async def a_start_can_be_stopped_at_every_moment(run):
    """SIGHUP never ends it, SIGTERM always does, in order."""
    cluster = run.cluster(nodes=1)
    cluster.format()
    seed = random.randrange(2**32)
    chance = random.Random(seed)
    run.note(f"seed {seed}")
    for _ in range(run.rounds(6, 200)):
        before = len(cluster.log_text(1)) if os.path.exists(cluster.nodes[1].log_path) else 0
        cluster.start(1)
        # Not before the program's first lines hold signals back: the loader's part is not ours.
        await wait_until("the program", 5, lambda: holds_hangup(cluster, 1), 0.001)
        await asyncio.sleep(chance.random() * 0.4)
        cluster.signal(1, signal.SIGHUP)
        await asyncio.sleep(chance.random() * 0.02)
        status, _ = await cluster.terminate(1, 8)
        assert status == 0, f"status {status}: {cluster.log_text(1)[before:]}"


@case(60)
async def a_node_that_fetches_the_state_can_be_stopped(run):
    cluster = await run.started()
    victim = await cluster.follower()
    for number in cluster.nodes:
        assert (await cluster.terminate(number, 8))[0] == 0
    with open(os.path.join(cluster.data_dir(victim), "damaged"), "wb"):
        pass
    cluster.start(victim)
    await wait_until("the fetch to begin", 20, said(cluster, victim, "state transfer from"))
    cluster.signal(victim, signal.SIGHUP)
    await wait_until("the files to be read", 10, said(cluster, victim, r"reloaded "))
    status, _ = await cluster.terminate(victim)
    assert status == 0, f"status {status}"
    cluster.start()
    await cluster.wait_leader()
    await cluster.wait_equal()


@case(60)
async def a_hangup_reads_the_files_again(run):
    """New certificates under payments; a mistake changes nothing."""
    cluster = await run.started(tls=True)
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(2)]
    stream = Stream(cluster, book, accounts)
    stream.start()
    await stream.flowing(50)
    ends = await cluster.metrics(1)
    good = cluster.config_text()

    cluster.write_config(good.replace("workers = 2", "workers = two"))
    cluster.signal(1, signal.SIGHUP)
    await wait_until("the mistake to be told", 10,
                     said(cluster, 1, r"error reload: .*workers.*two[^$]*reload failed"))
    cluster.write_config(good.replace("workers = 2", 'workers = 3\nlog = "debug"'))
    os.rename(cluster.pki, cluster.pki + ".before")
    cluster.signal(1, signal.SIGHUP)
    await wait_until("the missing files to be told", 10,
                     said(cluster, 1, r"ca\.pem[^$]*reload failed"))

    # Another CA, and the former one beside it as long as some nodes still have its certificates.
    cluster.tool("pki", "init", "--dir", cluster.pki, "--nodes", str(len(cluster.nodes)))
    with open(os.path.join(cluster.pki, "ca.pem"), "a", encoding="utf-8") as file, \
            open(os.path.join(cluster.pki + ".before", "ca.pem"), encoding="utf-8") as old:
        file.write(old.read())
    for number in cluster.nodes:
        cluster.signal(number, signal.SIGHUP)
        await wait_until("the files to be read", 10, said(cluster, number, r"reloaded "))
        await wait_until("the rest to be told", 10,
                         said(cluster, number, r"warn  reload: needs a restart: workers\n"))
    assert re.search(r" debug ", cluster.log_text(1)), "the level of the log is as before"
    await stream.flowing(50)
    # New connections take the new certificates, on both sides.
    cluster._ssl = None
    victim = await cluster.follower()
    cluster.kill(victim)
    cluster.start(victim)
    await cluster.wait_leader()
    await stream.flowing(50)
    await stream.stop()
    await check_stream(cluster, await run.client(cluster, victim), stream)
    assert ends["payledger_certificate_end_timestamp_seconds"] > 0


def expire(cluster, number):
    """The node's certificate, as it was, but it ended yesterday."""
    name = os.path.join(cluster.pki, f"node{number}")
    request = subprocess.run(
        ["openssl", "x509", "-x509toreq", "-in", f"{name}.pem", "-signkey", f"{name}.key",
         "-copy_extensions", "copyall"], capture_output=True, check=True)
    # OpenSSL 3.5 refuses a negative -days, and in 3.0 only `openssl ca` takes dates.
    start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() - days * 86400))
                  for days in (2, 1))
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "index").touch()
        Path(folder, "request").write_bytes(request.stdout)
        Path(folder, "config").write_text(
            "[own]\ndatabase = index\nserial = serial\ncopy_extensions = copyall\npolicy = any\n"
            "[any]\ncommonName = supplied\n")
        subprocess.run(
            ["openssl", "ca", "-batch", "-config", "config", "-name", "own", "-in", "request",
             "-cert", f"{cluster.pki}/ca.pem", "-keyfile", f"{cluster.pki}/ca.key", "-md", "sha256",
             "-create_serial", "-preserveDN", "-startdate", start, "-enddate", end, "-notext",
             "-outdir", ".", "-out", f"{name}.pem"], cwd=folder, capture_output=True, check=True)


@case(60)
async def a_forgotten_date_stops_no_cluster(run):
    """All certificates ended yesterday: nodes start and pay on, clients refuse them, and
    `pki renew` mends it without a restart."""
    require_program("openssl", "openssl")
    cluster = run.cluster(tls=True)
    cluster.format()
    for number in cluster.nodes:
        expire(cluster, number)
    cluster.start()
    for number in cluster.nodes:
        await wait_until("a leader", 20, said(cluster, number, r"role=\w+ term=\d+ leader=[1-9]"))
        assert re.search(r"error certificate: this node's certificate expired 1 days ago",
                         cluster.log_text(number))
    try:
        cluster.http(1, "GET", "/livez")
        raise AssertionError("a client takes an expired certificate")
    except ssl.SSLCertVerificationError:
        pass
    done = cluster.tool("pki", "renew", "--dir", cluster.pki, "--node", "1")
    assert "node1.pem" in done.stdout and "node2.pem" not in done.stdout, done
    cluster.tool("pki", "renew", "--dir", cluster.pki)
    for number in cluster.nodes:
        cluster.signal(number, signal.SIGHUP)
        await wait_until("the files to be read", 10, said(cluster, number, r"reloaded "))
    await cluster.wait_leader()
    client = await run.client(cluster, 1)
    await Book.make(client)


@case(40)
async def an_address_in_use_is_waited_for_and_then_75(run):
    """Ten seconds: the process before this one may need them to end."""
    cluster = await run.started()
    text = cluster.config_text()
    other = cluster.write_config(
        re.sub(r"data/node\{id\}", "other/node{id}", text), os.path.join(cluster.dir, "other.conf"))
    cluster.daemon("format", "--config", other, "--node", "1", check=True)
    done = await asyncio.to_thread(cluster.daemon, "start", "--config", other, "--node", "1")
    assert done.returncode == AGAIN_STATUS, done
    assert f":{cluster.nodes[1].peer_port}: the address is in use" in done.stderr, done.stderr


@case(30)
async def root_does_not_start_another_users_node(run):
    """Its service could not open what root wrote."""
    if os.geteuid() != 0:
        raise Skip("only root gives files away")
    cluster = run.cluster(nodes=1)
    cluster.format()
    for folder, _, names in os.walk(cluster.data_dir(1)):
        for path in (folder, *(os.path.join(folder, name) for name in names)):
            os.chown(path, 12345, 12345)
    for verb in ("start", "moved"):
        ended = cluster.daemon(verb, "--config", cluster.config, "--node", "1")
        assert ended.returncode == 78 and "runs as uid 0: start it as" in ended.stderr, ended
    assert all(os.stat(path).st_uid == 12345 for path in glob.glob(cluster.data_dir(1) + "/*"))
