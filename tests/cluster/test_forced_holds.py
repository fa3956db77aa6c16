"""A forced hold or raise books an authorization that the card network has already approved."""
from cards import (DAY_S, JANUARY, amounts, grant, hold, left, opened, programme, rule, state,
                   user)
from client import payment
from dev_node import CREATE, follow
from harness import case


@case()
async def it_passes_freezes_and_overdrafts_and_ends_like_any_hold(run):
    async with programme(run) as node:
        await node.call("account.update", {"id": "ann", "state": "frozen"})
        node.tool("reserve", "ann", "shop", "15.00 EUR", "--force", "--reference", "advice")
        node.tool("reserve-more", "advice", "1.00 EUR", "--force")
        first = await node.call("payment.get", {"reference": "advice"})
        assert first["force"] and await state(node, "ann") == (1000, 1600)
        await node.client.refused(CREATE, follow("raise", first, amount="1"), "account_frozen")
        await node.client.refused(CREATE, follow("capture", first), "account_frozen")
        await node.call("account.update", {"id": "ann", "state": "open"})
        await node.pay(follow("capture", first), second := hold(5, force=True))
        await node.client.refused(CREATE, {**second, "force": False}, "idempotency_mismatch")
        await node.clock(JANUARY)
        for ended in (first, second):
            await node.client.refused(CREATE, follow("raise", ended, amount="1", force=True),
                                      "hold_ended")
        assert await state(node, "ann") == (-600, 0)
        await opened(node, "gone")
        await node.call("account.update", {"id": "gone", "state": "closed"})
        await node.client.refused(CREATE, {**hold(1, force=True), "debit": "gone"},
                                  "account_closed")


@case()
async def it_needs_force_pay_and_meets_rules_but_never_waits(run):
    async with programme(run) as node:
        issuer = await user(node, "issuer", ["ann"], may=["force_pay"])
        await rule(node, "month", 10, counts_forced=True, restores=True)
        await issuer.call(CREATE, first := hold(40, force=True))
        assert await left(node, "month") == 0
        others = [await user(node, "owner", ["ann"], may=["force"]),
                  await user(node, "till", ["shop"], may=["force_pay"])]
        await node.call("mandate.create", {"id": "till", "holder": "till", "debit": "ann"})

        async def both_get(client, code):
            for one in (hold(60, force=True), follow("raise", first, amount="20", force=True)):
                await client.refused(CREATE, one, code)

        for other in others:
            await both_get(other, "not_allowed")
        await rule(node, "review", 50, "payment", approvers=["owner"])
        await both_get(issuer, "approval_needed")
        await rule(node, "cap", 50, "payment")
        await both_get(issuer, "limit_exceeded")
        await node.pay(follow("release", first))
        assert await left(node, "month") == 10


@case()
async def it_never_holds_more_credit_than_there_is(run):
    def named(amount):
        return payment("plan", "shop", amount, hold_seconds=60 * DAY_S, force=True)

    async with programme(run) as node:
        await grant(node, "plan", 100)
        await node.client.refused(CREATE, named(101), "insufficient_funds")
        _, mixed = await node.pay(direct := named(10), hold(2000, use_expiring=True, force=True))
        assert amounts(mixed) == [90, 1910], mixed
        await node.clock(JANUARY)
        for one in (named(1), follow("raise", direct, amount="1", force=True)):
            await node.client.refused(CREATE, one, "account_expired")


@case(60)
async def missing_brings_it_back_to_a_frozen_and_empty_account(run):
    async with programme(run) as node:
        await grant(node, "plan", 100)
        await rule(node, "month", 500, counts_forced=True)
        await node.pay(kept := hold(10, days=30), lapsed := hold(10))
        await node.call("account.update", {"id": "ann", "state": "frozen"})
        await node.mark()
        covered = hold(30, days=30, use_expiring=True, force=True)
        cleared, voided = hold(3000, force=True), hold(7, force=True)
        await node.pay(covered, cleared, voided, follow("release", voided),
                       *(follow("raise", one, amount="1200", force=True)
                         for one in (kept, lapsed, covered, cleared)),
                       hold(2000, days=30, use_expiring=True, force=True),
                       *(follow("capture", one, amount="1205", force=True)
                         for one in (lapsed, covered, cleared)))
        before = await state(node, "ann", "shop", "plan")
        await node.lose("2100-12-05T00:00:00Z")
        for _ in range(2):
            await node.recover()
            assert await state(node, "ann", "shop", "plan") == before
        assert (await node.call("account.get", {"id": "ann"}))["state"] == "frozen"
