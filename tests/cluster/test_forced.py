"""Forced payments and captures book debits that have already happened."""
from cards import amounts, hold, left, mandate_left, opened, programme, rule, state, user
from client import leg, legs_payment, new_id, payment
from dev_node import CREATE, follow
from harness import case


def forced(original, amount, **more):
    return follow("capture", original, amount=str(amount), force=True, **more)


@case()
async def force_passes_freezes_and_overdrafts_but_not_a_closure(run):
    async with programme(run) as node:
        await node.call("account.update", {"id": "ann", "state": "frozen"})
        late = payment("ann", "shop", 1200, force=True)
        await node.pay(late)
        assert await state(node, "ann") == (-200, 0)
        assert (await node.get(late))["force"] and (await node.call(CREATE, late))["replayed"]
        await node.client.refused(CREATE, {**late, "force": False}, "idempotency_mismatch")
        await node.call("account.update", {"id": "fees", "state": "closed"})
        await node.client.refused(CREATE, payment("fees", "shop", 1, force=True), "account_closed")
        await node.call("period.set", {"closed_before": "2100-12-01T00:00:00Z"})
        await node.client.refused(
            CREATE, payment("ann", "shop", 1, force=True, effective_at="2100-11-01T00:00:00Z"),
            "period_closed")


@case()
async def one_call_books_a_clearing_whatever_became_of_its_hold(run):
    async with programme(run) as node:
        tipped, expired, released = hold(100), hold(200, reference="auth"), hold(300)
        await node.pay(tipped, expired, released, follow("release", released), forced(tipped, 120))
        await node.clock("2100-12-03T00:00:00Z")
        other = payment("ann", "fees", 880, reference="auth")
        late = forced(expired, 200)
        await node.pay(other, late, forced(released, 50), forced(tipped, 5))
        assert await state(node, "ann", "shop") == [(-255, 0), (375, 0)]
        got = [await node.get(one) for one in (tipped, expired, released)]
        rows = [(one["status"], *amounts(one, "captured"), *amounts(one, "excess")) for one in got]
        assert rows == [("captured", 125, 25), ("expired", 200, 200), ("released", 50, 50)], got
        assert (await node.call("payment.get", {"reference": "auth"}))["id"] == other["id"]
        await node.client.refused(CREATE, follow("capture", expired), "hold_ended")
        await node.pay(follow("refund", late, amount="150"))
        rest = await node.call(CREATE, follow("refund", expired, all_captures=True))
        assert amounts(rest) == [50]
        await node.client.refused(CREATE, follow("refund", late), "exceeds_original")


@case()
async def an_excess_over_several_legs_needs_amounts(run):
    async with programme(run) as node:
        await rule(node, "month", 500, restores=True)
        split = legs_payment(leg("ann", "shop", 90), leg("ann", "fees", 10), hold_seconds=600)
        await node.pay(split)
        await node.client.refused(CREATE, forced(split, 101), "original_differs")
        await node.pay(follow("capture", split, amounts=["110", "4"], force=True))
        assert amounts(await node.get(split), "excess") == [20, 0]
        assert (await state(node, "ann"), await left(node, "month")) == ((886, 0), 386)


@case()
async def limits_count_the_excess(run):
    async with programme(run) as node:
        team = await user(node, "team", ["team"])
        await node.call("mandate.create", {"id": "budget", "holder": "team", "debit": "ann",
                                           "currency": "EUR", "max": "100", "per": "month"})
        await rule(node, "strict", 150, exempt_forced=True)
        first = hold(90)
        await team.call(CREATE, first)
        await node.client.refused(CREATE, forced(first, 151), "limit_exceeded")
        await node.client.refused(CREATE, payment("ann", "shop", 61, force=True), "limit_exceeded")
        await node.pay(forced(first, 120))
        assert (await mandate_left(node, "budget"), await left(node, "strict")) == (0, 30)
        await team.refused(CREATE, payment("ann", "shop", 1), "limit_exceeded")
        await node.call("rule.update", {"id": "strict", "counts_forced": True})
        await node.pay(payment("ann", "shop", 500, force=True))
        await node.client.refused(CREATE, payment("ann", "shop", 1), "limit_exceeded")
        await rule(node, "large", 130, per="payment", approvers=["team"])
        await node.client.refused(CREATE, forced(first, 11), "approval_needed")
        await node.pay(forced(first, 10))
        waiting = await node.call(CREATE, payment("ann", "shop", 900, force=True))
        assert waiting["status"] == "pending", waiting
        await team.call("payment.approve", {"id": waiting["id"]})
        assert await state(node, "ann") == (-530, 0)


@case()
async def only_the_owner_with_force_pay_can_force(run):
    async with programme(run) as node:
        await opened(node, "cash", normal="debit", overdraft="unlimited")
        refunder = await user(node, "refunder", ["ann", "shop"], may=["force"])
        payee = await user(node, "payee", ["shop"], may=["force_pay"])
        payer = await user(node, "payer", ["ann"], may=["force_pay"])
        for holder, credit in (("payee", "*"), ("payer", "cash")):
            await node.call("mandate.create", {"id": f"of-{holder}", "holder": holder,
                                               "debit": "ann", "credit": credit})
        first = hold(100)
        await node.pay(first)
        for client in (refunder, payee):
            await client.refused(CREATE, payment("ann", "shop", 1, force=True), "not_allowed")
            await client.refused(CREATE, forced(first, 100), "not_allowed")
        await payer.refused(CREATE, payment("ann", "cash", 1, force=True), "not_allowed")
        await payer.refused(CREATE, forced(first, 1), "not_allowed")  # it would release the rest
        capture = forced(first, 2000)
        await payer.call(CREATE, capture)
        await payee.refused(CREATE, follow("refund", capture, force=True), "not_allowed")
        assert await state(node, "ann") == (-1000, 0)


@case()
async def bad_input_names_its_field_and_records_nothing(run):
    async with programme(run) as node:
        first = {"id": new_id()}
        seq = (await node.call("ledger.info"))["seq"]
        for params, code, field in (
                (follow("capture", first, force=True), "missing_field", "amount"),
                (hold(1, force=True, up_to=True), "fields_exclusive", "force"),
                (payment("ann", "shop", 1, force=True, up_to=True), "fields_exclusive", "force"),
                (follow("release", first, force=True), "fields_exclusive", "force"),
                (follow("lower", first, amount="1", force=True), "fields_exclusive", "force"),
                (follow("lower", first), "missing_field", "amount"),
                (follow("lower", first, amount=None), "missing_field", "amount"),
                (follow("lower", first, amount="1", keep=True), "fields_exclusive", "keep"),
                (follow("capture", first, use_expiring=True), "fields_exclusive", "use_expiring"),
                (legs_payment(leg("ann", "shop", 1), use_expiring=True), "fields_exclusive",
                 "use_expiring"),
                (payment("ann", "shop", 1, use_expiring=True, up_to=True), "fields_exclusive",
                 "use_expiring")):
            await node.client.refused(CREATE, params, code, param=field)
        assert (await node.call("ledger.info"))["seq"] == seq
