"""Partial captures, raises, up_to amounts, divided totals and conditions, on the real programs."""
import json
import os

from book import Book, fresh
from client import balances, leg, legs_payment, new_id, payment
from cluster import wait_until
from command_line import Cli
from exit_statuses import REFUSED, USAGE
from harness import case
from missing_tool import missing, send
from restricted_users import logged_in, town, user_params
from rollback import copied, put_all_back

CREATE = "payment.create"


def follow(kind, original, amount=None, **more):
    given = {} if amount is None else {"amount": str(amount)}
    return {"id": new_id(), kind: original["id"], **given, **more}


def amounts(result):
    return [int(one["amount"]) for one in result["legs"]]


async def funds(client, account):
    row = await client.call("account.get", {"id": account})
    return int(row["posted"]), int(row["held"])


async def accounts(run, *starts, node=2):
    """A client of a cluster, and an account for each starting balance."""
    cluster = await run.common()
    client = await run.client(cluster, node)
    book = await Book.make(client)
    return cluster, client, book, *[await book.customer(client, one) for one in starts]


@case()
async def an_order_ships_in_parts_under_a_daily_limit(run):
    _, client, book, carol, shop = await accounts(run, 20000, 0)
    rule = {"id": fresh("daily"), "debit": carol, "currency": book.currency, "max": "15000",
            "per": "day"}
    await client.call("rule.create", rule)
    hold = payment(carol, shop, 10000, hold_seconds=600, reference=fresh("order"))
    held = await client.call(CREATE, hold)
    first = await client.call(CREATE, follow("capture", hold, 3000, keep=True))
    assert first["keep"] and await funds(client, carol) == (17000, 7000), first
    more = follow("raise", hold, 1500, hold_seconds=86400)
    raised = await client.call(CREATE, more)
    assert (raised["kind"], raised["status"], amounts(raised)) == ("raise", "raised", [1500])
    assert raised["ends_at"] > held["ends_at"], raised
    shorter = await client.call(CREATE, follow("raise", hold, hold_seconds=1))
    assert (shorter["ends_at"], amounts(shorter)) == (raised["ends_at"], [0]), shorter
    assert (await client.call(CREATE, more))["replayed"]
    await client.refused(CREATE, {**more, "hold_seconds": 5}, "idempotency_mismatch",
                         param="hold_seconds")
    await client.refused(CREATE, follow("raise", hold, 3501), "limit_exceeded", param="raise")
    await client.refused(CREATE, follow("refund", more), "original_differs")
    got = await client.call("payment.get", {"id": hold["id"]})
    assert (got["status"], got["ends_at"]) == ("held", raised["ends_at"]), got
    assert (got["legs"][0]["raised"], got["legs"][0]["captured"]) == ("1500", "3000"), got
    event, _ = (await client.call("event.list", {
        "from": held["seq"], "accounts": [carol], "types": ["payment.raised"]}))["events"]
    assert (event["ends_at"], event["legs"][0]["debit_held"]) == (raised["ends_at"], "8500")
    assert amounts(await client.call(CREATE, follow("release", hold))) == [8500]
    assert await funds(client, carol) == (17000, 0)
    error = await client.refused(CREATE, follow("raise", hold, 1), "hold_ended")
    assert (error.data["status"], error.data["payment"]) == ("captured", first["id"]), error
    await client.refused(CREATE, payment(carol, shop, 1, reference=hold["reference"]),
                         "reference_conflict")
    await client.call("rule.end", {"id": rule["id"]})


@case()
async def a_hold_ends_at_most_400_days_after_it_was_made(run):
    _, client, _, carol, shop = await accounts(run, 100, 0)
    hold = payment(carol, shop, 10, hold_seconds=34560000)
    held = await client.call(CREATE, hold)
    raised = await client.call(CREATE, follow("raise", hold, hold_seconds=34560000))
    assert raised["ends_at"] == held["ends_at"], (held, raised)
    await client.call(CREATE, follow("release", hold))


@case()
async def an_extension_between_pages_hides_no_hold(run):
    _, client, _, carol, shop = await accounts(run, 100, 0)
    holds = [payment(carol, shop, 1, hold_seconds=seconds) for seconds in (500, 700, 800)]
    for hold in holds:
        await client.call(CREATE, hold)
    await client.call(CREATE, follow("raise", holds[0], hold_seconds=600))
    query = {"status": "held", "party": carol}
    page = await client.call("payment.list", {**query, "limit": 1})
    await client.call(CREATE, follow("raise", holds[0], hold_seconds=900))
    rest = await client.call("payment.list", {**query, "cursor": page["cursor"]})
    assert [one["id"] for one in page["payments"] + rest["payments"]] == \
        [holds[index]["id"] for index in (0, 1, 2, 0)]


@case()
async def refunds_by_total_return_every_leg_exactly(run):
    _, client, book, carol, seller, fees, vat = await accounts(run, 9000, 0, 0, 0)
    sale = legs_payment(leg(carol, seller, 8000), leg(carol, fees, 840), leg(carol, vat, 160))
    await client.call(CREATE, sale)
    first = follow("refund", sale, 3333)
    assert amounts(await client.call(CREATE, first)) == [2963, 311, 59]
    await client.call(CREATE, follow("refund", sale, 3333))
    error = await client.refused(CREATE, follow("refund", sale, 2335), "exceeds_original",
                                 param="amount")
    assert (error.data["available"], error.data["needed"]) == ("2334", "2335"), error
    last = await client.call(CREATE, follow("refund", sale, 2334))
    assert balances(last) == {carol: 9000, seller: 0, fees: 0, vat: 0}, last
    assert amounts(await client.call(CREATE, first)) == [2963, 311, 59]
    await client.refused(CREATE, {**first, "amount": "1"}, "idempotency_mismatch", param="amount")
    mixed = legs_payment(leg(carol, seller, 5), leg(book.bank, fees, 5))
    await client.call(CREATE, mixed)
    await client.refused(CREATE, follow("refund", mixed, 4), "original_differs")


@case()
async def sweeps_take_what_is_there(run):
    cluster, client, book, bonus, carol, shop = await accounts(run, 700, 5000, 0)
    await client.call("account.update", {"id": bonus, "overdraft": "9999"})
    order = legs_payment(leg(bonus, shop, 1000, up_to=True), leg(carol, shop, 3000, up_to=True),
                         total="3000")
    paid = await client.call(CREATE, order)
    assert [(one["amount"], one["asked"]) for one in paid["legs"]] == \
        [("700", "1000"), ("2300", "3000")], paid
    assert amounts(await client.call(CREATE, order)) == [700, 2300]
    short = {**order, "id": new_id()}
    error = await client.refused(CREATE, short, "insufficient_funds", param="legs[1].debit")
    assert [error.data[name] for name in ("account", "available", "needed")] == \
        [carol, "2700", "3000"], error
    assert amounts(await client.call("payment.get", {"id": short["id"]})) == [1000, 3000]
    await client.refused(CREATE, legs_payment(leg(bonus, shop, 9, up_to=True), leg(carol, shop, 1)),
                         "insufficient_funds")
    hold = payment(shop, bonus, 99999, up_to=True, hold_seconds=60)
    batch = await client.call("payment.batch", {"mode": "atomic", "items": [
        payment(carol, shop, 1), hold, follow("capture", hold)]})
    assert amounts(batch["results"][2]["result"]) == [3001], batch
    reply = cluster.post(1, CREATE, payment(carol, book.bank, 99999, up_to=True))
    assert amounts(reply["result"]) == [2699], reply


@case()
async def an_empty_leg_of_a_hold_does_not_keep_an_account_open(run):
    _, client, _, bonus, carol, shop, fees = await accounts(run, 0, 1000, 0, 0)

    async def state(account, name):
        return await client.reply("account.update", {"id": account, "state": name})
    holds = [{**legs_payment(leg(bonus, fees, 50, up_to=True), leg(carol, shop, 100, up_to=True)),
              "hold_seconds": seconds} for seconds in (600, 600, 1)]
    for hold in holds:
        assert amounts(await client.call(CREATE, hold)) == [0, 100]
    for account in (bonus, fees):
        assert (await state(account, "closed"))["result"]["state"] == "closed"
    assert (await state(shop, "closed"))["error"]["data"]["code"] == "account_not_empty"
    hold = holds[0]
    await client.refused(CREATE, follow("raise", hold, amounts=["1", "0"]), "account_closed")
    await client.refused(CREATE, follow("capture", hold, amounts=["1", "0"]), "exceeds_original")
    error = await client.refused(CREATE, follow("raise", hold, amounts=["0", str(2 ** 112 - 1)]),
                                 "overflow")
    assert "2^112" in error.text, error
    await client.call(CREATE, follow("raise", hold, amounts=["0", "5"], hold_seconds=900))
    await client.call(CREATE, follow("capture", hold, amounts=["0", "30"], keep=True))
    rest = await client.call(CREATE, follow("capture", hold))
    assert amounts(rest) == amounts(await client.call(CREATE, follow("refund", rest))) == [0, 75]
    error = await client.refused(CREATE, follow("refund", rest), "exceeds_original")
    assert error.text == "nothing is left of the payment", error
    await client.call(CREATE, follow("release", holds[1]))

    async def expired():
        return await funds(client, carol) == (970, 0)
    await wait_until("the last hold to expire", 20, expired)
    assert [await funds(client, one) for one in (bonus, fees, shop)] == [(0, 0), (0, 0), (30, 0)]


@case()
async def conditions_guard_a_payment(run):
    _, client, _, carol, shop = await accounts(run, 1000, 0)
    await client.call(CREATE, payment(carol, shop, 100, hold_seconds=600))
    for amount, tests, param in (
            (401, [{"account": carol, "min": "500"}], "conditions[0].min"),
            (1, [{"account": carol, "min": "-5"}, {"account": shop, "max": "100"}],
             "conditions[1].max"),
            (1, [{"account": carol, "entries": 1}], "conditions[0].entries")):
        params = payment(carol, shop, amount, conditions=tests)
        error = await client.refused(CREATE, params, "condition_failed", param=param, recorded=True)
        assert error.data["account"] == tests[-1]["account"], error
        got = await client.call("payment.get", {"id": params["id"]})
        assert got["conditions"] == tests, got
    good = payment(carol, shop, 400, conditions=[{"account": carol, "min": "500", "entries": 2},
                                                 {"account": shop, "max": "500"}])
    await client.call(CREATE, good)
    assert (await client.call(CREATE, good))["replayed"]
    del good["conditions"]
    await client.refused(CREATE, good, "idempotency_mismatch", param="conditions")


@case()
async def malformed_requests_name_the_field(run):
    _, client, _, a, b = await accounts(run, 0, 0)
    other = {"id": new_id()}
    legs = [leg(a, b, 5), leg(a, b, 5, up_to=True)]
    for params, code, param in (
            (follow("refund", other, up_to=True), "fields_exclusive", "up_to"),
            (follow("capture", other, conditions=[]), "fields_exclusive", "conditions"),
            (follow("refund", other, 1, keep=True), "fields_exclusive", "keep"),
            (follow("capture", other, keep=True), "missing_field", "amount"),
            (follow("raise", other), "missing_field", "amount"),
            (follow("raise", other, amounts=["0"]), "amount_zero", "amounts"),
            (follow("raise", other, 1, capture=other["id"]), "fields_exclusive", "raise"),
            (legs_payment(*legs, up_to=True), "fields_exclusive", "up_to"),
            (legs_payment(*legs, total="5"), "field_invalid", "total"),
            (legs_payment(*legs, total="11"), "field_invalid", "total"),
            (payment(a, b, 5, total="5"), "field_invalid", "total"),
            (payment(a, b, 5, conditions=[]), "field_invalid", "conditions"),
            (payment(a, b, 5, conditions=[{"account": a}]), "field_invalid", "conditions[0].min"),
            (payment(a, b, 5, conditions=[{"account": "x", "min": "0"}]), "field_invalid",
             "conditions[0].account"),
            (payment(a, b, 5, conditions=2 * [{"account": a, "min": "0"}]), "field_invalid",
             "conditions[1].account"),
            (payment(a, b, 5, conditions=[{"account": a, "max": 1}]), "amount_not_string",
             "conditions[0].max"),
            (payment(a, b, 5, conditions=[{"account": a, "max": "1.5"}]), "amount_invalid",
             "conditions[0].max")):
        await client.refused(CREATE, params, code, param=param, recorded=False)


@case()
async def users_keep_to_their_rights_and_their_sight(run):
    cluster, ann, carol = await town(run)
    await ann.call("user.create", user_params("shop"))
    shop = await logged_in(run, cluster, "shop")
    hold = payment("carol", "shop", 100, hold_seconds=600)
    await carol.call(CREATE, hold)
    await carol.refused(CREATE, follow("capture", hold, 1, keep=True), "not_allowed")
    await shop.refused(CREATE, follow("raise", hold, 1), "not_allowed")
    await shop.refused(CREATE, follow("raise", hold, hold_seconds=9999), "not_allowed")
    await shop.call(CREATE, follow("capture", hold, 40, keep=True))
    await carol.call(CREATE, follow("capture", hold, 60, keep=True))
    await carol.refused(CREATE, payment("carol", "shop", 1, conditions=[
        {"account": "shop", "min": "0"}]), "not_allowed", param="conditions[0].account")
    guarded = payment("carol", "shop", 1, conditions=[{"account": "carol", "min": "7777"}])
    sweep = payment("carol", "shop", 5000, up_to=True, total="5000")
    await carol.refused(CREATE, guarded, "condition_failed")
    assert (await carol.refused(CREATE, sweep)).data["available"] == "900"
    told = [await shop.call("payment.get", {"id": one["id"]}) for one in (guarded, sweep)]
    told += (await shop.call("event.list", {"types": ["payment.refused"]}))["events"]
    for one in told:
        assert not {"account", "available", "needed"} & set(one["error"]["data"]), one
        assert "conditions" not in one and amounts(one) in ([1], [5000]), one
    assert len(told) == 4 and "param" not in told[0]["error"]["data"], told
    probe = follow("refund", sweep)
    await shop.refused(CREATE, probe, "original_differs")
    assert amounts(await shop.call("payment.get", {"id": probe["id"]})) == [5000]
    await ann.call("rule.create", {"id": "ask", "debit": "carol", "currency": "EUR", "max": "10",
                                   "per": "payment",
                                   "approvers": ["ann"]})
    waiting = payment("carol", "shop", 5000, up_to=True,
                      conditions=[{"account": "carol", "max": "0"}])
    assert (await carol.call(CREATE, waiting))["status"] == "pending"
    await ann.call(CREATE, payment("bank", "carol", 50))
    await ann.call("payment.approve", {"id": waiting["id"]})
    assert await funds(ann, "carol") == (50, 0)


@case()
async def a_retry_does_not_confirm_a_hidden_condition(run):
    cluster, ann, carol = await town(run)
    await ann.call("user.create", user_params("shop"))
    shop = await logged_in(run, cluster, "shop")
    posted, refused = [payment("carol", "shop", 1, conditions=[{"account": "carol", "min": least}])
                       for least in ("500", "7777")]
    await carol.call(CREATE, posted)
    await carol.refused(CREATE, refused, "condition_failed")
    for right in (posted, refused):
        wrong = {**right, "conditions": [{"account": "carol", "min": "501"}]}
        for method, wrap in ((CREATE, dict),
                             ("payment.batch", lambda one: {"mode": "atomic", "items": [one]}),
                             ("payment.simulate", lambda one: {"mode": "atomic", "items": [one]})):
            told = [await shop.reply(method, wrap(one)) for one in (right, wrong)]
            for reply in told:
                item = reply.get("result", {}).get("results", [reply])[0]
                assert "error" in item, reply
                data = item["error"]["data"]
                assert data["code"] == "idempotency_mismatch", reply
                assert data["param"].endswith("conditions"), reply
    assert (await ann.call(CREATE, posted))["replayed"]
    await ann.call("user.update", {"id": "carol", "accounts": ["other"]})
    assert (await carol.call(CREATE, posted))["replayed"]


@case()
async def the_command_line_has_all_of_it(run):
    cli = Cli(await run.common()).setup()
    alice, shop, fees = cli.alice, fresh("shop"), fresh("fees")

    def money(amount):
        return f"{amount} {cli.currency}"
    for name in (shop, fees):
        cli.run("account", "open", name, cli.currency)
    cli.run("pay", cli.bank, alice, money(200), "--leg", f"{cli.bank},{fees},{money(1)}")
    sale = cli.json("pay", alice, shop, money("90.01"), "--split", f"{fees}=9.5%",
                    "--split", f"{cli.bank}=1.60", "--split", f"{fees}=0.0001%")
    assert amounts(cli.json("payment", "get", sale["id"])) == [7986, 855, 160]
    assert amounts(cli.json("refund-amount", sale["id"], money(45))) == [3993, 427, 80]
    hold = cli.json("reserve", alice, shop, money(100))["id"]
    cli.run("capture-amount", hold, money(30), "--keep")
    assert "expires at" in cli.run("reserve-more", hold, money(5), "--for", "9d").stdout
    extended = cli.run("reserve-more", hold, "--for", "10d").stdout
    assert "extended" in extended and "0.00" not in extended.split("UTC")[1], extended
    assert "extended" in cli.run("history", alice, "--limit", "1").stdout
    assert "use a new id" in cli.run("reserve-more", hold, money(9999), status=REFUSED).stderr
    assert " 75.00 " in cli.run("holds", "--account", alice).stdout
    cli.run("refund-amount", hold, money(1))
    cli.run("capture-all", hold)
    assert "in parts" in cli.run("refund-all", hold, status=USAGE).stderr
    cli.run("pay", alice, shop, money(1), "--if-min", f"{alice}=50.00", status=REFUSED)
    swept = cli.run("pay", alice, shop, money(999), "--up-to", "--if-min", f"{alice}=-1",
                    "--if-max", f"{alice}=0")
    assert money("50.99") in swept.stdout, swept.stdout
    both = cli.run("pay", alice, shop, money(9), "--leg", f"{fees},{shop},{money(9)}",
                   "--total", money("1.25")).stdout
    assert money("0.00") in both and money("1.25") in both, both
    for options in (["--split", f"{fees}=100%"], ["--split", f"{fees}=1%", "--up-to"],
                    ["--split", fees], ["--leg", "a,b"], ["--if-entries", f"{fees}=1"],
                    ["--total", "2"], ["--total", "0.50 JPY"]):
        cli.run("pay", alice, shop, money(1), *options, status=USAGE)
    path = os.path.join(cli.cluster.dir, fresh("sweep"))
    line = {"legs": [leg(shop, alice, 5, currency=cli.currency, up_to=True)]}
    for more, options, status in (({}, ["--name", "x"], USAGE), ({"id": new_id()}, [], 0)):
        with open(path, "w", encoding="utf-8") as file:
            print(json.dumps({**line, **more}), file=file)
        cli.run("batch", path, *options, status=status)
    assert cli.posted(alice) == 5


@case(120)
async def missing_resends_what_was_decided(run):
    cluster = await run.started(nodes=3)
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    names = empty, carol, shop = [await book.customer(client, one) for one in (0, 9000, 0)]
    kept_hold = payment(carol, shop, 100, hold_seconds=600)
    await client.call(CREATE, kept_hold)
    client, then = await copied(run, cluster)
    sweep = legs_payment(leg(empty, shop, 50, up_to=True), leg(carol, shop, 5000, up_to=True),
                         total="700", conditions=[{"account": carol, "entries": 2}])
    sale = legs_payment(leg(carol, shop, 300), leg(carol, empty, 100))
    lasting = payment(carol, shop, 200, hold_seconds=600)
    for params in (sweep, follow("refund", sweep, amounts=["0", "70"]), sale,
                   follow("refund", sale, 40), follow("capture", kept_hold, 10, keep=True),
                   lasting, follow("raise", lasting, 50, hold_seconds=900),
                   follow("capture", lasting, 220, keep=True)):
        await client.call(CREATE, params)
    expiring = payment(carol, shop, 80, hold_seconds=1)
    await client.call("payment.batch", {"mode": "atomic", "items": [
        expiring, follow("capture", expiring, 30, keep=True)]})

    async def has_expired():
        return (await client.call("payment.get", {"id": expiring["id"]}))["status"] == "captured"
    await wait_until("the hold expires", 20, has_expired)
    before = [await funds(client, name) for name in names]
    await cluster.wait_equal()
    kept = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    await client.call(CREATE, payment(book.bank, empty, 1000))
    found = missing(cluster, kept, 2, check=True)
    for _ in range(2):
        assert send(cluster, found.stdout) == (10, 0), found.stdout
        assert [await funds(client, name) for name in names] == \
            [(before[0][0] + 1000, 0), *before[1:]]
