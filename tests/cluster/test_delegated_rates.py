"""With the permission `rate`, a parent sets the rate limits of its own delegated users."""
from cards import programme, user
from harness import case
from restricted_users import key_of, user_params


def delegate(name, **more):
    return user_params(name, role="read", accounts=["ann"], **more)


@case()
async def a_parent_gives_at_most_its_own_rate_and_nothing_else(run):
    async with programme(run) as node:
        parent = await user(node, "ann", ["ann"], rate=50)
        other = await user(node, "other", ["*"], may=["rate"])
        assert (await parent.call("user.create", delegate("ann:bot")))["rate"] == 1
        await parent.refused("user.update", {"id": "ann:bot", "rate": 1}, "not_allowed")
        await parent.refused("user.create", delegate("ann:team", rate=2), "not_allowed")
        node.tool("user", "update", "ann", "--may", "expire,rate")
        assert (await parent.call("user.create", delegate("ann:team", rate=50)))["rate"] == 50
        for rate in (0, 51):
            await parent.refused("user.create", delegate("ann:new", rate=rate), "not_allowed")
        for change in ({"rate": 0}, {"rate": 51}, {"frozen": False}, {"role": "read"}, {"may": []},
                       {"accounts": ["ann"]}, {"id": "ann"}, {"id": "other"}, {"id": "ann:none"}):
            await parent.refused("user.update", {"id": "ann:bot", "rate": 5, **change},
                                 "not_allowed")
        await other.refused("user.update", {"id": "ann:bot", "rate": 1}, "not_allowed")
        assert (await other.call("user.create", delegate("other:bot", rate=0)))["rate"] == 0

        bot = await node.connect(f"user:{key_of('ann:bot')}@")
        await parent.call("user.update", {"id": "ann:bot", "rate": 50})
        for _ in range(200):  # a rate of 1 has a burst of 60
            await bot.call("account.get", {"id": "ann"})
        await node.call("user.update", {"id": "ann:bot", "role": "pay"})
        await parent.refused("user.update", {"id": "ann:bot", "rate": 5}, "not_allowed")
        events = (await node.call("event.list", {"types": ["user.updated"]}))["events"]
        assert events[0]["may"] == ["expire", "rate"], events
