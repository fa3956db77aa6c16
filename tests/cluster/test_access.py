"""Keys: who is let in, who is not, and that nobody is locked out."""
import asyncio
import contextlib
import json
import os
import signal
import subprocess

import websockets

from api_keys import KEY_FILE, close, new_user, posted_code
from book import Book, Stream, check_stream, posted
from client import CONNECT_ERRORS, Client, payment
from cluster import patient, wait_until
from command_line import pay_tool
from exit_statuses import REFUSED, USAGE
from harness import Skip, case, require_program


@case(60)
async def one_command_closes_and_leaves_a_working_key(run):
    cluster = await run.started()
    pay_tool(cluster, "currency", "create", "EUR", "2")
    pay_tool(cluster, "account", "open", "bank", "EUR", "--normal", "debit", "--overdraft",
             "unlimited")
    pay_tool(cluster, "account", "open", "carol", "EUR")
    pay_tool(cluster, "pay", "bank", "carol", "100.00 EUR")
    said = close(cluster)
    assert "admin" in said and "plk1_" not in said, said
    mode = os.stat(os.path.join(cluster.dir, KEY_FILE)).st_mode & 0o777
    assert mode == 0o600, oct(mode)
    pay_tool(cluster, "pay", "bank", "carol", "1.00 EUR")
    await cluster.wait_equal()
    for number in cluster.nodes:
        assert await posted_code(cluster, number, None) == (401, "login_required")
        assert await posted_code(cluster, number, "plk1_" + "A" * 43) == (401, "key_unknown")
        assert await posted_code(cluster, number, cluster.key) == (200, None)
    # Again changes nothing, and without the key nobody gets on.
    close(cluster)
    address = f"127.0.0.1:{cluster.nodes[2].client_port}"
    done = cluster.tool("account", "get", "carol", "--node", address, check=False,
                        env={"HOME": "/nowhere"})
    assert done.returncode == REFUSED and "PAYLEDGER_KEY" in done.stderr, done.stderr
    pay_tool(cluster, "access", "open")
    await cluster.wait_equal()
    cluster.key = None
    assert await posted_code(cluster, 2, None) == (200, None)


@case(60)
async def the_key_of_the_file_crosses_no_network_in_clear(run):
    cluster = await run.started(nodes=1)
    close(cluster)
    # For the command line this is not loopback; the kernel takes it for this machine.
    elsewhere = ("--node", f"0.0.0.0:{cluster.nodes[1].client_port}")
    said = pay_tool(cluster, "currency", "list", *elsewhere, status=REFUSED).stderr
    assert "login_required" in said and "only over TLS" in said, said
    said = pay_tool(cluster, "access", "close", *elsewhere, status=USAGE).stderr
    assert "only over TLS" in said, said
    pay_tool(cluster, "currency", "list", *elsewhere, env={"PAYLEDGER_KEY": cluster.key})


@case(60)
async def a_key_that_others_may_read_is_not_used(run):
    cluster = await run.started()
    close(cluster)
    path = os.path.join(cluster.dir, KEY_FILE)
    os.chmod(path, 0o640)
    done = cluster.tool("status", check=False)
    assert done.returncode == 2 and "other users can read" in done.stderr, done.stderr
    assert cluster.key not in done.stderr


@case(60)
async def stock_clients_log_in(run):
    """Each as its own documentation says."""
    cluster = await run.started()
    close(cluster)
    key = new_user(cluster, "app", "--role", "read", "--accounts", "*")
    port = cluster.nodes[2].client_port
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "ledger.info"})
    curl = [require_program("curl", "curl"), "-s", "-w", "%{http_code}", "-H",
            "Content-Type: application/json", "-d", body, f"http://127.0.0.1:{port}/v1"]
    for login, wanted in ((["-H", f"Authorization: Bearer {key}"], "200"),
                          (["--oauth2-bearer", key], "200"), (["-u", f"app:{key}"], "200"),
                          ([], "401"), (["-u", "app:hunter2"], "401")):
        done = await asyncio.to_thread(subprocess.run, curl + login, capture_output=True, text=True,
                                       timeout=patient(20), check=True)
        assert done.stdout.endswith(wanted), (login[:1], done.stdout)
    async with websockets.connect(f"ws://app:{key}@127.0.0.1:{port}/v1") as socket:
        await socket.send(body)
        assert "result" in json.loads(await asyncio.wait_for(socket.recv(), patient(10)))
    async with websockets.connect(f"ws://127.0.0.1:{port}/v1") as socket:
        await socket.send(json.dumps({"jsonrpc": "2.0", "id": 0, "method": "session.login",
                                      "params": {"key": key}}))
        reply = json.loads(await asyncio.wait_for(socket.recv(), patient(10)))
        assert reply["result"] == {"user": "app", "role": "read", "key_number": 1}, reply
        await socket.send(body)
        assert "result" in json.loads(await asyncio.wait_for(socket.recv(), patient(10)))
    try:
        import jsonrpclib  # pylint: disable=import-outside-toplevel
    except ImportError as error:
        raise Skip("the rest needs Debian's python3-jsonrpclib-pelix") from error
    server = jsonrpclib.ServerProxy(f"http://app:{key}@127.0.0.1:{port}/v1")
    info = await asyncio.to_thread(lambda: server.ledger.info())  # pylint: disable=all
    assert info["accounts"] == 0, info


@case(90)
async def closing_under_load_stops_nobody_with_a_key(run):
    """One stream of payments has a key from the beginning, another client has none."""
    cluster = await run.started()
    client = await run.client(cluster)
    book = await Book.make(client)
    stranger = await run.client(cluster, 2)
    key = new_user(cluster, "app", "--role", "admin")
    cluster.key = key
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(4)]
    stream = Stream(cluster, book, accounts)
    stream.start()
    await stream.flowing(100)
    one = payment(book.bank, stream.accounts[0], 1)
    close(cluster)
    await stranger.refused("payment.create", one, "login_required")
    await stranger.refused("account.get", {"id": book.bank}, "login_required")
    await stream.flowing(100)
    await stream.stop()

    async def gone():
        return stranger.reader.done()
    await wait_until("the stranger's connection to be closed", 30, gone)
    assert stranger.close_code == 1008, stranger.close_code
    await check_stream(cluster, await run.client(cluster, 3), stream)


@case(60)
async def an_ended_key_is_refused_at_each_node_at_once(run):
    cluster = await run.started()
    admin = await run.client(cluster)
    book = await Book.make(admin)
    account = await book.customer(admin, 1000)
    close(cluster)
    admin = await run.client(cluster, 2)
    for turn in range(run.rounds(5, 50)):
        user = f"app{turn}"
        key = new_user(cluster, user, "--role", "pay", "--accounts", f"{account},{book.bank}")
        open_ones = [await Client.open(cluster.url(number).replace(cluster.key, key))
                     for number in cluster.nodes]
        for client in open_ones:
            assert await posted(client, account) == 1000
        await admin.call("key.end", {"user": user, "number": 1})
        for client in open_ones:
            await client.refused("account.get", {"id": account}, "key_unknown")
            await client.refused("payment.create", payment(account, book.bank, 1), "key_unknown")
            await client.close()
    assert await posted(admin, account) == 1000


@case(60)
async def roles_bind(run):
    """What the ledger's own tests say of each role, once through the door."""
    cluster = await run.started()
    admin = await run.client(cluster)
    book = await Book.make(admin)
    own, other = await book.customer(admin, 1000), await book.customer(admin, 1000)
    close(cluster)
    pays = {}
    for role in ("read", "pay", "operate", "admin"):
        key = new_user(cluster, f"a-{role}", "--role", role, "--accounts", own)
        client = await Client.open(cluster.url(2).replace(cluster.key, key))
        run.clients.append(client)
        reply = await client.reply("account.get", {"id": other})
        assert ("result" in reply) == (role in ("operate", "admin")), reply
        replies = [await client.reply("payment.create", payment(debit, book.bank, 1))
                   for debit in (own, other)]
        pays[role] = [reply.get("error", {}).get("data", {}).get("code") for reply in replies]
        reply = await client.reply("cluster.clock", {"set": True})
        assert ("result" in reply) == (role == "admin"), reply
        reply = await client.reply("cluster.clock")
        assert ("result" in reply) == (role in ("operate", "admin")), reply
    no = "not_allowed"
    assert pays == {"read": [no, no], "pay": [None, no], "operate": [no, no],
                    "admin": [None, None]}, pays


@case(60)
async def no_key_is_on_a_disk(run):
    """Nor in a log: not of those that were made, and not of those that were tried."""
    cluster = await run.started()
    close(cluster)
    keys = [cluster.key, new_user(cluster, "app", "--role", "pay"), "plk1_" + "C" * 43]
    for key in keys:
        await posted_code(cluster, 2, key)
        with contextlib.suppress(*CONNECT_ERRORS):
            await (await Client.open(cluster.url(1).replace(cluster.key, key))).close()
    cluster.kill(*cluster.nodes)
    for folder, _, files in os.walk(cluster.dir):
        for name in files:
            if os.path.join(folder, name).startswith(os.path.join(cluster.dir, KEY_FILE)):
                continue
            with open(os.path.join(folder, name), "rb") as file:
                data = file.read()
            for key in keys:
                assert key.encode() not in data, f"{folder}/{name} has a key"


@case(60)
async def the_last_admin_stays(run):
    cluster = await run.started()
    close(cluster)
    admin = await run.client(cluster)
    await admin.refused("key.end", {"user": "admin", "number": 1}, "last_admin")
    await admin.refused("user.update", {"id": "admin", "frozen": True}, "last_admin")
    await admin.refused("user.update", {"id": "admin", "role": "read"}, "last_admin")
    new_user(cluster, "ben", "--role", "admin")
    await admin.call("key.end", {"user": "admin", "number": 1})
    await admin.refused("ledger.info", None, "key_unknown")


@case(90)
async def the_configuration_is_the_way_back_in(run):
    """All keys are lost. A node's own file names another one, after a SIGHUP and without a
    restart."""
    cluster = await run.started()
    close(cluster)
    lost, cluster.key = cluster.key, None
    key = "plk1_" + "B" * 43
    done = subprocess.run(["sha256sum"], input=key.encode(), capture_output=True, check=True)
    fingerprint = done.stdout.split()[0].decode()
    own = os.path.join(cluster.dir, "cluster.conf")
    text = cluster.config_text()
    assert await posted_code(cluster, 3, key) == (401, "key_unknown")
    cluster.write_config(f'admin = "{fingerprint}"\n' + text, own)
    cluster.signal(3, signal.SIGHUP)

    async def taken():
        return (await posted_code(cluster, 3, key))[0] == 200
    await wait_until("node 3 to take its configuration", 10, taken)
    assert await posted_code(cluster, 1, key) == (401, "key_unknown")
    port = cluster.nodes[3].client_port
    fresh = cluster.tool("key", "create", "admin", "--node", f"127.0.0.1:{port}",
                         env={"PAYLEDGER_KEY": key}).stdout.strip()
    assert await posted_code(cluster, 1, fresh) == (200, None)
    cluster.write_config(text, own)
    cluster.signal(3, signal.SIGHUP)

    async def gone():
        return (await posted_code(cluster, 3, key)) == (401, "key_unknown")
    await wait_until("node 3 to forget it", 10, gone)
    cluster.key = lost


@case(90)
async def keys_survive_all_nodes(run):
    cluster = await run.started()
    close(cluster)
    key = new_user(cluster, "app", "--role", "pay", "--accounts", "*")
    cluster.kill(*cluster.nodes)
    cluster.start()
    await cluster.wait_leader()
    for number in cluster.nodes:
        assert await posted_code(cluster, number, key) == (200, None)
        assert await posted_code(cluster, number, None) == (401, "login_required")


@case(60)
async def a_node_without_a_quorum_stops_serving_reads(run):
    """It cannot learn about revoked keys. The simulator checks the promised 10 s."""
    cluster = await run.started()
    close(cluster)
    alone = await cluster.follower()
    client = await run.client(cluster, alone)
    await cluster.wait_equal()  # it has heard of the closing
    cluster.kill(*(number for number in cluster.nodes if number != alone))
    await client.call("ledger.info", {"stale": True})

    async def silent():
        reply = await client.reply("ledger.info", {"stale": True})
        return "error" in reply and reply["error"]["data"]["code"] == "no_leader"
    with run.within(15):
        await wait_until("the node to be silent", 20, silent, 0.5)
    await client.call("cluster.status")


@case(60)
async def who_has_a_key_is_told_what_it_is(run):
    cluster = await run.started(nodes=1)
    path = os.path.join(cluster.dir, KEY_FILE)
    assert "there is no API key" in pay_tool(cluster, "whoami", status=REFUSED).stderr
    # The file has a key from elsewhere.
    os.makedirs(os.path.dirname(path))
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as file:
        file.write("plk1_" + "A" * 43)
    assert "key_unknown" in pay_tool(cluster, "whoami", status=REFUSED).stderr
    os.remove(path)
    close(cluster)
    assert pay_tool(cluster, "whoami").stdout == f"admin (admin), by key 1, in {path}\n"
    new_user(cluster, "app", "--role", "pay")
    app = {"PAYLEDGER_KEY": pay_tool(cluster, "key", "create", "app", "--for", "1h").stdout.strip()}
    assert pay_tool(cluster, "whoami", env=app).stdout == "app (pay), by key 2, in PAYLEDGER_KEY\n"
    assert "1,2 (until 2" in pay_tool(cluster, "user", "list").stdout
    assert "key.create" in pay_tool(cluster, "user", "create", "app", "--role", "pay",
                                    status=REFUSED).stderr
    assert "unset it" in pay_tool(cluster, "access", "close", env=app, status=REFUSED).stderr
    # Who comes too late to close keeps no key that nobody knows.
    home = os.path.join(cluster.dir, "other")
    done = pay_tool(cluster, "access", "close", env={"HOME": home}, status=REFUSED)
    assert "is required" in done.stderr and not os.path.exists(home), done
