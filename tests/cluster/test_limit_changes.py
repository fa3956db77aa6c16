"""Mandates and rules keep their count when they change, and across tiers."""
from cards import JANUARY, START, left, mandate_left, programme, rule, user
from client import payment
from dev_node import CREATE
from harness import case

BUDGET = {"id": "ann:budget", "holder": "team", "debit": "ann", "currency": "EUR", "max": "500",
          "per": "total"}


@case()
async def a_cut_budget_allows_nothing_more(run):
    async with programme(run) as node:
        ann, team = [await user(node, one, [one]) for one in ("ann", "team")]
        made = await ann.call("mandate.create", BUDGET)
        await team.call(CREATE, payment("ann", "shop", 500))
        cut = {"id": "ann:budget", "max": "200", "if_seq": made["changed_seq"]}
        done = await ann.call("mandate.update", cut)
        assert (done["max"], done["available"], done["changed_seq"]) == ("200", "0", done["seq"])
        await team.refused(CREATE, payment("ann", "shop", 1), "limit_exceeded")
        assert (await ann.call("mandate.update", cut))["replayed"]
        await ann.call("mandate.update", {"id": "ann:budget", "max": "600", "until": JANUARY})
        await ann.refused("mandate.update", cut, "changed_meanwhile", param="if_seq")
        assert await mandate_left(node, "ann:budget") == 100
        events = (await node.call("event.list", {"types": ["mandate.updated"]}))["events"]
        assert [one["max"] for one in events] == ["200", "600"], events
        await node.clock(JANUARY)
        await ann.refused("mandate.update", {"id": "ann:budget", "until": "2102-01-01T00:00:00Z"},
                          "not_found", param="id")


@case()
async def only_the_grantor_changes_a_mandate(run):
    async with programme(run) as node:
        ann, team = [await user(node, one, [one]) for one in ("ann", "team")]
        await ann.call("mandate.create", BUDGET)
        await node.call("mandate.create", {**BUDGET, "id": "ann:imposed"})
        await node.call("mandate.create", {"id": "free", "holder": "team", "debit": "fees"})
        await rule(node, "month", 100)
        await team.refused("mandate.update", {"id": "ann:budget", "max": "900"}, "not_allowed")
        await ann.refused("mandate.update", {"id": "ann:imposed", "max": "900"}, "not_allowed")
        await ann.refused("mandate.update", {"id": "free", "until": START}, "not_found")
        await ann.refused("rule.update", {"id": "month", "max": "900"}, "not_allowed")
        await node.call("user.update", {"id": "ann", "accounts": ["shop"]})
        await ann.refused("mandate.update", {"id": "ann:budget", "max": "900"}, "not_allowed")
        admin = node.client
        await admin.refused("mandate.update", {"id": "free", "max": "1"}, "field_invalid",
                            param="max")
        await admin.refused("mandate.update", {"id": "month", "max": "1"}, "not_found")
        await admin.refused("rule.update", {"id": "month"}, "missing_field", param="max")
        await admin.call("rule.end", {"id": "month"})
        await admin.refused("rule.update", {"id": "month", "max": "1"}, "not_found")


@case()
async def a_demoted_customer_has_no_new_allowance(run):
    async with programme(run) as node:
        await rule(node, "basic", 150, tier="", counts_all_tiers=True)
        await rule(node, "gold", 900, tier="gold", counts_all_tiers=True)
        await node.pay(payment("ann", "shop", 100))
        await node.call("account.update", {"id": "ann", "tier": "gold"})
        await node.pay(payment("ann", "shop", 700))
        assert await left(node, "gold") == 100
        await node.call("account.update", {"id": "ann", "tier": ""})
        await node.client.refused(CREATE, payment("ann", "shop", 1), "limit_exceeded")
        await node.call("rule.update", {"id": "basic", "max": "850"})
        assert await left(node, "basic") == 50
        await node.client.refused(
            "rule.create", {"id": "x", "debit": "ann", "currency": "EUR", "max": "1",
                            "per": "payment",
                            "counts_all_tiers": True}, "missing_field", param="tier")
