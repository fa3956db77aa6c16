"""The feed of events: who reads with a cursor misses nothing, whichever nodes he asks."""
import asyncio
import json
import socket
import subprocess
import time

from book import Book
from client import CONNECT_ERRORS, Client, Lost, RpcError, payment
from cluster import patient
from command_line import Cli
from exit_statuses import REFUSED, USAGE
from harness import case
from state_transfer import caught_up, prepared


class Reader:
    """Keeps balances from events alone. Asks another node after each answer and each failure."""

    def __init__(self, cluster, offset):
        self.cluster = cluster
        self.turn = offset
        self.cursor = None
        self.ids = []  # by seq
        self.posted = {}
        self.debit_normal = {}
        self.stopping = False

    def take(self, event):
        assert event["seq"] == len(self.ids) + 1, f"{event['seq']} after {len(self.ids)}"
        self.ids.append(event.get("id"))
        if event["type"] == "account.opened":
            self.debit_normal[event["id"]] = event["normal"] == "debit"
            self.posted[event["id"]] = 0
        if event["type"] != "payment.posted":
            return
        for leg in event["legs"]:
            for side in ("debit", "credit"):
                grows = self.debit_normal[leg[side]] == (side == "debit")
                self.posted[leg[side]] += int(leg["amount"]) * (1 if grows else -1)
                assert str(self.posted[leg[side]]) == leg[f"{side}_balance"], (event, side)

    async def page(self):
        numbers = list(self.cluster.nodes)
        self.turn += 1
        number = numbers[self.turn % len(numbers)]
        client = await Client.open(self.cluster.url(number), self.cluster.ssl_context())
        try:
            result = await client.call("event.list", {
                "from": 0, "cursor": self.cursor, "wait": True, "limit": 1000})
        finally:
            await client.close()
        for event in result["events"]:
            self.take(event)
        self.cursor = result["cursor"]

    async def run(self):
        while not self.stopping:
            try:
                await self.page()
            except (Lost, *CONNECT_ERRORS):
                await asyncio.sleep(0.05)
            except RpcError as error:
                assert error.retryable, error
                await asyncio.sleep(0.05)

    async def until(self, seq, seconds=60):
        for _ in range(seconds * 10):
            if len(self.ids) >= seq:
                break
            await asyncio.sleep(0.1)
        assert len(self.ids) >= seq, f"{len(self.ids)} of {seq} events"
        self.stopping = True


@case(240)
async def a_reader_misses_nothing(run):
    """Across kills, a copy of the state and a restart of all; and balances are the ledger's."""
    cluster, leader, down, client, weight = await prepared(run, run.rounds(8, 30))
    readers = [Reader(cluster, offset) for offset in range(2)]
    tasks = [asyncio.ensure_future(reader.run()) for reader in readers]
    cluster.start(down)
    await caught_up(cluster, down, 60)
    installed = (await cluster.metrics(down))["payledger_snapshots_installed_total"]
    assert installed >= 1, "it came back without a copy of the state: the test showed nothing"
    cluster.kill(leader)
    await cluster.wait_leader()
    client = await run.client(cluster, down)
    await weight.add(client, 1)
    cluster.start(leader)
    await cluster.wait_leader()
    cluster.kill(*cluster.nodes)
    cluster.start()
    await cluster.wait_leader()
    client = await run.client(cluster, down)
    await weight.add(client, 1)
    seq = (await client.call("ledger.info"))["seq"]
    for reader in readers:
        await reader.until(seq)
    await asyncio.gather(*tasks)
    assert readers[0].ids[:seq] == readers[1].ids[:seq], "two readers saw two histories"
    for account in (weight.account, weight.book.bank):
        state = await client.call("account.get", {"id": account})
        assert {state["posted"]} == {str(reader.posted[account]) for reader in readers}, state
    run.note(f"{seq} events, read twice from all nodes")


@case()
async def a_reader_waits_for_what_comes(run):
    """On a node that does not lead; what does not match keeps him waiting."""
    cluster = await run.common()
    leader = await cluster.any_leader()
    other = next(number for number in cluster.nodes if number != leader)
    payer, reader = await run.client(cluster, leader), await run.client(cluster, other)
    book = await Book.make(payer)
    alice, bob = await book.customer(payer, 100), await book.customer(payer)
    state = await reader.call("account.get", {"id": alice})
    waiting = await reader.send("event.list", {
        "accounts": [alice], "types": ["payment.refused"], "from": state["seq"], "wait": True})
    await payer.call("payment.create", payment(alice, bob, 100))
    refused = payment(alice, bob, 1)
    await payer.refused("payment.create", refused, "insufficient_funds")
    reply = await asyncio.wait_for(waiting, patient(10))
    assert [event["id"] for event in reply["result"]["events"]] == [refused["id"]], reply
    assert reply["result"]["events"][0]["error"]["data"]["needed"] == "1", reply


@case()
async def events_are_pushed(run):
    """By a node that does not lead, before its ledger's file has them."""
    cluster = await run.common()
    leader = await cluster.any_leader()
    other = next(number for number in cluster.nodes if number != leader)
    payer, reader = await run.client(cluster, leader), await run.client(cluster, other)
    book = await Book.make(payer)
    alice = await book.customer(payer, 100)
    began = await reader.call("event.subscribe", {"accounts": [alice]})
    times = []
    for amount in range(1, 11):
        before, begin = len(reader.strays), time.monotonic()
        paid = await payer.call("payment.create", payment(alice, book.bank, amount))
        event = await reader.stray(before, 5)
        times.append(time.monotonic() - begin)
        assert event["method"] == "event" and event["params"]["seq"] == paid["seq"], event
        assert event["params"]["subscription"] == began["subscription"], event
        assert event["params"]["legs"][0]["amount"] == str(amount), event
    run.note(f"{1000 * sorted(times)[5]:.0f} ms from the request to the event, median")
    ended = await reader.call("event.unsubscribe", {"subscription": began["subscription"]})
    assert ended["cursor"].startswith(f"{paid['seq']}-"), ended


@case()
async def metadata_makes_no_line_of_its_own(run):
    """Else a payer could tell his payee's program of a payment that never was."""
    cluster = await run.common()
    cli = Cli(cluster).setup()
    metadata = '{"a":\n{"type":"payment.posted"}\r\n\n,"b":"\u0085 \u2028\u2029"}'
    client = await run.client(cluster)
    params = json.dumps(payment(cli.bank, cli.alice, 1))[:-1] + f',"metadata":{metadata}}}'
    assert "result" in await client.text(
        f'{{"jsonrpc":"2.0","id":"raw","method":"payment.create","params":{params}}}')
    for accept in ("*/*", "text/event-stream"):
        lines, stream = await asyncio.open_connection("127.0.0.1", cluster.nodes[1].client_port)
        stream.write(f"GET /v1/events?from=0&accounts={cli.alice}&types=payment.posted "
                     f"HTTP/1.1\r\nHost: localhost\r\nAccept: {accept}\r\n\r\n".encode())
        await lines.readuntil(b"\r\n\r\n" if accept == "*/*" else b"data: ")
        line, = (await lines.readline()).decode().splitlines()
        stream.close()
        assert json.loads(line)["metadata"] == json.loads(metadata), line
    line = cli.run("events", "--account", cli.alice, "--limit", "1").stdout
    assert line.count("\n") == 1 and json.loads(line)["metadata"] == json.loads(metadata), line


@case(60)
async def a_slow_reader_is_not_taken_for_a_stalled_one(run):
    """At 50 kB a second, for longer than a stall may last, with megabytes to go."""
    cluster = await run.common()
    client = await run.client(cluster)
    book = await Book.make(client)
    account = await book.customer(client)
    for _ in range(16):
        items = [payment(book.bank, account, 1, metadata={"a": "b" * 4000}) for _ in range(100)]
        await client.call("payment.batch", {"mode": "independent", "items": items})
    with socket.create_connection(("127.0.0.1", cluster.nodes[1].client_port), 10) as stream:
        stream.sendall(f"GET /v1/events?from=0&accounts={account} HTTP/1.1\r\n"
                       "Host: localhost\r\n\r\n".encode())
        lines, end = 0, time.monotonic() + 13
        while lines < 1600:
            data = stream.recv(5000)
            assert data, f"the stream ends after {lines} events"
            lines += data.count(b"\n")
            await asyncio.sleep(0.1 if time.monotonic() < end else 0)


@case(60)
async def a_follower_says_that_no_node_answers(run):
    cluster = await run.started(nodes=1)
    cli = Cli(cluster).setup()
    words = ["events", "--follow", "--from", "0", "--timeout", "3000", *cli.options]
    with subprocess.Popen([run.binary("payledger"), *words], stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as follower:
        try:
            assert follower.stdout.readline()
            cluster.kill(1)
            assert b"no node is serving events" in follower.stderr.readline()
            assert follower.poll() is None
        finally:
            follower.kill()


@case()
async def the_command_line_prints_a_line_for_each(run):
    cluster = await run.common()
    cli = Cli(cluster).setup()
    cli.run("pay", cli.bank, cli.alice, f"1.00 {cli.currency}")
    cli.run("pay", cli.alice, cli.bank, f"2.00 {cli.currency}", status=REFUSED)
    lines = cli.run("events", "--account", cli.alice, "--from", "1h").stdout.splitlines()
    types = [json.loads(line)["type"] for line in lines]
    assert types == ["account.opened", "payment.posted", "payment.refused"], types
    last = cli.run("events", "--account", cli.alice, "--limit", "2").stdout.splitlines()
    assert last == lines[1:], last
    cursor = json.loads(lines[0])["cursor"]
    rest = cli.run("events", "--account", cli.alice, "--cursor", cursor, "--from", "0").stdout
    assert rest.splitlines() == lines[1:], rest
    cli.run("events", "--type", "payment.stolen", status=REFUSED)
    cli.run("events", "--follow", "--to", "7", status=USAGE)
    words = ["events", "--follow", "--account", cli.alice, "--limit", "1", "--cursor",
             json.loads(lines[2])["cursor"], *cli.options]
    with subprocess.Popen([run.binary("payledger"), *words], stdout=subprocess.PIPE) as follower:
        cli.run("pay", cli.bank, cli.alice, f"3.00 {cli.currency}")
        event = json.loads(follower.communicate(timeout=20)[0])
    assert event["legs"][0]["credit_balance"] == "400", event
    assert follower.returncode == 0


@case(120)
async def readers_of_the_past_all_arrive(run):
    """From further back than FEED_PAST_SEQS, and more of them than share one read."""
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    busy, rare = await book.customer(client), await book.customer(client)

    async def pay():
        items = [payment(book.bank, rare if number == 4500 else busy, 1) for number in range(5000)]
        return (await client.call("payment.batch", {"mode": "independent", "results": "refused",
                                                    "items": items}))["seq"]

    async def seqs(query, count):
        lines, stream = await asyncio.open_connection("127.0.0.1", cluster.nodes[1].client_port)
        stream.write(f"GET /v1/events?{query} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        await lines.readuntil(b"\r\n\r\n")
        found = [json.loads(await lines.readline())["seq"] for _ in range(count)]
        stream.close()
        return found

    last = await pay()
    sparse = asyncio.ensure_future(seqs(f"from=0&accounts={rare}&types=payment.posted", 2))
    for found in await asyncio.gather(*(seqs("from=0", last) for _ in range(10))):
        assert found == list(range(1, last + 1))
    # Where a page of a scan ends says nothing of the events that it leaves out.
    pages = [await client.call("event.list", {"accounts": [name, "*"], "user": "nobody"})
             for name in (busy, rare, "absent")]
    assert len({page["cursor"] for page in pages}) == 1, pages
    await pay()
    assert await sparse == [last - 499, last + 4501]
