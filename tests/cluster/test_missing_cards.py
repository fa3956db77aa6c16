"""`payledgerd missing` recovers forced captures, lowered holds and payments with credit."""
from cards import FEBRUARY, JANUARY, amounts, grant, hold, programme, rule, state
from client import payment
from dev_node import follow
from harness import case

ACCOUNTS = ("ann", "shop", "promo", "plan")
NEXT_DAY, LATER = "2100-12-02T13:00:00Z", "2100-12-05T00:00:00Z"


@case(60)
async def clearings_and_credit_come_back_with_their_amounts(run):
    async with programme(run) as node:
        await grant(node, "plan", 100)
        await rule(node, "month", 5000, counts_forced=True)
        kept = hold(10, use_expiring=True)
        await node.pay(kept)
        await node.mark()
        late, lowered = hold(200, reference="auth"), hold(50, days=30)
        outgrown = hold(40, use_expiring=True, reference="request")
        sale = payment("ann", "shop", 20, use_expiring=True)
        clearing = follow("capture", outgrown, amount="130", force=True)
        await node.pay(follow("lower", kept, amount="3"), late, lowered, sale, outgrown,
                       follow("lower", lowered, amount="20"),
                       follow("raise", outgrown, amount="50"), clearing,
                       follow("refund", clearing, amount="70"),
                       follow("refund", sale, amount="5"))
        await node.clock(NEXT_DAY)
        await node.pay(payment("ann", "shop", 900, reference="auth"),
                       follow("capture", late, amount="250", force=True),
                       follow("refund", late, amount="9", all_captures=True),
                       follow("capture", kept, amount="12", force=True),
                       payment("ann", "shop", 7, force=True))
        before = await state(node, *ACCOUNTS)
        await node.lose(LATER)
        for _ in range(2):
            await node.recover()
            assert await state(node, *ACCOUNTS) == before
        owner = await node.call("payment.get", {"reference": "request"})
        assert (owner["id"], amounts(owner, "captured")) == (outgrown["id"], [73, 57]), owner


@case(60)
async def late_clearings_need_no_credit_that_returned_after_the_first(run):
    async with programme(run) as node:
        await grant(node, "plan", 10)
        await node.mark()
        await node.pay(late := hold(4, use_expiring=True))
        await node.clock(NEXT_DAY)
        first, second, cash = (follow("capture", late, amount=one, force=True)
                               for one in ("10", "5", "8"))
        await node.pay(first, follow("refund", first, amount="5"), second, cash,
                       follow("refund", cash, amount="1"),
                       follow("refund", late, amount="9", all_captures=True))
        before = await state(node, *ACCOUNTS)
        await node.lose(LATER)
        assert "overdraft" not in node.missing().stdout
        for _ in range(2):
            await node.recover()
            assert await state(node, *ACCOUNTS) == before
        assert amounts(await node.get(late), "captured") == [15]


@case(60)
async def cash_never_pays_for_credit_that_has_expired_since(run):
    async with programme(run) as node:
        await grant(node, "plan", 100)
        await node.mark()
        sale = payment("ann", "shop", 30, use_expiring=True)
        reserved = hold(20, use_expiring=True)
        await node.pay(sale, reserved, capture := follow("capture", reserved))
        await node.clock(JANUARY)
        await node.call("ledger.info")
        before = await state(node, *ACCOUNTS)
        await node.lose(FEBRUARY)
        requests = node.missing().stdout
        assert len(requests.splitlines()) == 2, requests
        await node.send(requests)
        assert list(node.differences()) == [sale["id"], capture["id"]]
        assert all("refused (account_expired)" in one for one in node.differences().values())
        assert await state(node, "ann", "promo") == [(1000, 0), (0, 0)]
        await node.pay(payment("promo", "shop", 50))
        assert await state(node, *ACCOUNTS) == before
