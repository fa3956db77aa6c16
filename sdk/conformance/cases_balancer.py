"""Clients that reach all nodes through one address, which picks a node for each connection."""
import asyncio
import contextlib
import os

from cluster import Cluster, slow
from proxy import Relay, error, instead
from world import SDK, Ledger, call, case, failed, until, value, within

RECOVERY_SECONDS = 10
CONNECT_FEED = """import sys, payledger, payledger_connect.ledger as ledger
for page in ledger.follow(payledger.Client(sys.argv[1]), None, {"accounts": [sys.argv[2]]}):
    print(page["events"], flush=True)
"""


class Partition:
    """A cluster whose node 1 reaches its peers only through relays."""

    async def start(self, build):
        self.relays = []
        async with Ledger.starting:
            cluster = Cluster(build)
            await asyncio.to_thread(cluster.format)
            for number in cluster.nodes:
                text = cluster.config_text()
                for other in (2, 3) if number == 1 else (1,):
                    port = cluster.nodes[other].peer_port
                    self.relays.append(await Relay(port, None).start())
                    text = text.replace(f':{port}"', f':{self.relays[-1].port}"')
                cluster.start(number, config=cluster.write_config(text, f"{cluster.dir}/{number}"))
            await cluster.lead(1)
        self.ledger = Ledger(cluster)
        await self.ledger.ask("currency.create", code="EUR", scale=2)
        return self

    async def cut(self):
        await asyncio.gather(*(relay.close() for relay in self.relays))

    async def close(self):
        await self.cut()
        self.ledger.cluster.close()


async def subscriber(t, *command):
    """Starts a program that prints events, and waits for the first one."""
    process = await asyncio.create_subprocess_exec(
        *command, stdout=asyncio.subprocess.PIPE, limit=1 << 24, cwd=SDK.parent / "connect",
        env=t.world.environment())

    async def stop():
        with contextlib.suppress(ProcessLookupError):
            process.kill()
        await process.wait()
    t.cleanups.append(stop)
    await process.stdout.readuntil(t.shop.encode())
    return process.stdout


@case(release=True, real_timeouts=True)  # Raft runs through this process, which must not starve
async def clients_leave_a_cut_off_node_behind_one_address(t):
    partition = await t.together(lambda: Partition().start(t.world.build))
    t.cleanups.append(lambda: t.together(partition.close))
    t.ledger = partition.ledger
    await t.open_accounts(t.ledger)
    address, feed_address = await t.relay(None), await t.relay(None)
    client, hasty, consumer = [await t.client(one) for one in (address, address, feed_address)]
    for one in (client, hasty):  # fills the pools with connections to node 1
        assert all(value(read) for read in await one.all([call("ledger.info")] * 20))
    first, second = t.pay(), t.pay(timeout=slow(0.4))
    feed = {"from": 0, "accounts": [t.shop], "types": ["payment.posted"]}
    waits = [consumer.iterate(call("follow", feed), take=2)]
    await until("the subscriber's connection", lambda: feed_address.tasks)
    if t.target.sync:
        node = f"127.0.0.1:{feed_address.port}"
        for command in ([*t.target.command, "-c", CONNECT_FEED, node, t.shop],
                        [os.path.join(t.world.build, "payledger"), "events", "--follow", "--node",
                         node, "--account", t.shop]):
            waits.append((await subscriber(t, *command)).readuntil(first["params"]["id"].encode()))

    async def pay_with_short_deadlines():
        while "value" not in await hasty.one(second):
            await asyncio.sleep(0.1)

    await t.together(partition.cut)
    address.upstream_port = feed_address.upstream_port = t.ledger.cluster.nodes[2].client_port
    paid, _, events, *_ = await within(RECOVERY_SECONDS, asyncio.gather(
        client.one(first), pay_with_short_deadlines(), *waits))
    assert {event["id"] for event in value(events)} == {value(paid)["id"], second["params"]["id"]}
    assert value(await client.one(call("account.get", {"id": t.shop})))["posted"] == 2


@case(lambda target: not target.options.get("fetch"))
async def connections_are_replaced_sparingly_and_closed(t):
    proxy, client = await t.behind(instead(error("storage_full", retry_after_ms=3_600_000)))
    clock = asyncio.get_running_loop().time
    begin = clock()
    for one in t.payments(50):
        failed(await client.one(one), "Unavailable", "storage_full")
    assert 2 <= len(proxy.transports) <= 3 + 4 * (clock() - begin), len(proxy.transports)
    await until("replaced connections to close",
                lambda: sum(not one.is_closing() for one in proxy.transports) <= 1)
