"""`payledgerd missing` brings back payments that credit rules would refuse, and accounts whose tier
no rule of the cluster names."""
import json

from client import payment
from dev_node import CREATE, december, follow
from harness import case

LATER = "2100-12-31T13:00:00Z"


def rule(name, most, per, **more):
    return {"id": name, "currency": "EUR", "max": str(most), "per": per, **more}


def opening(name, tier):
    return {"id": name, "currency": "EUR", "tier": tier}


async def terms(node):
    rules = (await node.call("rule.list"))["rules"]
    return sorted((one["id"].split(".")[0], one["credit"], one["per"], one.get("each"),
                   one.get("except")) for one in rules)


async def tiers(node):
    return {one["id"]: one.get("tier") for one in (await node.call("account.list"))["accounts"]}


@case(60)
async def only_the_rules_in_the_way_are_lifted(run):
    async with december(run) as node:
        sale = payment("ann", "shop", 300)
        await node.pay(sale)
        receives = {"each": "credit", "credit": "ann"}
        for one in (rule("most", 1100, "balance", **receives, **{"except": ["x:*"]}),
                    rule("weekly", 150, "week", **receives),
                    rule("roomy", 1200, "balance", **receives),
                    rule("no-refund", 0, "payment", **receives, debit="shop"),
                    rule("no-bank", 0, "payment", **receives, **{"except": ["bank"]})):
            await node.call("rule.create", one)
        before = await terms(node)
        await node.mark()
        await node.pay(follow("refund", sale), payment("bank", "ann", 100))
        await node.lose(LATER)
        await node.pay(payment("bank", "ann", 60))
        requests = map(json.loads, node.missing().stdout.splitlines())
        assert [one["params"]["id"] for one in requests if one["method"] == "rule.end"] == [
            "most", "weekly"]
        await node.recover()
        assert await terms(node) == before


@case(60)
async def a_lost_tier_comes_back_although_no_rule_names_it(run):
    async with december(run) as node:
        await node.call("rule.create", rule("basic", 50, "day", debit="*", tier="basic"))
        await node.call("rule.create", rule("small", 5, "day", debit="*", tier="small"))
        await node.call("account.update", {"id": "ann", "tier": "small"})
        await node.mark()
        await node.call("rule.create", rule("gold", 90, "day", debit="*", tier="gold"))
        await node.call("account.open", opening("known", "basic"))
        await node.call("account.open", opening("golden", "gold"))
        await node.pay(payment("ann", "golden", 5))
        await node.call("account.open", opening("lifted", "small"))
        await node.call("account.update", {"id": "shop", "tier": "gold"})
        await node.call("rule.end", {"id": "gold"})
        before = await tiers(node), await terms(node)
        await node.lose(LATER)
        await node.call(CREATE, payment("ann", "shop", 1))
        found = node.missing()
        assert found.stdout.count('"missing.') == 4, found
        assert "tier gold of account golden" in found.stderr, found
        for _ in range(2):
            await node.send(found.stdout)
        assert node.differences() == {}
        await node.send("\n".join(line[line.index("{"):] for line in found.stderr.splitlines()
                                  if "{" in line and '"id":"gold"' not in line))
        assert (await tiers(node), await terms(node)) == before


@case(60)
async def a_rule_makes_way_if_there_are_64(run):
    async with december(run) as node:
        await node.call("account.open", opening("early", "old"))
        await node.lose(LATER)
        for number in range(64):
            await node.call("rule.create", rule(f"r{number}", 1, "day", debit="*", tier="new"))
        before = await terms(node)
        await node.recover()
        assert (await tiers(node))["early"] == "old" and await terms(node) == before
