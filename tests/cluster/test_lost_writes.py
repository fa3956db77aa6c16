"""A page of one node's ledger gets back older content while the cluster runs. The other nodes
outvote that node, no money moves twice, and no response to a write and no event is wrong."""
import asyncio
import contextlib
import glob
import os
import pathlib
import re
import uuid

from book import Book, posted
from client import Lost, RpcError, payment
from cluster import PATIENCE, wait_until
from harness import case
from health import shown
from lmdb_pages import committed, lose_write
from preload import preloaded
from releases import THIRD, release_build

REAL_TIMEOUTS = True

UNCONFIRMED = "confirm_results = false"
OUTVOTED = "differs from the majority's"
CORRUPT = "the ledger's file is corrupt"
REPAIRED = "the transferred ledger is intact"


class Shop:
    """A cluster whose ledger is large enough that a payment meets a fault before the scrub does."""

    PAYMENTS = 10_000
    LANES, LANE_PAYMENTS = 32, 50

    @classmethod
    async def open(cls, run, top="", build=None):
        shop = cls()
        shop.run = run
        shop.cluster = run.cluster(top=top)
        if build:
            shop.cluster.build = build
        shop.cluster.format()
        shop.cluster.start()
        shop.leader = await shop.cluster.wait_leader()
        shop.client = await run.client(shop.cluster, shop.leader)
        shop.book = await Book.make(shop.client)
        shop.alice = await shop.book.customer(shop.client)
        shop.other = await shop.book.customer(shop.client)
        for _ in range(2):
            items = [payment(shop.book.bank, shop.other, 1) for _ in range(cls.PAYMENTS // 2)]
            await shop.client.settled("payment.batch", {"mode": "independent", "results": "refused",
                                                        "items": items})
        return shop

    def to_alice(self, amount, **more):
        return payment(self.book.bank, self.alice, amount, **more)

    async def pay(self, params):
        return await self.client.call("payment.create", params)

    async def lose(self, table, params, victim=None):
        """Pays, and then takes that payment's rows of one table from one node."""
        victim = victim or self.leader
        await self.cluster.wait_equal()
        before = await committed(self.cluster, victim)
        await self.pay(params)
        await self.cluster.wait_equal()
        await lose_write(self.cluster, victim, table, before)

    async def ask(self, params, node=None):
        """The result or the error's code of one attempt."""
        client = await self.run.client(self.cluster, node or self.leader)
        try:
            return await client.call("payment.create", params)
        except RpcError as error:
            return error.code
        except Lost:
            return "unknown"

    async def ask_under_load(self, params):
        """Other payments follow this one closely, so the log gets the leader's wrong digest."""
        async def lane():
            with contextlib.suppress(RpcError, Lost, asyncio.TimeoutError):
                for _ in range(self.LANE_PAYMENTS):
                    await self.client.call("payment.create",
                                           payment(self.book.bank, self.other, 1), 1 / PATIENCE)
        lanes = asyncio.gather(*(lane() for _ in range(self.LANES)))
        with contextlib.suppress(RpcError, Lost, asyncio.TimeoutError):
            await self.client.call("payment.create", params, 1 / PATIENCE)
        await lanes

    async def scrub_rests(self):
        """Waits for the end of a pass of the leader's scrub, which then pauses for 5 s or more."""
        async def passes():
            return await self.cluster.metric_sum("payledger_scrub_passes_total", [self.leader])
        before = await passes()

        async def ended():
            return await passes() > before
        await wait_until("a pass of the scrub to end", 20, ended)

    async def healed(self, victim=None):
        """Waits until the victim has a new ledger, and checks that no other node needed one."""
        victim = victim or self.leader

        async def repaired():
            return REPAIRED in self.cluster.log_text(victim)
        await wait_until(f"node {victim} to repair itself", 40, repaired)
        await self.cluster.wait_leader(30)
        await self.cluster.wait_equal()
        for number in set(self.cluster.nodes) - {victim}:
            log = self.cluster.log_text(number)
            assert OUTVOTED not in log and CORRUPT not in log, log
        self.client = await self.run.client(self.cluster, victim)


def follows(kind, original, **more):
    return {"id": str(uuid.uuid4()), kind: original["id"], **more}


@case(120)
async def a_hidden_id_does_not_pay_twice(run):
    shop = await Shop.open(run)
    cluster, first, innocent = shop.cluster, shop.to_alice(100), shop.to_alice(7)
    await shop.lose("payment_ids", first)
    seq, _ = await cluster.wait_equal()
    with contextlib.suppress(Lost):
        await shop.client.call("payment.batch", {"mode": "independent", "items": [first, innocent]})
    await shop.healed()
    assert await posted(shop.client, shop.alice) == 107, "the other payment of the entry stands"
    assert (await shop.client.settled("payment.create", first))["replayed"]
    for number in cluster.nodes:
        assert re.search(f"outcome differs.*{first['id']}", cluster.log_text(number)), number
    assert glob.glob(os.path.join(cluster.data_dir(shop.leader), "ledger.kept-*"))

    async def reported():
        status = await cluster.status(shop.leader)
        return "wrong_result" in [problem["code"] for problem in status["problems"]]
    await wait_until("the health problem", 20, reported)
    page = await shop.client.call("event.list", {"from": seq})
    void = page["events"][0]
    assert void["metadata"] == {"void": "payment.create", "id": first["id"]}, page
    assert not void["error"]["data"]["recorded"], void


@case(120)
async def a_withdrawn_payment_is_found_by_missing(run):
    shop = await Shop.open(run, UNCONFIRMED)
    await shop.pay(shop.to_alice(1, reference="order 1"))
    await shop.lose("references", shop.to_alice(100, reference="order 2"))
    second = shop.to_alice(100, reference="order 2")
    await shop.ask(second)
    await shop.healed()
    assert await posted(shop.client, shop.alice) == 101
    kept, = glob.glob(os.path.join(shop.cluster.data_dir(shop.leader), "ledger.kept-*"))
    port = shop.cluster.nodes[shop.leader].client_port
    done = shop.cluster.daemon("missing", "--from", kept, "--node", f"127.0.0.1:{port}")
    assert second["id"] in done.stdout + done.stderr, done
    assert await shop.ask(second) == "reference_conflict"


@case(120)
async def a_confirmed_refund_is_not_paid_twice(run):
    shop = await Shop.open(run)
    order, other = shop.to_alice(100), shop.to_alice(500)
    for params in (order, other, follows("refund", other, amount="1")):
        await shop.pay(params)
    await shop.lose("followed", follows("refund", order))
    again = follows("refund", order)
    assert await shop.ask(again) == "unknown"
    await shop.healed()
    assert await shop.ask(again) == "exceeds_original"
    assert await posted(shop.client, shop.alice) == 499


@case(120)
async def a_faulty_leader_sends_no_event_for_a_void_payment(run):
    shop = await Shop.open(run)
    cluster, first = shop.cluster, shop.to_alice(100)
    await shop.lose("payment_ids", first)
    seq, _ = await cluster.wait_equal()
    subscriber = await run.client(cluster, shop.leader)
    await subscriber.call("event.subscribe", {"from": seq})
    assert await shop.ask(first) == "unknown"
    await shop.healed()
    assert "payment.posted" not in str(subscriber.strays), subscriber.strays
    events = (await shop.client.call("event.list", {"from": seq}))["events"]
    assert [event["metadata"]["void"] for event in events] == ["payment.create"], events


@case(120)
async def a_stalled_ledger_in_a_bare_quorum_stops_payments_and_events(run):
    cluster = run.cluster()
    gate = pathlib.Path(cluster.dir, "stall")
    cluster.format()
    cluster.start(1, 3)
    cluster.start(2, env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/stalled_sync.c"),
                          "PAYLEDGER_TEST_STALL": "data.mdb", "PAYLEDGER_TEST_WHILE": str(gate)})
    await cluster.wait_leader()
    await cluster.lead(1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    alice = await book.customer(client)
    cluster.kill(3)
    gate.touch()

    async def stalls():
        await client.send("payment.create", payment(book.bank, alice, 1))
        return "stalled" in cluster.log_text(2).splitlines()
    await wait_until("the ledger of node 2 to stall", 20, stalls)
    waiting = payment(book.bank, alice, 100)
    await client.send("payment.create", waiting)
    status = await shown(cluster, 1, "the stop", lambda status: not status["payments_accepted"])
    assert "Too few ledgers keep up" in status["summary"], status
    assert "Node 2 is catching up" in status["summary"], status
    assert waiting["id"] not in str(await client.call("event.list", {"stale": True}))
    gate.unlink()
    assert (await client.settled("payment.create", waiting))["replayed"]
    assert waiting["id"] in str(await client.call("event.list", {"order": "newest", "limit": 1}))
    await shown(cluster, 1, "payments to run", lambda status: status["payments_accepted"])


@case(120)
async def a_forwarded_retry_is_confirmed_before_its_response(run):
    shop = await Shop.open(run)
    first = shop.to_alice(100)
    follower = await shop.cluster.follower()
    await shop.lose("payment_ids", first)
    assert await shop.ask(first, follower) == "unknown"
    await shop.healed()
    assert (await shop.ask(first, follower))["replayed"]
    assert await posted(shop.client, shop.alice) == 100


@case(120)
async def an_outdated_replay_is_not_confirmed(run):
    """A replay changes no digest. The followers dispute the check that the leader logs for it."""
    shop = await Shop.open(run)
    hold, other = shop.to_alice(100, hold_seconds=600), shop.to_alice(5)
    for params in (hold, other, follows("refund", other)):
        await shop.pay(params)
    await shop.lose("followed", follows("capture", hold))
    assert await shop.ask(hold) == "unknown"
    await shop.healed()
    assert (await shop.ask(hold))["status"] == "captured"


@case(120)
async def a_follower_with_a_lost_write_harms_nobody(run):
    shop = await Shop.open(run)
    victim = await shop.cluster.follower()
    order = shop.to_alice(100)
    await shop.lose("payment_ids", order, victim)
    await shop.client.settled("payment.create", follows("refund", order))
    await shop.healed(victim)
    assert await posted(shop.client, shop.alice) == 0
    assert await shop.cluster.leader() == shop.leader


async def tied(run):
    """(shop, the node that is down): the other two nodes disagree."""
    shop = await Shop.open(run)
    cluster, first = shop.cluster, shop.to_alice(100)
    away = await cluster.follower()
    await shop.scrub_rests()  # or the scrub finds the fault, and the leader ends the tie itself
    await shop.lose("payment_ids", first)
    cluster.kill(away)
    await shop.ask_under_load(first)

    async def waiting():
        return all("no majority agrees" in cluster.log_text(number) for number in cluster.running())
    await wait_until("both nodes to report the tie", 20, waiting)
    assert await shop.ask(shop.to_alice(1)) == "overloaded"
    return shop, away


@case(120)
async def two_nodes_that_differ_wait_for_the_third(run):
    shop, away = await tied(run)
    shop.cluster.start(away)
    await shop.healed()
    assert await posted(shop.client, shop.alice) == 100


@case(120)
async def a_sound_node_keeps_its_ledger_and_vote_through_a_restart(run):
    shop, _ = await tied(run)
    cluster = shop.cluster
    await cluster.terminate(next(iter(set(cluster.running()) - {shop.leader})), 20)
    cluster.start()
    await shop.healed()
    assert await posted(shop.client, shop.alice) == 100
    assert not any("rejoin" in cluster.log_text(number) for number in cluster.nodes)


@case(120)
async def the_runbook_ends_a_tie_without_the_third(run):
    shop, _ = await tied(run)
    cluster = shop.cluster
    both = cluster.running()
    for number in both:
        await cluster.terminate(number, 20)
        done = cluster.daemon("check", "--full", "--config", cluster.config, "--node", str(number))
        assert (done.returncode == 65) == (number == shop.leader), done
    with open(os.path.join(cluster.data_dir(shop.leader), "damaged"), "w", encoding="utf-8"):
        cluster.start(*both)
    await shop.healed()
    assert await posted(shop.client, shop.alice) == 100


@case(180)
async def a_cluster_that_release_0_2_left_looping_comes_back(run):
    shop = await Shop.open(run, build=release_build(THIRD))
    cluster, first = shop.cluster, shop.to_alice(100)
    await shop.lose("payment_ids", first)
    await shop.ask_under_load(first)

    async def looping():
        return sum(CORRUPT in cluster.log_text(number) for number in cluster.nodes) >= 2
    await wait_until("the sound followers to give up their ledgers", 20, looping)
    await asyncio.sleep(1)
    cluster.kill(*cluster.nodes)
    cluster.build = run.build
    spare = cluster.write_config(cluster.config_text().replace("data/node", "spare"),
                                 cluster.config + ".spare")
    survivor = cluster.data_dir(next(iter(set(cluster.nodes) - {shop.leader})))
    cluster.daemon("restore", "--config", spare, "--node", "1", "--from", survivor,
                   "--accept-loss", check=True)
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader(90))
    await client.settled("payment.create", shop.to_alice(1))
    await cluster.wait_equal(60)
    assert await posted(client, shop.alice) == 101
