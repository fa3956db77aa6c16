"""`lower` frees a part of a hold, and totals are divided over several sources."""
from cards import JANUARY, amounts, hold, left, opened, programme, rule, state, user
from client import leg, legs_payment, payment
from dev_node import CREATE, follow
from harness import case


def lower(original, amount):
    return follow("lower", original, amount=str(amount))


@case()
async def a_lowered_hold_keeps_its_id_and_its_deadline(run):
    async with programme(run) as node:
        payer, payee = [await user(node, one, [one]) for one in ("ann", "shop")]
        first = hold(100)
        ends_at = (await payer.call(CREATE, first))["ends_at"]
        await payer.refused(CREATE, lower(first, 30), "not_allowed", param="lower")
        part = lower(first, 30)
        done = await payee.call(CREATE, part)
        assert (done["kind"], done["status"], amounts(done)) == ("lower", "lowered", [30]), done
        assert (await payee.call(CREATE, part))["replayed"]
        for amount in (70, 71):
            await payee.refused(CREATE, lower(first, amount), "exceeds_original")
        got = await node.get(first)
        assert (got["status"], got["ends_at"], amounts(got, "lowered")) == ("held", ends_at, [30])
        assert await state(node, "ann") == (1000, 70)
        events = (await payer.call("event.list", {"types": ["payment.lowered"]}))["events"]
        assert [one["legs"][0]["debit_held"] for one in events] == ["70"], events
        assert amounts(await payee.call(CREATE, follow("capture", first))) == [70]
        await payee.refused(CREATE, lower(first, 1), "hold_ended")


@case()
async def a_limit_gets_each_amount_back_once(run):
    async with programme(run) as node:
        await rule(node, "month", 500, restores=True)
        first = hold(100, days=60)
        await node.pay(first)
        await node.clock(JANUARY)
        await node.pay(follow("raise", first, amount="50"))
        await rule(node, "later", 500, restores=True)
        await node.pay(follow("raise", first, amount="20"), lower(first, 30))
        assert (await left(node, "month"), await left(node, "later")) == (460, 500)
        await node.pay(payment("ann", "fees", 100), follow("raise", first, amount="5"),
                       follow("release", first))
        assert (await left(node, "month"), await left(node, "later")) == (400, 400)


@case()
async def a_total_takes_in_leg_order_and_returns_in_reverse(run):
    async with programme(run) as node:
        await opened(node, "bonus")
        await node.pay(payment("bank", "bonus", 70))
        sale = legs_payment(leg("bonus", "shop", 70), leg("ann", "shop", 230), hold_seconds=600)
        capture = follow("capture", sale, amount="100")
        done = await node.pay(sale, lower(sale, 30), capture,
                              follow("refund", capture, amount="50"))
        assert [amounts(one) for one in done[1:]] == [[0, 30], [70, 30], [20, 30]], done
        assert (await node.call(CREATE, capture))["replayed"]
        mixed = legs_payment(leg("ann", "shop", 5), leg("bank", "fees", 5))
        await node.pay(mixed)
        error = await node.client.refused(CREATE, follow("refund", mixed, amount="5"),
                                          "original_differs")
        assert "amounts" in str(error) and "none" not in str(error), error
