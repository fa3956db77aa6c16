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
import subprocess
import sys

import costly
from client import Lost, leg, legs_payment, new_id, payment
from cluster import patient, wait_until
from command_line import pay_tool
from example_programs import addresses, example
from harness import TREE, case
from releases import EIGHTH, release_build
from restricted_users import key_of, logged_in, user_params

BATCH, SIMULATE = "payment.batch", "payment.simulate"
FUNDS = 10 ** 6
UNDER_CAP, OVER_CAP = 20, 64  # lowerings
# With this timeout, a crowded machine causes no `unknown`.
PATIENT = "request_timeout_ms = 60000\n"
CONFIRMING = PATIENT + "confirm_results = true"
ARRAYS, ARRAY_CALLS = 14, 64  # in flight together
DISPUTE = "unlike this node"
WIDE_ACCOUNTS = [f"careless:{number}" for number in range(costly.LEGS)]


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


async def opened(run, old=(), **options):
    """A cluster with a bank and a shop. The nodes in `old` run release 0.6.1."""
    cluster = run.cluster(**{"nodes": 3, "top": PATIENT, **options})
    cluster.format()
    for number in old:
        cluster.start(number, build=release_build(EIGHTH))
    cluster.start()
    await cluster.lead(1)
    costly.call(cluster, "currency.create", code="EUR", scale=2)
    costly.open_all(cluster, ["bank", "shop", "careless:a", "careless:b"])
    return cluster


def limit(cluster):
    """From now on, each lowering rereads its hold's records. Before, holds are cheap to make."""
    costly.rules_create(cluster, 1, debit="*", restores=True)


def over_budget(run):
    """A number of lowerings. The budget refills while they run, so a slow build needs more."""
    return run.rounds(400 if run.is_sanitized else 100, 900)


def wide_refund(cluster):
    return costly.replays(cluster)["params"]["items"][0]


async def pages(client, method, **params):
    found = [await client.settled(method, params)]
    while found[-1]["cursor"] is not None and not found[-1].get("end"):
        found.append(await client.settled(method, {**params, "cursor": found[-1]["cursor"]}))
        assert found[-1]["cursor"] != found[-2]["cursor"] or found[-1].get("end"), "no advance"
    return found


def rows(found, name="payments"):
    return [row for page in found for row in page[name]]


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
    assert await resend_whole(client, wallet.freeing(900)) > 0, "nothing was overloaded"
    await wallet.check(client)
    await cluster.wait_equal()


@case(60)
async def items_that_follow_a_delayed_payment_wait_for_it(run):
    cluster = await opened(run, nodes=1)
    wallet = Wallet(cluster, "careless")
    limit(cluster)
    client = await logged_in(run, cluster, "careless")
    sale = payment("careless:a", "careless:b", 9, reference="sale")
    held, ended = (payment("careless:a", "careless:b", 9, hold_seconds=3600) for _ in range(2))
    items = [*wallet.freeing(over_budget(run)), sale, sale, held, ended,
             *({"id": new_id(), kind: original["id"], "amount": "1"} for kind, original in
               (("refund", sale), ("raise", held), ("lower", held), ("capture", held))),
             {"id": new_id(), "release": ended["id"]}]
    assert await resend_whole(client, items) > 0, "nothing was overloaded"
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
    for top in (PATIENT, CONFIRMING):
        cluster = await opened(run, top=top)
        wallet, refund = Wallet(cluster, "careless"), wide_refund(cluster)
        limit(cluster)
        for attempt in itertools.count():
            assert attempt < 5, "the leader never died in the middle of the batch"
            items = wallet.freeing(over_budget(run))
            # The replays keep the leader busy between two lowerings.
            padded = [*items[:10], *[refund] * 4000, *items[10:]]
            cut = await kill_within(run, cluster, padded)
            client = await logged_in(run, cluster, "careless", await cluster.follower())
            cut &= "error" in await client.reply("payment.get", {"id": items[10]["id"]})
            retries = await resend_whole(client, [*items[:10], refund, *items[10:]], [refund])
            await wallet.check(client)
            if cut:
                break
        assert retries > 0, "nothing was overloaded"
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


@case(120)
async def confirming_nodes_dispute_nothing(run):
    cluster = await opened(run, top=CONFIRMING)
    wallet, refund = Wallet(cluster, "careless"), wide_refund(cluster)
    limit(cluster)
    term = (await cluster.status(1))["term"]
    client, *followers = [await logged_in(run, cluster, "careless", one) for one in cluster.nodes]
    items = wallet.freeing(over_budget(run))
    items[-1:-1] = [refund] * 20
    assert await resend_whole(followers[0], items, [refund]) > 0, "nothing was overloaded"

    async def overdraw_followers():
        await asyncio.gather(*(overdraw(one, wallet, stale=True) for one in followers))
    await abort_and_resend(client, wallet.aborting(UNDER_CAP), overdraw_followers)
    # Beyond the cap, which applies neither to this sender nor to the nodes that confirm.
    await abort_and_resend(await run.client(cluster, 2), wallet.aborting(OVER_CAP))

    async def replay():
        for mode in ("independent", "atomic"):
            reply = await ask(followers[1], BATCH, mode, [refund, items[0]] * 20, results="refused")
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
    limits = 1 not in old

    async def work(wallet, node):
        client = await logged_in(run, cluster, wallet.user, node)
        replays = [refund] * 20 * (wallet.user == "careless")
        *lowerings, last = wallet.freeing(over_budget(run))
        retries = await resend_whole(client, [*lowerings, *replays, last], [refund])
        assert (retries > 0) == limits, retries
        # New nodes must confirm what an old leader does beyond their own cap.
        await abort_and_resend(client, wallet.aborting(5 if limits else OVER_CAP))
        await wallet.check(client)
    await asyncio.gather(work(wallets[1], 2), work(wallets[2], 3))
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
    items = wallet.freeing(run.rounds(over_budget(run), 2000))
    path = pathlib.Path(cluster.dir, "lowerings.jsonl")
    # A dry run in several parts is not certain, and says so with status 3.
    for lines, more, status in ((items[:OVER_CAP], ("--dry-run",), 3), (items, (), 0)):
        path.write_text("".join(json.dumps(one) + "\n" for one in lines))
        done = await asyncio.to_thread(pay_tool, cluster, "batch", str(path), "--json", *more,
                                       status=status, timeout_s=120,
                                       env={"PAYLEDGER_KEY": key_of("careless")})
    assert [(one["id"], one["status"]) for one in json.loads(done.stdout)["payments"]] == \
        [(one["id"], "lowered" if "lower" in one else "posted") for one in items]
    await wallet.check(await run.client(cluster))
    metrics = b"".join(cluster.http(number, "GET", "/metrics")[2] for number in cluster.nodes)
    assert re.search(rb'payledger_batch_items_total{[^}]*"overloaded"[^}]*} [1-9]', metrics)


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


# ---- lists -------------------------------------------------------------------------------------

def wide(**more):
    return legs_payment(*(leg(name, "careless:b", 1) for name in WIDE_ACCOUNTS), **more)


async def reading(run):
    """The user `reader` has too many accounts for an index, and sees none of WIDE_ACCOUNTS."""
    cluster = await opened(run, nodes=1)
    costly.open_all(cluster, [*WIDE_ACCOUNTS, *(f"reader:{number}" for number in range(100))])
    for user, accounts in (("reader", "reader:*"), ("owner", "careless:*")):
        costly.call(cluster, "user.create", **user_params(user, role="read", accounts=[accounts]))
    return cluster, await logged_in(run, cluster, "reader")


def scatter(cluster, hidden, visible, gaps=(150, 0, 1, 63, 64, 65, 200)):
    """Posts a visible payment after each run of hidden ones, and hidden ones at the end.
    Returns the ids of the visible ones."""
    items, ids, numbers = [], [], itertools.count()
    for gap in gaps:
        items += [hidden(next(numbers)) for _ in range(gap)] + [visible(next(numbers))]
        ids.append(items[-1]["id"])
    costly.post_all(cluster, items + [hidden(next(numbers)) for _ in range(70)], 128)
    return ids


def ids_of(found, name="payments", field="id"):
    return [row[field] for row in rows(found, name)]


LIBRARY_LIST = """
import asyncio, json, sys, payledger
node, params = sys.argv[1], json.loads(sys.argv[2])
async def listed():
    async with payledger.AsyncClient([node]) as client:
        return [one["id"] async for one in client.payment.list(**params)]
with payledger.Client([node]) as client:
    print(json.dumps([[one["id"] for one in client.payment.list(**params)], asyncio.run(listed())]))
"""


async def check_callers(cluster, client, command, status, ids):
    """The protocol, the command line and both Python clients go on past an empty page."""
    for size in (2, 1000):
        found = await pages(client, "payment.list", status=status, limit=size)
        assert ids_of(found) == ids, size
        assert not found[0]["payments"], "the hidden legs did not end the first page"
    key = {"PAYLEDGER_KEY": key_of("reader")}
    for options, wanted in (((), ids), (("--limit", "3"), ids[:3]), (("--json",), ids)):
        shown = pay_tool(cluster, command, *options, env=key).stdout
        assert re.findall(r"[0-9a-f]{8}-[0-9a-f-]{27}", shown) == wanted, (options, shown)
    done = subprocess.run(
        [sys.executable, "-B", "-c", LIBRARY_LIST, *addresses(cluster),
         json.dumps({"status": status})], env={**key, "PYTHONPATH": f"{TREE}/sdk/python"},
        stdout=subprocess.PIPE, timeout=patient(30), check=True)
    assert json.loads(done.stdout) == [ids, ids]


@case(60)
async def holds_are_listed_past_hidden_ones(run):
    cluster, client = await reading(run)
    ids = scatter(cluster, lambda number: wide(hold_seconds=3600 + number),
                  lambda number: payment("reader:1", "shop", 1, hold_seconds=3600 + number))
    await check_callers(cluster, client, "holds", "held", ids)


@case(90)
async def pending_payments_are_listed_and_checked_past_hidden_ones(run):
    cluster, client = await reading(run)
    for debit, approver in (("careless:*", "owner"), ("reader:*", "reader")):
        costly.call(cluster, "rule.create", id=approver, debit=debit, currency="EUR", max="0",
                    approvers=[approver])
    ids = scatter(cluster, lambda _: wide(), lambda _: payment("reader:1", "shop", 1))
    await check_callers(cluster, client, "waiting", "pending", ids)

    blocked = pathlib.Path(cluster.dir, "blocked.txt")
    blocked.write_text("mule:*\n")
    check = await asyncio.create_subprocess_exec(
        *example("fraud_check.py", str(blocked), *addresses(cluster)), stdout=subprocess.PIPE,
        env={"PAYLEDGER_KEY": key_of("reader"), "PYTHONDONTWRITEBYTECODE": "1"})
    try:
        for one in ids:
            assert (await check.stdout.readline()).decode() == f"{one} posted\n"
    finally:
        if check.returncode is None:
            check.kill()
        await check.wait()
    assert not rows(await pages(client, "payment.list", status="pending"))


@case(90)
async def no_cursor_of_a_prefix_search_names_a_hidden_payment(run):
    cluster, client = await reading(run)

    def named(number):
        return {"id": f"abcdef00-0000-4000-8000-{number:012}", "reference": f"order {number:05}"}
    ids = scatter(cluster, lambda number: wide(**named(number)),
                  lambda number: payment("reader:1", "shop", 1, **named(number)))
    for search in ({"prefix": "abcdef"}, {"reference_prefix": "order"}):
        for size in (1, 2, 1000):
            found = await pages(client, "payment.list", limit=size, **search)
            assert ids_of(found) == ids, (search, size)
            for page in found[:-1]:
                assert page["payments"] and page["cursor"] == str(page["payments"][-1]["seq"]), page


@case(90)
async def events_of_64_accounts_with_wide_payments_are_listed_once(run):
    cluster, _ = await reading(run)
    items = []
    for number in range(run.rounds(200, 3000)):
        items += [wide(hold_seconds=3600) if number % 97 == 70 else wide(),
                  payment("bank", "shop", 1, hold_seconds=3600)]
    items.append(payment(WIDE_ACCOUNTS[-1], "shop", 1, hold_seconds=3600))
    costly.post_all(cluster, items, 256)
    own = [one for one in items if one.get("debit") != "bank"]
    for client in (await logged_in(run, cluster, "owner"), await run.client(cluster)):
        for order, step in (("oldest", 1), ("newest", -1)):
            for kind, is_hold in (("payment.held", True), ("payment.posted", False)):
                found = await pages(client, "event.list", accounts=WIDE_ACCOUNTS, types=[kind],
                                    order=order, limit=1000)
                assert ids_of(found, "events") == \
                    [one["id"] for one in own if ("hold_seconds" in one) == is_hold][::step]
                assert len(found) > 2, (order, kind)


@case(90)
async def a_statement_has_each_line_once_among_wide_holds(run):
    cluster, _ = await reading(run)
    client = await logged_in(run, cluster, "owner")
    ids = scatter(cluster, lambda _: wide(hold_seconds=3600),
                  lambda _: payment("careless:a", "careless:b", 1), gaps=(500, 0, 1, 300))
    for span in ({}, {"effective_before": "2200-01-01T00:00:00Z"}):
        for order, step in (("oldest", 1), ("newest", -1)):
            found = await pages(client, "account.statement", id="careless:b", order=order,
                                limit=1000, **span)
            assert [(line["payment"], int(line["posted"])) for line in rows(found, "lines")] == \
                list(zip(ids, itertools.count(1)))[::step], (span, order)
            assert len(found) > 1, f"the legs of the holds ended no page: {span} {order}"
            assert {(page["opening"], page["closing"]) for page in found} == {("0", str(len(ids)))}
    shown = pay_tool(cluster, "statement", "careless:b", "--json",
                     env={"PAYLEDGER_KEY": key_of("owner")}).stdout
    assert re.findall(r"[0-9a-f]{8}-[0-9a-f-]{27}", shown) == ids, shown
