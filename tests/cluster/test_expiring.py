"""Credit in expiring accounts is spent first, and the cluster expires what is left."""
from backups import prepared
from cards import (FEBRUARY, JANUARY, START, amounts, credit_params, grant, hold, left, opened,
                   programme, rule, state, user)
from client import payment
from dev_node import CREATE, follow
from harness import case
from import_files import imported, line, pay, restored


def spend(amount, payee="shop", **more):
    return payment("ann", payee, amount, use_expiring=True, **more)


def sources(result):
    return [(one["debit"], int(one["amount"])) for one in result["legs"]]


async def expiries(client, account="ann"):
    """A read of the ledger's time waits for the expiries that are due."""
    await client.call("currency.list")
    events = (await client.call("event.list", {"accounts": [account]}))["events"]
    return [one for one in events if one.get("kind") == "expiry"]


@case()
async def the_earliest_credit_that_may_pay_the_payee_goes_first(run):
    async with programme(run) as node:
        await grant(node, "late", 50, FEBRUARY)
        await grant(node, "early", 20)
        await grant(node, "second", 5)
        await grant(node, "other", 7, pays="fees")
        await grant(node, "cold", 9)
        await node.call("account.update", {"id": "cold", "state": "frozen"})
        ann = await user(node, "ann", ["ann"])
        first = spend(30)
        done = await ann.call(CREATE, first)
        assert sources(done) == [("early", 20), ("second", 5), ("late", 5), ("ann", 0)], done
        assert (done["use_expiring"], done["expiring"]) == (True, "61"), done
        again = await ann.call(CREATE, first)
        assert again["replayed"] and sources(again) == sources(done)
        await ann.refused(CREATE, {**first, "use_expiring": False}, "idempotency_mismatch")
        too_much = spend(1046)
        error = await ann.refused(CREATE, too_much, "insufficient_funds")
        assert (error.data["account"], error.data["available"]) == ("ann", "1045"), error.data
        assert sources(await node.get(too_much)) == [("ann", 1046)]
        main = await ann.call("account.get", {"id": "ann"})
        assert (main["expiring"], main["next_expiry"][:10]) == ("61", JANUARY[:10]), main
        page = await ann.call("account.list", {"main": "ann", "limit": 3})
        rest = await ann.call("account.list", {"main": "ann", "cursor": page["cursor"]})
        assert [one["id"] for one in page["accounts"] + rest["accounts"]] == \
            ["late", "early", "second", "other", "cold"]
        assert (await ann.call("account.get", {"id": "other"}))["pays"] == "fees"
        shop = await user(node, "shop", ["shop"])
        refund = await shop.call(CREATE, follow("refund", first, amount="7"))
        assert amounts(refund) == [0, 2, 5, 0] and "expiring" not in refund, refund
        assert "expiring" not in await shop.call("payment.get", {"id": first["id"]})
        await shop.refused("account.get", {"id": "other"}, "not_found")
        await shop.refused("account.list", {"main": "ann"}, "not_found", param="main")


@case()
async def what_is_left_expires_once_and_so_does_what_returns(run):
    async with programme(run) as node:
        await grant(node, "plan", 100)
        sale, reserved = spend(10), hold(30, days=60, use_expiring=True)
        await node.pay(sale, reserved)
        await node.call("account.update", {"id": "plan", "state": "frozen"})
        await node.call("rule.create", {"id": "none", "debit": "plan", "currency": "EUR",
                                        "max": "0", "per": "payment"})
        await node.clock(JANUARY)
        assert [sources(one) for one in await expiries(node)] == [[("plan", 60), ("ann", 0)]]
        assert sources(await node.call(CREATE, spend(1))) == [("ann", 1)]
        for one in (payment("plan", "shop", 1), payment("promo", "plan", 1)):
            await node.client.refused(CREATE, one, "account_expired")
        await node.client.refused("account.update", {"id": "plan", "expires_at": FEBRUARY},
                                  "field_invalid", param="expires_at")
        done = await node.pay(follow("raise", reserved, amount="4"),
                              follow("capture", reserved, amount="25"), follow("refund", sale))
        assert [amounts(one) for one in done] == [[0, 4], [25, 0], [10, 0]], done
        events = await expiries(node)
        assert sum(amounts(one)[0] for one in events) == 75
        assert await state(node, "plan", "promo", "ann") == [(0, 0), (-25, 0), (999, 0)]
        await node.client.refused(CREATE, follow("refund", events[0]), "original_differs")
        lines = (await node.call("account.statement", {"id": "plan"}))["lines"]
        assert lines[-1]["kind"] == "expiry", lines


@case()
async def a_hold_grows_into_credit_and_then_into_cash(run):
    async with programme(run) as node:
        await grant(node, "plan", 50)
        await grant(node, "pack", 20, FEBRUARY)
        await rule(node, "month", 2000, restores=True)
        reserved = hold(30, use_expiring=True)
        done = await node.pay(reserved, follow("raise", reserved, amount="25"),
                              follow("lower", reserved, amount="7"),
                              follow("capture", reserved, amount="1100", force=True))
        assert [amounts(one) for one in done] == [[30, 0, 0], [20, 5, 0], [2, 5, 0], [50, 20, 1030]]
        assert [one["expiring"] for one in done] == ["40", "15", "22", "0"]
        assert await left(node, "month") == 900
        await node.client.refused(
            CREATE, follow("capture", reserved, amounts=["1", "0", "0"], force=True),
            "insufficient_funds")


@case()
async def the_main_account_stands_for_its_credit(run):
    async with programme(run) as node:
        await grant(node, "plan", 500)
        team = await user(node, "team", ["team"])
        await node.call("mandate.create", {"id": "m", "holder": "team", "debit": "ann",
                                           "currency": "EUR", "max": "50", "per": "month"})
        await rule(node, "large", 20, per="payment", approvers=["team"])
        assert "expiring" not in await team.call(CREATE, spend(20))
        await team.refused(CREATE, spend(31), "limit_exceeded")
        waiting, reserved = spend(21), hold(5, use_expiring=True)
        assert [one["status"] for one in await node.pay(waiting, reserved)] == ["pending", "held"]
        await node.call("account.update", {"id": "ann", "state": "frozen"})
        for one in (spend(1), follow("capture", reserved), follow("raise", reserved, amount="1")):
            error = await node.client.refused(CREATE, one, "account_frozen")
            assert error.data["account"] == "ann", error.data
        await team.reply("payment.approve", {"id": waiting["id"]})
        assert (await node.get(waiting))["status"] == "refused"
        assert await state(node, "plan") == (480, 5)


@case()
async def nobody_names_credit_without_expire(run):
    async with programme(run) as node:
        granted = await grant(node, "ann:plan", 100)
        ann = await user(node, "ann", ["ann", "ann:*", "promo"], may=["force", "force_pay"])
        partial = await user(node, "partial", ["ann", "ann:*"], may=["expire"])
        billing = await user(node, "billing", ["ann", "ann:*", "promo"], may=["expire"])
        for client in (ann, partial):
            for one in (payment("ann:plan", "ann", 1), payment("ann", "ann:plan", 1),
                        payment("ann:plan", "ann", 1, up_to=True), follow("refund", granted)):
                error = await client.refused(CREATE, one, "not_allowed")
            assert "expire" in str(error), error
            await client.refused("account.open", credit_params("ann:more"), "not_allowed")
            await client.refused("account.update", {"id": "ann:plan", "expires_at": FEBRUARY},
                                 "not_allowed")
        await billing.call("account.open", credit_params("ann:more"))
        await billing.call(CREATE, follow("refund", granted, amount="10"))
        await billing.call("account.update", {"id": "ann:plan", "expires_at": START})
        assert [amounts(one) for one in await expiries(billing)] == [[90, 0]]


@case()
async def a_refused_expiry_waits_for_an_administrator(run):
    async with programme(run) as node:
        await grant(node, "plan", 100, expires_to="fees")
        await node.call("account.update", {"id": "fees", "state": "closed"})
        await node.clock(JANUARY)
        await node.clock(FEBRUARY)
        assert [one["error"]["data"]["code"] for one in await expiries(node)] == ["account_closed"]
        plan = await node.call("account.get", {"id": "plan"})
        assert (plan["posted"], plan["available"]) == ("100", "0"), plan
        await node.client.refused(CREATE, payment("plan", "promo", 101, force=True),
                                  "insufficient_funds")
        await node.call("account.update", {"id": "fees", "state": "open"})
        await node.pay(payment("plan", "promo", 60, force=True))
        assert amounts((await expiries(node))[-1]) == [40, 0]


@case()
async def bad_terms_name_their_field(run):
    async with programme(run) as node:
        await node.call("currency.create", {"code": "USD", "scale": 2})
        await node.call("account.open", {"id": "dollars", "currency": "USD"})
        await opened(node, "cash", normal="debit")
        for number in range(63):
            await node.call("account.open", credit_params(f"c{number}"))
        for change, code in (
                ({"main": None}, "missing_field"), ({"pays": None}, "missing_field"),
                ({"expires_at": None}, "missing_field"), ({"expires_to": None}, "missing_field"),
                ({"main": "nobody"}, "not_found"), ({"expires_to": "nobody"}, "not_found"),
                *(({"main": one}, "field_invalid") for one in ("dollars", "cash", "c0")),
                *(({"expires_to": one}, "field_invalid") for one in ("dollars", "ann", "c0")),
                ({"normal": "debit"}, "field_invalid"), ({"overdraft": "1"}, "field_invalid"),
                ({"tier": "gold"}, "field_invalid"), ({"main": "ann"}, "too_many")):
            await node.client.refused("account.open", credit_params("new", **change), code,
                                      param=next(iter(change)))
        for change in ({"state": "closed"}, {"overdraft": "unlimited"}, {"tier": "gold"}):
            await node.client.refused("account.update", {"id": "c0", **change}, "field_invalid",
                                      param=next(iter(change)))
        assert len((await node.call(CREATE, hold(1, use_expiring=True)))["legs"]) == 64
        await node.clock(JANUARY)
        await node.call("account.open", credit_params("new", FEBRUARY))


@case()
async def an_atomic_batch_and_its_simulation_see_earlier_items(run):
    async with programme(run) as node:
        await node.call("account.open", credit_params("plan"))
        reserved = hold(30, use_expiring=True)
        items = [payment("promo", "plan", 50), reserved, follow("lower", reserved, amount="5"),
                 spend(40), follow("capture", reserved)]
        for method in ("payment.simulate", "payment.batch"):
            done = (await node.call(method, {"mode": "atomic", "items": items}))["results"]
            legs = [amounts(one.get("result", one)) for one in done[1:]]
            assert legs == [[30, 0], [5, 0], [25, 15], [25, 0]], (method, done)
        await node.pay(payment("promo", "plan", 20), reserved := hold(30, use_expiring=True))
        capture = follow("capture", reserved, amount="25")
        items = [capture, follow("refund", capture, amount="7")]
        for method in ("payment.simulate", "payment.batch"):
            done = (await node.call(method, {"mode": "atomic", "items": items}))["results"]
            assert [amounts(one.get("result", one)) for one in done] == [[20, 5], [2, 5]], done


@case(60)
async def an_import_expires_credit_at_its_own_time(run):
    cluster = prepared(run, nodes=1)
    accounts = [{"id": "promo", "currency": "EUR", "overdraft": "unlimited"},
                {"id": "ann", "currency": "EUR", "overdraft": "unlimited"},
                {"id": "shop", "currency": "EUR"}, credit_params("plan", "2024-02-01T00:00:00Z"),
                credit_params("pack", "2024-09-01T00:00:00Z")]
    imported(cluster, [
        line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
        *(line("2024-01-01", "account.open", one) for one in accounts),
        pay("2024-01-02", 1, "promo", "plan", 100),
        pay("2024-01-02", 2, "promo", "pack", 50),
        pay("2024-01-03", 3, "ann", "shop", 30, use_expiring=True),
        pay("2024-03-01", 4, "ann", "shop", 5, use_expiring=True)], check=True)
    events = await expiries(await restored(run, cluster))
    assert [sources(one)[0] for one in events] == [("plan", 70), ("pack", 45)], events
    assert events[0]["time"].startswith("2024-02-01T00:00:00"), events
