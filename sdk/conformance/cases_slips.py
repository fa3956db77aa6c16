"""Ordinary slips: no omission selects the strongest action, and success means that it is so."""
from datetime import datetime, timedelta, timezone

from cases_omissions import rejected
from cases_values import apply
from cluster import slow, wait_until
from proxy import error, instead, passing
from world import call, case, failed, new_id, value


def about(earlier, method, **more):
    """A call that refunds, captures, releases or raises the payment of an earlier call."""
    field = "raise" if method == "reserve_more" else method.partition("_")[0]
    return call(method, {"id": new_id(), field: earlier["params"]["id"], **more})


@case(quick=True)
async def a_missing_amount_never_means_everything(t):
    client = await t.client()
    sale, hold = t.pay(amount=500), call("reserve", t.fields(amount=500, hold_seconds=600))
    await client.all([sale, hold])
    for earlier, verb, more in ((sale, "refund", {}), (hold, "capture", {"keep": True})):
        await rejected(t, client, about(earlier, f"{verb}_amount"), "needs an amount")
        if t.target.language != "java":  # there, these two cannot be written
            await rejected(t, client, about(earlier, f"{verb}_amount", amount=None), "an amount")
            await rejected(t, client, about(earlier, f"{verb}_all", amount=5), "amount")
        steps = [about(earlier, f"{verb}_amount", amount=5, **more),
                 about(earlier, f"{verb}_amount", amounts=[6], **more),
                 about(earlier, f"{verb}_all")]
        assert [value(one)["legs"][0]["amount"] for one in await client.all(steps, 1)] == \
            [5, 6, 489]


@case()
async def a_hold_is_lowered_and_captured_by_force_only_with_an_amount(t):
    client, hold = await t.client(), call("reserve", t.fields(amount=500, hold_seconds=600))
    value(await client.one(hold))
    await rejected(t, client, about(hold, "lower"), "needs an amount")
    await rejected(t, client, about(hold, "capture_amount", force=True), "needs an amount")
    lowered, captured, after = map(value, await client.all([
        about(hold, "lower", amount=100), about(hold, "capture_amount", amount=450, force=True),
        call("payment.get", {"id": hold["params"]["id"]})], 1))
    assert (lowered["status"], captured["force"]) == ("lowered", True)
    assert [after["legs"][0][name] for name in ("lowered", "captured", "excess")] == [100, 450, 50]


@case()
async def the_fields_of_level_six_reach_the_ledger(t):
    client, card = await t.client(), f"{t.prefix}:card"
    hold = call("reserve", t.fields(debit=card, amount=5, hold_seconds=600, force=True))
    *_, account, on, off, parent = map(value, await client.all([
        call("account.open", {"id": card, "currency": "EUR"}),
        hold, about(hold, "reserve_more", amount=2, force=True), call("account.get", {"id": card}),
        call("period.set", {"date_expiries": True}), call("period.set", {"date_expiries": False}),
        call("user.create", {"id": card, "role": "pay", "may": ["rate"]})], 1))
    assert (account["available"], parent["may"]) == (-7, ["rate"])
    assert on["date_expiries"] and not off.get("date_expiries")


@case(quick=True)
async def expiring_credit_is_spent_first(t):
    client, main, gift = await t.client(), f"{t.prefix}:main", f"{t.prefix}:gift"
    spend = {"debit": main, "credit": t.shop, "use_expiring": True}
    *_, held, paid, account = map(value, await client.all([
        call("account.open", {"id": main, "currency": "EUR"}),
        call("account.open", {"id": gift, "currency": "EUR", "main": main, "pays": t.shop,
                              "expires_at": "2200-01-01T00:00:00Z", "expires_to": t.shop}),
        t.pay(credit=gift, amount=100),
        call("reserve", t.fields(**spend, amount=30, hold_seconds=600)),
        t.pay(**spend, amount=75, force=True), call("account.get", {"id": main})], 1))
    assert (held["expiring"], [leg["amount"] for leg in paid["legs"]]) == (70, [70, 5])
    assert (account["expiring"], account["posted"]) == (0, -5)


@case()
async def a_batch_names_its_ended_holds(t):
    client = await t.client()
    ended, held = (call("reserve", t.fields(hold_seconds=600)) for _ in range(2))
    release = about(ended, "release")
    await client.all([ended, held, release], 1)

    async def summary(mode, results, *calls):
        batch = value(await client.one(call("payment.batch", {
            "mode": mode, "results": results, "items": [one["params"] for one in calls]})))
        return batch.get("ended", []), batch["posted"], [
            (one["index"], one["error"]["data"]["code"], one["error"]["data"]["status"])
            for one in batch.get("refused", [])]
    for results in ("all", "refused"):
        assert await summary("independent", results, held, release) == ([], 2, [])
        assert await summary("independent", results, held, ended, release) == \
            ([1], 2, [(1, "hold_ended", "released")])
    fee, hold = t.pay(), call("reserve", t.fields(hold_seconds=600))
    assert await summary("atomic", "all", fee, hold) == ([], 2, [])
    value(await client.one(about(hold, "release")))
    assert await summary("atomic", "refused", fee, hold) == ([1], 2, [])
    assert "has ended" in value(await t.driver.send("warnings"))[-1]


@case()
async def an_ended_rule_or_mandate_is_not_created_again(t):
    client, (user, _) = await t.client(), await t.user()
    limit = {"debit": t.bank, "currency": "EUR", "max": 1000, "per": "day"}
    for kind, fields in (("rule", limit), ("mandate", {**limit, "holder": user})):
        create = call(f"{kind}.create", {"id": f"{t.prefix}:{kind}", **fields})
        steps = [create, create, call(f"{kind}.end", {"id": create["params"]["id"]})]
        assert [value(one)["ended"] for one in await client.all(steps, 1)] == [False, False, True]
        for one in (create, {**create, "raw": True}):
            failed(await client.one(one), "Refused", "ended", says="choose a new id")
    until = datetime.now(timezone.utc) + timedelta(seconds=slow(2))
    create["params"].update(id=f"{t.prefix}:brief", until=until.isoformat())

    async def expired():
        outcome = await client.one(create)
        return outcome if "error" in outcome else None
    failed(await wait_until("the mandate's expiry", 20, expired), "Refused", "ended")


@case()
async def a_reservation_succeeds_only_while_it_is_held(t):
    client = await t.client()
    for ending, status in (("release", "released"), ("capture_all", "captured")):
        hold = call("reserve", t.fields(hold_seconds=600))
        more = about(hold, "reserve_more", amount=1)
        steps = [hold, more, hold, more, about(hold, ending)]
        assert [value(one)["status"] for one in await client.all(steps, 1)][:4] == \
            ["held", "raised"] * 2
        for width in (1, 2):
            for one, outcome in zip((hold, more), await client.all([hold, more], width)):
                failed(outcome, "Refused", "hold_ended", says=status)
                assert (outcome["data"]["status"], outcome["id"]) == (status, one["params"]["id"])
    brief = call("reserve", t.fields(hold_seconds=1))
    await client.one(brief)
    value(await client.iterate(
        call("follow", {"from": 0, "accounts": [t.shop], "types": ["payment.expired"]}), take=1))
    failed(await client.one(brief), "Refused", "hold_ended", says="expired")

    async def no_reads(request, forward):
        rule = instead(error("key_unknown")) if request["method"] == "payment.get" else passing
        return await rule(request, forward)
    _, blind = await t.behind(no_reads)
    assert failed(await blind.one(more), "OutcomeUnknown")["id"] == more["params"]["id"]


@case(quick=True)
async def a_batch_names_its_refused_and_pending_items(t):
    client, paid = await t.client(), t.fields()
    value(await client.one(call("pay", paid)))
    approver, _ = await t.user()
    await t.ledger.ask("rule.create", id=t.prefix, debit=t.bank, currency="EUR", max="50",
                       per="payment", approvers=[approver])

    async def summary(mode, results, *items):
        batch = value(await client.one(
            call("payment.batch", {"mode": mode, "results": results, "items": items})))
        return ([(one["index"], one["error"]["data"]["code"]) for one in batch.get("refused", [])],
                batch.get("pending", []), batch.get("posted", 0), min(batch.get("replayed", 0), 1))
    for results in ("all", "refused"):
        assert await summary("atomic", results, t.fields(), t.fields(credit="nobody")) == \
            ([(0, "batch_aborted"), (1, "account_not_found")], [], 0, 0)
        assert await summary("independent", results, t.fields(credit="nobody"), t.fields(amount=99),
                             t.fields(), paid) == ([(0, "account_not_found")], [1], 2, 1)
    await t.ledger.ask("rule.end", id=t.prefix)


@case()
async def an_error_has_its_code_and_the_fate_of_a_used_id(t):
    client = await t.client()
    for fields, fate in ((t.fields(), "was paid"), (t.fields(credit="nobody"), "was not paid"),
                         (t.fields(hold_seconds=600), "is on hold")):
        _, outcome = await client.all(
            [call("payment.create", {**fields, "amount": amount}) for amount in (1, 2)], 1)
        failed(outcome, "Refused", says=f"the earlier payment with this id {fate}")
        assert outcome["message"].count("(idempotency_mismatch)") == 1, outcome
    outcome = await (await t.client(t.url(t.world.dead_port))).one(t.pay(timeout=0.2))
    assert outcome["message"].count(f"({outcome['code']})") == 1, outcome


@case()
async def a_client_with_its_own_key_uses_no_other(t):
    for key in (None, "", " "):
        failed((await t.open(own=[key]))[1], "ValueError", says="key is empty")
    _, key = await t.user(role="read")
    failed(await (await t.client(own=[key])).one(t.pay()), "Refused", "not_allowed")


@case(lambda target: target.language != "go")  # slips_test.go has the same for invalid UTF-8
async def malformed_text_is_never_replaced(t):
    failed(await (await t.client()).one(t.pay(reference=f"{t.prefix} \ud83d x")), "Refused")
    (outcome,) = await apply(t, "id_from", [[new_id(), "order \ud83d"]])
    assert "surrogate" in outcome.get("message", ""), outcome
