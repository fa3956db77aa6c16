"""`ledger.totals` with `before`."""
from cards import FEBRUARY, JANUARY, START, hold, programme
from client import payment
from dev_node import follow
from harness import case


async def posted_before(node, time, **more):
    totals = (await node.call("ledger.totals", {"before": time, **more}))["totals"]
    return [int(one["posted_before"]) for one in totals]


@case()
async def a_payment_counts_from_the_time_at_which_it_was_posted(run):
    async with programme(run) as node:
        held = hold(100, days=60)
        await node.pay(held)
        await node.clock(JANUARY)
        await node.pay(payment("ann", "shop", 20), follow("capture", held))
        await node.call("currency.create", {"code": "JPY", "scale": 0})
        for time, expected in ((START, 0), ("2100-12-01T18:00:00+05:45", 1000), (JANUARY, 1000),
                               ("2101-01-01T00:15:00Z", 1120), (FEBRUARY, 1120)):
            assert await posted_before(node, time) == [expected, 0], time
        assert await posted_before(node, JANUARY, limit=1) == [1000]
        assert "posted_before" not in (await node.call("ledger.totals", {}))["totals"][0]
        await node.client.refused("ledger.totals", {"before": "2101-01-01T00:01:00Z"},
                                  "field_invalid", param="before")
        await node.client.refused("currency.list", {"before": JANUARY}, "unknown_field")
