"""may, tiers, restores, exempt_forced and all_captures, on the real programs."""
from backups import prepared
from book import Book, fresh, posted
from client import leg, legs_payment, new_id, payment
from command_line import Cli
from exit_statuses import REFUSED, USAGE
from harness import case
from import_files import imported, line, pay, restored
from restricted_users import logged_in, town, uid, user_params

CREATE = "payment.create"


def follow(kind, original, amount=None, **more):
    given = {} if amount is None else {"amount": str(amount)}
    return {"id": new_id(), kind: original["id"], **given, **more}


def refund_all(hold, amount=None, **more):
    return follow("refund", hold, amount, all_captures=True, **more)


def amounts(result, name="amount"):
    return [int(one.get(name, 0)) for one in result["legs"]]


async def available(client, account):
    rules = (await client.call("rule.list", {"account": account}))["rules"]
    return {one["id"]: int(one["available"]) for one in rules}


@case()
async def one_refund_covers_all_captures_once(run):
    cluster = await run.common()
    client = await run.client(cluster, 2)
    book = await Book.make(client)
    carol, shop, fees = [await book.customer(client, one) for one in (20000, 0, 0)]
    hold = legs_payment(leg(carol, shop, 10800), leg(carol, fees, 1200), hold_seconds=600)
    await client.call(CREATE, hold)
    await client.refused(CREATE, refund_all(hold), "exceeds_original")
    first, second = (follow("capture", hold, one, keep=True) for one in (7000, 3000))
    await client.call("payment.batch", {"mode": "atomic", "items": [first, second]})
    error = await client.refused(CREATE, follow("refund", hold, 3000), "original_differs")
    assert "all_captures" in str(error), error
    await client.refused(CREATE, refund_all(first), "original_differs", param="all_captures")
    await client.refused(CREATE, follow("capture", hold, all_captures=True), "fields_exclusive")
    refund = refund_all(hold, 4000)
    done = await client.call(CREATE, refund)
    assert (done["all_captures"], done["original"]) == (True, hold["id"]), done
    assert amounts(done) == [3600, 400]
    assert (await client.call(CREATE, refund))["replayed"]
    await client.refused(CREATE, {**refund, "all_captures": False}, "idempotency_mismatch")
    error = await client.refused(CREATE, follow("refund", first, 7000), "exceeds_original")
    assert error.data["available"] == "6000", error
    await client.call(CREATE, follow("refund", second))
    await client.call(CREATE, follow("release", hold))
    assert amounts(await client.call(CREATE, refund_all(hold))) == [2700, 300]
    await client.refused(CREATE, follow("refund", first), "exceeds_original")
    got = await client.call("payment.get", {"id": hold["id"]})
    assert amounts(got, "refunded") == amounts(got, "captured") == [9000, 1000], got
    listed = (await client.call("payment.list", {"original": hold["id"]}))["payments"]
    assert [one["kind"] for one in listed] == ["refund", "release", "refund", "capture", "capture"]
    assert await posted(client, carol) == 20000


@case()
async def a_back_end_runs_a_wallet_with_a_pay_key(run):
    cluster, ann, carol = await town(run)
    await ann.call("user.create", user_params("app", accounts=["w:*"], may=["tier", "force"]))
    app = await logged_in(run, cluster, "app")
    users = (await ann.call("user.list"))["users"]
    assert [one.get("may") for one in users] == [None, None, ["force", "tier"]], users
    await ann.refused("user.update", {"id": "app", "may": ["pay"]}, "field_invalid", param="may")
    await carol.refused("account.open", {"id": "carol:1", "currency": "EUR", "tier": "gold"},
                        "not_allowed")
    await app.call("account.open", {"id": "w:1", "currency": "EUR"})
    rule = {"debit": "w:*", "currency": "EUR", "per": "total", "restores": True,
            "exempt_forced": True}
    await ann.call("rule.create", {**rule, "id": "basic", "max": "150", "tier": ""})
    await ann.call("rule.create", {**rule, "id": "gold", "max": "900", "tier": "gold"})
    top_up, hold = payment("bank", "w:1", 1000), payment("w:1", "shop", 100, hold_seconds=600)
    await ann.call(CREATE, top_up)
    await app.call(CREATE, hold)
    assert await available(app, "w:1") == {"basic": 50}
    await ann.call(CREATE, follow("release", hold))
    await app.call(CREATE, payment("w:1", "shop", 100))
    for tier in ("a b", "x" * 33, 7):
        await app.refused("account.update", {"id": "w:1", "tier": tier}, "field_invalid")
    await app.refused("account.update", {"id": "carol", "tier": "gold"}, "not_allowed")
    gold = await app.call("account.update", {"id": "w:1", "tier": "gold"})
    assert (gold["tier"], gold["changed_seq"]) == ("gold", gold["seq"]), gold
    await app.call(CREATE, payment("w:1", "shop", 500))
    assert await available(app, "w:1") == {"gold": 400}
    assert "tier" not in await app.call("account.update", {"id": "w:1", "tier": ""})
    await app.refused(CREATE, payment("w:1", "shop", 51), "limit_exceeded")
    await app.call(CREATE, follow("refund", top_up, force=True))
    assert (await posted(app, "w:1"), await available(app, "w:1")) == (-600, {"basic": 50})
    await ann.call("mandate.create", {"id": "m", "holder": "carol", "debit": "w:*"})
    rules = (await carol.call("rule.list"))["rules"]
    assert [(one["tier"], "available" in one) for one in rules] == [("", False), ("gold", False)]
    await carol.refused("rule.list", {"account": "w:1"}, "not_found", param="account")
    events = (await app.call("event.list", {"types": ["account.updated"]}))["events"]
    assert [one["tier"] for one in events] == ["gold", ""], events


@case()
async def the_command_line_has_all_options(run):
    cli = Cli(await run.common()).setup()
    alice, rule, user = cli.alice, fresh("rule"), fresh("app")

    def money(amount):
        return f"{amount} {cli.currency}"
    assert cli.json("user", "create", user, "--role", "pay", "--may",
                    "freeze,close")["may"] == ["close", "freeze"]
    assert "pay+tier" in cli.run("user", "update", user, "--may", "tier").stdout
    assert "may" not in cli.json("user", "update", user, "--may", "")
    cli.run("user", "update", user, "--may", "all", status=USAGE)
    assert cli.json("mandate", "create", user, "--debit", alice, "--max", money(9), "--per", "day",
                    "--restores")["restores"]
    assert "tier gold" in cli.run("account", "update", alice, "--tier", "gold").stdout
    made = cli.run("rule", "create", rule, "--debit", alice, "--max", money(150), "--per", "total",
                   "--tier", "gold", "--restores", "--exempt-forced").stdout
    assert "tier gold, restores, exempts forced refunds" in made, made
    assert 'or use "gold"' in \
        cli.run("account", "update", alice, "--tier", "Gold", status=REFUSED).stderr
    assert cli.run("account", "update", alice, "--tier", "gold").stderr == ""
    late = cli.json("pay", cli.bank, alice, money(200), "--effective-at", "2025-12-31")["id"]
    assert "effective at: 2025-12-31T00:00:00 UTC" in cli.run("payment", "get", late).stdout
    hold = cli.json("reserve", alice, cli.bank, money(120))["id"]
    for words in (("refund-all", hold), ("refund-all", hold, "--all-captures"),
                  ("refund-amount", hold, money(5), "--all-captures")):
        assert "has not been captured" in cli.run(*words, status=REFUSED).stderr
    cli.run("capture-amount", hold, money(70), "--keep")
    cli.run("capture-amount", hold, money(30))
    assert " 50.00 " in cli.run("rule", "list", "--account", alice).stdout
    cli.run("rule", "list", "--account", fresh("nobody"), status=REFUSED)
    assert "--all-captures" in cli.run("refund-amount", hold, money(80), status=USAGE).stderr
    cli.run("refund-amount", hold, money(80), "--all-captures")
    assert cli.posted(alice) == 18000
    cli.run("account", "update", alice, "--tier", "")
    assert rule not in cli.run("rule", "list", "--account", alice).stdout
    cli.run("rule", "end", rule)


@case(60)
async def tiers_and_refunds_of_holds_survive_import_and_restore(run):
    cluster = prepared(run, nodes=1)
    hold = {"id": uid(1)}
    imported(cluster, [
        line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
        line("2024-01-01", "account.open", {"id": "ann", "currency": "EUR", "overdraft": "100"}),
        line("2024-01-01", "account.open", {"id": "shop", "currency": "EUR", "tier": "new"}),
        line("2024-01-02", "account.update", {"id": "ann", "tier": "gold"}),
        pay("2024-01-03", 1, "ann", "shop", 100, hold_seconds=600),
        line("2024-01-03", CREATE, follow("capture", hold, 70, keep=True)),
        line("2024-01-04", CREATE, refund_all(hold, 30))], check=True)
    client = await restored(run, cluster)
    rows = (await client.call("account.list"))["accounts"]
    assert [one["tier"] for one in rows] == ["gold", "new"], rows
    assert amounts(await client.call(CREATE, refund_all(hold))) == [40]
