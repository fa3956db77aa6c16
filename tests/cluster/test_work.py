"""Small requests that cause much work. Only their sender is slowed, and no outcome changes.

A client's budget for long holds is 50,000 records a second, and as many at once. Most holds here
have 1,000 earlier lowerings, so about 50 more use it up.
"""
import asyncio
import collections
import itertools
import json
import pathlib
import re

import costly
from client import Lost, new_id, payment
from cluster import patient, wait_until
from command_line import pay_tool
from harness import case
from restricted_users import key_of, logged_in, user_params
from work_cluster import DISPUTE, PATIENT, opened, pages, rows

BATCH, SIMULATE = "payment.batch", "payment.simulate"
FUNDS = 10 ** 6
UNDER_CAP, OVER_CAP = 20, 64  # lowerings
CONFIRMING = PATIENT + "confirm_results = true"
UNCONFIRMED = PATIENT + "confirm_results = false"
ARRAYS, ARRAY_CALLS = 14, 64  # in flight together
ATTEMPTS = 10


class Wallet:
    """A `pay` user whose whole balance is in one raised hold."""

    def __init__(self, cluster, user, earlier=1000):
        self.user, self.account, self.hold = user, f"{user}:wallet", new_id()
        self.lowered, self.spent = [], 0
        costly.call(cluster, "user.create", **user_params(user, accounts=[f"{user}:*"]))
        for name in (self.account, f"{user}:till"):
            costly.call(cluster, "account.open", id=name, currency="EUR")
        costly.post_all(cluster, [
            payment("bank", self.account, FUNDS),
            payment(self.account, f"{user}:till", 1, id=self.hold, hold_seconds=3600),
            {"id": new_id(), "raise": self.hold, "amount": str(FUNDS - 1)},
            *self.expected(self.lowerings(earlier))])

    def lowerings(self, count):
        return [costly.lowering(self.hold, new_id()) for _ in range(count)]

    def expected(self, lowerings):
        self.lowered += [one["id"] for one in lowerings]
        return lowerings

    def freeing(self, count):
        """Lowerings, and then a payment that needs every one of them."""
        lowerings = self.expected(self.lowerings(count))
        amount, self.spent = len(self.lowered) - self.spent, len(self.lowered)
        return [*lowerings, payment(self.account, "shop", amount)]

    def aborting(self, count):
        return [*self.lowerings(count), payment(self.account, "shop", 2 * FUNDS)]

    async def check(self, client):
        """The ledger has the expected lowerings and payments, each once, and no others."""
        followers = rows(await pages(client, "payment.list", original=self.hold, limit=1000))
        assert [one["id"] for one in followers if one["kind"] == "lower"] == self.lowered[::-1]
        account = await client.settled("account.get", {"id": self.account})
        assert (int(account["posted"]), int(account["held"])) == \
            (FUNDS - self.spent, FUNDS - len(self.lowered)), account


def limit(cluster):
    """From now on, each lowering rereads its hold's records. Before, holds are cheap to make."""
    costly.rules_create(cluster, 1, debit="*", restores=True)


def over_budget(run):
    """A number of lowerings. The budget refills while they run, so a slow build needs more."""
    return run.rounds(400 if run.is_sanitized else 100, 900)


def wide_refund(cluster):
    return costly.replays(cluster)["params"]["items"][0]


def code_of(reply):
    return reply["error"]["data"]["code"] if "error" in reply else "ok"


def codes_of(result, count):
    """The code of each item of a batch, from either form of its result."""
    if "results" in result:
        return [code_of(one) for one in result["results"]]
    refused = {one["index"]: code_of(one) for one in result["refused"]}
    return [refused.get(index, "ok") for index in range(count)]


async def ask(client, method, mode, items, **more):
    return await client.reply(method, {"mode": mode, "items": items, **more}, 60)


async def send_whole(client, items, replays=(), results="all"):
    """Sends an independent batch once. Returns how many of its new items are `overloaded`."""
    reply = await ask(client, BATCH, "independent", items, results=results)
    assert "result" in reply, reply
    codes = list(zip(items, codes_of(reply["result"], len(items))))
    assert all(code == "ok" for item, code in codes if item in replays), "a replay was refused"
    new = [code for item, code in codes if item not in replays]
    left = new.count("overloaded")
    assert new == ["ok"] * (len(new) - left) + ["overloaded"] * left, \
        [(code, len(list(same))) for code, same in itertools.groupby(new)]
    for one in reply["result"].get("results") or reply["result"]["refused"]:
        assert "error" not in one or (
            one["error"]["data"]["retryable"] and one["error"]["data"]["recorded"] is False), one
    return left


async def resend_whole(client, items, replays=(), seconds=60):
    """Resends the batch until it is through. Returns how many attempts were not."""
    left, forms = [], itertools.cycle(("all", "refused"))

    async def attempts():
        while not left or left[-1]:
            await asyncio.sleep(0.2 if left else 0)
            left.append(await send_whole(client, items, replays, next(forms)))
    await asyncio.wait_for(attempts(), patient(seconds))
    assert left == sorted(left, reverse=True), left
    return len(left) - 1


async def until_overloaded(attempt):
    """Repeats an attempt, which says whether anything was `overloaded`. On a crowded machine, the
    budget can refill as fast as one batch uses it."""
    for _ in range(ATTEMPTS):
        if await attempt():
            return
    raise AssertionError("nothing was overloaded")


async def admitted(client, method, mode, items, **more):
    """The first reply that is not `overloaded`."""
    while code_of(reply := await ask(client, method, mode, items, **more)) == "overloaded":
        await asyncio.sleep(0.02)
    return reply


async def is_overdrawn(client, wallet, **freshness):
    reply = await ask(client, SIMULATE, "independent", wallet.lowerings(1), **freshness)
    assert code_of(reply) in ("ok", "overloaded"), reply
    return code_of(reply) == "overloaded"


async def overdraw(client, wallet, **freshness):
    """Uses up the budget on the client's node, without changing the ledger."""
    for _ in range(50):
        await ask(client, SIMULATE, "independent", wallet.lowerings(OVER_CAP), **freshness)
        if await is_overdrawn(client, wallet, **freshness):
            return
    raise AssertionError("the budget is never overdrawn")


async def while_overdrawn(client, wallet, action):
    """Repeats the action until the budget was overdrawn both before and after it."""
    while True:
        await overdraw(client, wallet)
        await action()
        if await is_overdrawn(client, wallet):
            return


async def check_agreement(cluster, term):
    await cluster.wait_equal()
    for number in cluster.nodes:
        assert DISPUTE not in cluster.log_text(number), f"node {number} disputes the leader"
    for name in ("payledger_outcome_differences_total", "payledger_unknown_total"):
        assert await cluster.metric_sum(name) == 0, name
    assert (await cluster.status(await cluster.wait_leader()))["term"] == term


# ---- independent batches -----------------------------------------------------------------------

@case(90)
async def a_refusal_for_work_decides_no_later_payment(run):
    cluster = await opened(run)
    limit(cluster)
    wallet = Wallet(cluster, "careless", earlier=run.rounds(17, 1000))
    client = await logged_in(run, cluster, "careless", 2)
    await until_overloaded(lambda: resend_whole(client, wallet.freeing(900)))
    await wallet.check(client)
    await cluster.wait_equal()


@case(60)
async def items_that_follow_a_delayed_payment_wait_for_it(run):
    cluster = await opened(run, nodes=1)
    wallet = Wallet(cluster, "careless")
    limit(cluster)
    client = await logged_in(run, cluster, "careless")

    def items():
        sale = payment("careless:a", "careless:b", 9, reference=new_id())
        held, ended = (payment("careless:a", "careless:b", 9, hold_seconds=3600) for _ in range(2))
        return [*wallet.freeing(over_budget(run)), sale, sale, held, ended,
                *({"id": new_id(), kind: original["id"], "amount": "1"} for kind, original in
                  (("refund", sale), ("raise", held), ("lower", held), ("capture", held))),
                {"id": new_id(), "release": ended["id"]}]
    await until_overloaded(lambda: resend_whole(client, items()))
    await wallet.check(client)


async def kill_within(run, cluster, items):
    """Kills the leader once the first item is committed. True: the batch was not finished."""
    leader, follower = await cluster.wait_leader(), await cluster.follower()
    sender = await logged_in(run, cluster, "careless", leader)
    watcher = await run.client(cluster, follower)
    sent = await sender.send(BATCH, {"mode": "independent", "results": "refused", "items": items})

    async def begun():
        return "result" in await watcher.reply("payment.get", {"id": items[0]["id"], "stale": True})
    await wait_until("the first item", 30, begun, 0.002)
    cluster.kill(leader)
    await cluster.wait_leader(but=leader)
    cluster.start(leader)
    await cluster.wait_leader()
    return isinstance((await asyncio.gather(sent, return_exceptions=True))[0], Lost)


@case(120)
async def a_batch_gets_through_although_its_leader_dies_in_the_middle(run):
    for top in (UNCONFIRMED, CONFIRMING):
        cluster = await opened(run, top=top)
        wallet, refund = Wallet(cluster, "careless"), wide_refund(cluster)
        limit(cluster)
        for attempt in itertools.count():
            assert attempt < ATTEMPTS, "no batch was both cut by the leader's death and overloaded"
            items = wallet.freeing(over_budget(run))
            # The replays keep the leader busy between two lowerings.
            padded = [*items[:10], *[refund] * 4000, *items[10:]]
            cut = await kill_within(run, cluster, padded)
            client = await logged_in(run, cluster, "careless", await cluster.follower())
            cut &= "error" in await client.reply("payment.get", {"id": items[10]["id"]})
            retries = await resend_whole(client, [*items[:10], refund, *items[10:]], [refund])
            await wallet.check(client)
            if cut and retries:
                break
        await cluster.wait_equal()
        assert not any(DISPUTE in cluster.log_text(number) for number in cluster.nodes)
        cluster.check_no_crash()
        cluster.kill(*cluster.nodes)


async def abort_and_resend(client, items, between=None):
    """A resend changes no digest, so the other nodes decide it again to confirm it."""
    for _ in range(3):
        reply = await admitted(client, BATCH, "atomic", items)
        assert "result" in reply, reply
        assert codes_of(reply["result"], len(items)) == \
            ["batch_aborted"] * (len(items) - 1) + ["insufficient_funds"]
        if between is not None:
            await between()


async def free_among_replays(client, wallet, run, replays):
    *lowerings, last = wallet.freeing(over_budget(run))
    return await resend_whole(client, [*lowerings, *replays, last], replays[:1])


@case(120)
async def confirming_nodes_dispute_nothing(run):
    cluster = await opened(run, top=CONFIRMING)
    wallet, refund = Wallet(cluster, "careless"), wide_refund(cluster)
    limit(cluster)
    term = (await cluster.status(1))["term"]
    client, *followers = [await logged_in(run, cluster, "careless", one) for one in cluster.nodes]
    await until_overloaded(lambda: free_among_replays(followers[0], wallet, run, [refund] * 20))
    lowered = costly.lowering(wallet.hold, wallet.lowered[-1])

    async def overdraw_followers():
        await asyncio.gather(*(overdraw(one, wallet, stale=True) for one in followers))
    await abort_and_resend(client, wallet.aborting(UNDER_CAP), overdraw_followers)
    # Beyond the cap, which applies neither to this sender nor to the nodes that confirm.
    await abort_and_resend(await run.client(cluster, 2), wallet.aborting(OVER_CAP))

    async def replay():
        for mode in ("independent", "atomic"):
            reply = await ask(followers[1], BATCH, mode, [refund, lowered] * 20, results="refused")
            assert reply.get("result", {}).get("replayed") == 40, reply
    await while_overdrawn(client, wallet, replay)
    await wallet.check(client)
    await check_agreement(cluster, term)


async def mixed_cluster(run, old):
    """Node 1 leads, node 2 has the same release, and node 3 has the other one."""
    cluster = await opened(run, old, top=CONFIRMING)
    wallets = [Wallet(cluster, name) for name in ("careless", "second", "third")]
    refund = wide_refund(cluster)
    limit(cluster)
    term = (await cluster.status(1))["term"]

    async def work(wallet, node):
        client = await logged_in(run, cluster, wallet.user, node)
        replays = [refund] * 20 * (wallet.user == "careless")

        async def attempt():
            # A node of the old release is built without optimization. While it confirms, batches
            # may be too slow to use up the budget.
            await overdraw(await logged_in(run, cluster, wallet.user, 1), wallet)
            return await free_among_replays(client, wallet, run, replays)
        await until_overloaded(attempt)
        await abort_and_resend(client, wallet.aborting(5))
        await wallet.check(client)
    # One after the other: with half of a slow leader's time, a client never outruns its budget.
    await work(wallets[1], 2)
    await work(wallets[2], 3)
    await check_agreement(cluster, term)
    assert (await cluster.terminate(2, 20))[0] == 0  # now only the other release can confirm
    await work(wallets[0], 3)
    await check_agreement(cluster, term)


@case(120)
async def the_previous_release_confirms_a_new_leader(run):
    await mixed_cluster(run, old=(3,))


@case(120)
async def a_new_node_confirms_a_leader_of_the_previous_release(run):
    await mixed_cluster(run, old=(1, 2))


@case(120)
async def the_command_line_finishes_with_its_default_timeout(run):
    cluster = await opened(run, top="")
    wallet = Wallet(cluster, "careless")
    limit(cluster)
    path = pathlib.Path(cluster.dir, "lowerings.jsonl")

    async def batch(items, *options, status=0):
        path.write_text("".join(json.dumps(one) + "\n" for one in items))
        return await asyncio.to_thread(pay_tool, cluster, "batch", str(path), "--json", *options,
                                       status=status, timeout_s=120,
                                       env={"PAYLEDGER_KEY": key_of("careless")})

    async def attempt():
        items = wallet.freeing(run.rounds(over_budget(run), 2000))
        # A dry run in several parts is not certain, and says so with status 3.
        await batch(items[:OVER_CAP], "--dry-run", status=3)
        done = await batch(items)
        assert [(one["id"], one["status"]) for one in json.loads(done.stdout)["payments"]] == \
            [(one["id"], "lowered" if "lower" in one else "posted") for one in items]
        metrics = b"".join(cluster.http(number, "GET", "/metrics")[2] for number in cluster.nodes)
        return re.search(rb'payledger_batch_items_total{[^}]*"overloaded"[^}]*} [1-9]', metrics)
    await until_overloaded(attempt)
    await wallet.check(await run.client(cluster))


# ---- the cap, and whom the limits spare --------------------------------------------------------

@case(90)
async def the_cap_does_not_follow_the_budget(run):
    cluster = await opened(run)
    wallet = Wallet(cluster, "careless")
    limit(cluster)
    client = await logged_in(run, cluster, "careless", 1)
    forms = [(BATCH, "atomic"), (SIMULATE, "atomic"), (SIMULATE, "independent")]
    # The first request finds a full budget. Each later one is admitted as soon as any is left.
    for method, mode in forms:
        error = (await admitted(client, method, mode, wallet.lowerings(OVER_CAP))).get("error")
        assert error and error["data"]["code"] == "batch_too_large", (method, mode, error)
        assert error["data"]["retryable"] is False, error
    await overdraw(client, wallet)
    for method, mode in forms:
        items = wallet.lowerings(UNDER_CAP)
        reply = await admitted(client, method, mode, items)
        assert "result" in reply and codes_of(reply["result"], UNDER_CAP) == ["ok"] * UNDER_CAP, \
            (method, mode, reply)
        wallet.expected(items if method == BATCH else [])
    await wallet.check(client)


@case(60)
async def the_budget_of_an_idle_follower_refills(run):
    cluster = await opened(run)
    wallet = Wallet(cluster, "careless")
    limit(cluster)
    state = await cluster.wait_equal()
    client = await logged_in(run, cluster, "careless", 2)
    await overdraw(client, wallet, stale=True)
    reply = await admitted(client, SIMULATE, "atomic", wallet.lowerings(UNDER_CAP), stale=True)
    assert [one["would"] for one in reply["result"]["results"]] == ["lowered"] * UNDER_CAP
    assert await cluster.wait_equal() == state


@case(60)
async def administrators_and_clients_without_a_key_have_no_limit(run):
    cluster = await opened(run)
    wallet = Wallet(cluster, "careless")
    limit(cluster)
    costly.call(cluster, "user.create", **user_params("ann", role="admin"))
    await overdraw(await logged_in(run, cluster, "careless", 1), wallet)
    for client in (await logged_in(run, cluster, "ann", 2), await run.client(cluster, 2)):
        for method, mode in itertools.product((SIMULATE, BATCH), ("atomic", "independent")):
            items = wallet.lowerings(OVER_CAP)
            reply = await ask(client, method, mode, items)
            assert "result" in reply and codes_of(reply["result"], OVER_CAP) == ["ok"] * OVER_CAP, \
                (method, mode, reply)
            wallet.expected(items if method == BATCH else [])
    await wallet.check(client)


@case(120)
async def one_clients_work_refuses_nothing_of_another(run):
    cluster = await opened(run)
    wallet, other = Wallet(cluster, "careless"), Wallet(cluster, "other", earlier=20)
    limit(cluster)
    careless, neighbor = [await logged_in(run, cluster, one, 2) for one in ("careless", "other")]
    on_leader = await logged_in(run, cluster, "careless", 1)
    await careless.call("user.create", user_params("careless:bot", role="read",
                                                   accounts=["careless:*"]))
    costly.call(cluster, "user.update", id="careless:bot", rate=0)
    await careless.call("mandate.create", {"id": "careless:bot", "holder": "careless:bot",
                                           "debit": "careless:a"})
    delegate = await logged_in(run, cluster, "careless:bot", 2)

    async def long_holds():
        await neighbor.call(BATCH, {"mode": "atomic", "items": other.freeing(2)})
        assert await send_whole(neighbor, other.freeing(2)) == 0
        await delegate.call("payment.create", {
            "id": new_id(), "capture": costly.lowered_hold(cluster, count=20)})
        # Its own payments are not refused either, unless they work on a long hold.
        await careless.call("payment.create", {
            "id": new_id(), "release": costly.lowered_hold(cluster, count=2)})
    await while_overdrawn(on_leader, wallet, long_holds)

    # A follower admits fewer requests after the leader has said `overloaded`, but not for this.
    costly.open_all(cluster, ["other:float"])
    for client, debit in ((neighbor, "other:float"), (delegate, "careless:a")):
        while code_of(await ask(careless, BATCH, "atomic", wallet.aborting(1))) != "overloaded":
            await overdraw(on_leader, wallet)
        for _ in range(ARRAYS):
            await client.socket.send(json.dumps([
                costly.request("payment.create", number, **payment(debit, "shop", 1))
                for number in range(ARRAY_CALLS)]))
        await client.stray(ARRAYS - 1, 60)
        codes = collections.Counter(code_of(one) for array in client.strays for one in array)
        assert codes == {"ok": ARRAYS * ARRAY_CALLS}, codes
    await other.check(neighbor)
    await wallet.check(careless)
