"""A ledger of 0.5.0 rejects the requests of level 6, and raising its level switches nothing on."""
from cards import JANUARY, hold, state
from dev_node import CREATE, follow, temporary
from harness import case
from releases import extract_case

OLD_MAY = ["close", "freeze", "unfreeze", "force", "tier", "period", "force_pay", "expire"]


@case(60)
async def the_new_rules_wait_for_the_raise(run):
    async with temporary(run) as node:
        first = extract_case("level_5", node.folder)["first"]
        requests = [(CREATE, hold(5, force=True)),
                    (CREATE, follow("raise", first, amount="5", force=True)),
                    ("period.set", {"date_expiries": True}),
                    ("user.create", {"id": "new", "role": "pay", "may": ["rate"]}),
                    ("user.update", {"id": "payer", "may": [*OLD_MAY, "rate"]})]
        await node.start("data")
        for method, params in requests:
            await node.client.refused(method, params, "not_supported_yet")
        assert (await node.call("cluster.upgrade", {"to": 6}))["level"] == 6
        assert (await node.call("user.list"))["users"][0]["may"] == OLD_MAY
        assert "date_expiries" not in await node.call("period.get")
        for method, params in requests:
            await node.call(method, params)
        await node.clock(JANUARY)
        assert await state(node, "ann") == (10, 15)
        plan = await node.call("account.get", {"id": "plan", "effective_before": JANUARY})
        assert plan["posted"] == "0", plan
        await node.stop()
        node.check()
