"""/livez, /readyz, reload and stop while a node cannot serve yet."""
import asyncio
import contextlib
import os
import re
import shutil
import signal
import socket
import ssl
import threading

from book import Book
from cluster import patient, wait_until
from harness import case
from node_logs import said
from rollback import rest
from state_transfer import Weight, caught_up, prepared, slow_links, with_proxies

UNREACHABLE_STATUS = 4


async def waits_for(cluster, number, pattern):
    """Waits until /readyz gives this reason; /livez must answer then."""
    async def told():
        status, _, text = await asyncio.to_thread(cluster.http, number, "GET", "/readyz")
        assert status == 503 and re.search(pattern, text.decode()), (status, text)
        return re.search(pattern, text.decode())
    found = await wait_until(f"/readyz to say {pattern}", 10, told)
    status, _, text = await asyncio.to_thread(cluster.http, number, "GET", "/livez")
    assert (status, text) == (200, b"ok\n")
    return found


async def status_of(cluster, *numbers, timeout="500"):
    options = ["--ca", f"{cluster.pki}/ca.pem"] if cluster.tls else []
    for number in numbers:
        options += ["--node", f"127.0.0.1:{cluster.nodes[number].client_port}"]
    return await asyncio.to_thread(cluster.tool, "status", "--timeout", timeout, *options,
                                   check=False)


async def reloads_and_stops(cluster, number, pattern):
    """systemd passes a reload on only after READY=1."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as supervisor:
        directory = os.open(cluster.dir, os.O_PATH)
        supervisor.bind(f"/proc/self/fd/{directory}/notify")  # the full path may be too long
        os.close(directory)
        supervisor.settimeout(patient(10))
        cluster.start(number, env={"NOTIFY_SOCKET": "/proc/self/cwd/notify"})
        await waits_for(cluster, number, pattern)
        assert await asyncio.to_thread(supervisor.recv, 100) == b"READY=1"

    async def shown():
        done = await status_of(cluster, number)
        assert re.search(f"not ready: .*{pattern}", done.stderr) and "TLS" not in done.stderr, done
        return done.returncode == UNREACHABLE_STATUS
    await wait_until("status to show the reason", 5, shown)
    before = served_certificate(cluster, number)
    cluster.tool("pki", "renew", "--dir", cluster.pki)
    cluster.signal(number, signal.SIGHUP)
    await wait_until("the reload", 10, said(cluster, number, "reloaded "))
    assert not cluster.tls or served_certificate(cluster, number) != before
    await waits_for(cluster, number, pattern)
    assert (await cluster.terminate(number))[0] == 0


def served_certificate(cluster, number):
    address = ("127.0.0.1", cluster.nodes[number].client_port)
    return ssl.get_server_certificate(address) if cluster.tls else None


def discard_ledger(cluster, number):
    with open(os.path.join(cluster.data_dir(number), "damaged"), "wb"):
        pass


@case(40)
async def while_it_waits_for_a_peer_with_client_tls(run):
    cluster = run.cluster(tls=True)
    cluster.format()
    discard_ledger(cluster, 1)
    await reloads_and_stops(cluster, 1, "waiting for a peer to copy the ledger")


@case(40)
async def while_it_waits_for_moved(run):
    cluster = run.cluster()
    cluster.format()
    os.rename(cluster.data_dir(1), cluster.data_dir(1) + ".old")
    shutil.copytree(cluster.data_dir(1) + ".old", cluster.data_dir(1))
    await reloads_and_stops(cluster, 1, "payledgerd moved")


@case(60)
async def status_names_moved_until_all_copies_are_confirmed(run):
    cluster = await run.started()
    await rest(cluster, *cluster.nodes)
    for folder in map(cluster.data_dir, cluster.nodes):
        os.rename(folder, folder + ".old")
        shutil.copytree(folder + ".old", folder)
    cluster.start()
    for number in cluster.nodes:
        await waits_for(cluster, number, "payledgerd moved")
    assert (await status_of(cluster, 1, 2, 3)).stderr.count("payledgerd moved") >= 3
    await rest(cluster, 1)
    cluster.vouch(1, check=True)
    cluster.start(1)
    done = await status_of(cluster, 1, 2, timeout="15000")
    assert f":{cluster.nodes[2].client_port}: not ready: waiting for" in done.stdout, done
    await rest(cluster, 2, 3)
    for number in (2, 3):
        cluster.vouch(number, check=True)
    cluster.start()
    await cluster.wait_leader()


@case(40)
async def while_it_waits_for_its_peer_address(run):
    """192.0.2.1 is reserved for documentation, and is only bound, not contacted."""
    cluster = run.cluster(nodes=1, node_lines={1: 'peer_listen = "192.0.2.1:2345"'})
    cluster.format()
    await reloads_and_stops(cluster, 1, "waiting for the network: cannot listen for peers")


@case(40)
async def other_requests_and_idle_clients_do_not_disturb_it(run):
    cluster = run.cluster()
    cluster.format()
    discard_ledger(cluster, 1)
    cluster.start(1)
    await waits_for(cluster, 1, "waiting for a peer")
    address = ("127.0.0.1", cluster.nodes[1].client_port)
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            stack.enter_context(socket.create_connection(address)).sendall(b"GET /liv")
        for request in (b"GET /v1/events HTTP/1.1\r\nHost: a\r\n\r\n", b"\xff\x00\r\n\r\n",
                        b"POST /v1 HTTP/1.1\r\nHost: a\r\nContent-Length: 9999\r\n\r\n{"):
            client = stack.enter_context(socket.create_connection(address, patient(10)))
            client.sendall(request)
            with contextlib.suppress(ConnectionResetError):
                assert client.recv(100) == b"", request
        assert cluster.http(1, "HEAD", "/livez?full")[::2] == (200, b"")


@case(60)
async def a_transfer_shows_its_progress_and_can_be_stopped(run):
    cluster = await with_proxies(run)
    async with slow_links(cluster) as proxies:
        cluster.format()
        cluster.start()
        client = await run.client(cluster, await cluster.wait_leader())
        book = await Book.make(client)
        await Weight(book, await book.customer(client)).add(client, 4)
        await cluster.wait_equal()
        node = await cluster.follower()
        cluster.kill(node)
        discard_ledger(cluster, node)
        for proxy in proxies.values():
            proxy.bytes_per_s = 500_000
        cluster.start(node)
        first = await waits_for(cluster, node, r"from node \d: ([1-9]\d*) bytes received")
        await waits_for(cluster, node, rf"from node \d: (?!{first[1]} )\d+ bytes received")
        cluster.kill(node)
        await reloads_and_stops(cluster, node, "bytes received")


@case(90)
async def no_probe_is_refused_across_in_place_restarts(run):
    """A lagging node serves, restarts to copy the ledger, and serves again."""
    cluster, _, node, _, _ = await prepared(run, 5)
    outcomes = []
    done = threading.Event()

    def probe():
        while not done.wait(0.005):
            try:
                outcomes.append(cluster.http(node, "GET", "/livez", timeout_s=10)[0])
            except OSError as error:
                outcomes.append(type(error))
    prober = threading.Thread(target=probe)
    prober.start()
    try:
        cluster.start(node)
        await caught_up(cluster, node, 60)
    finally:
        done.set()
        prober.join()
    assert cluster.log_text(node).count("feature levels") >= 2, "the node did not restart"
    since = outcomes[outcomes.index(200):]
    # An exec closes a connection whose request comes very late.
    assert ConnectionRefusedError not in since and len(since) - since.count(200) <= 2, set(since)
    assert (await cluster.terminate(node))[0] == 0
