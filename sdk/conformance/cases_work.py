"""A user's budget for work on long holds lets only a part of each request through."""
import asyncio
import re

from cluster import slow
from world import Ledger, call, case, coalescing, new_id, value

EARLIER = 1000  # lowerings, which each later one rereads. The budget is 50 such a second.
FUNDS = 10 ** 6


def lowerings(hold, count):
    return [{"id": new_id(), "lower": hold, "amount": 1} for _ in range(count)]


async def long_hold(t, ledger, name):
    """Returns the key of a new user, its account, and a long hold on all the account's money."""
    account, hold = f"{t.prefix}:{name}", new_id()
    await ledger.ask("account.open", id=account, currency="EUR")
    items = [t.fields(credit=account, amount=FUNDS),
             t.fields(id=hold, debit=account, hold_seconds=3600),
             {"id": new_id(), "raise": hold, "amount": FUNDS - 1}, *lowerings(hold, EARLIER)]
    done = await ledger.ask("payment.batch", mode="atomic", results="refused",
                            items=[{**one, "amount": str(one["amount"])} for one in items])
    assert not done["refused"], done
    return (await t.user(ledger))[1], account, hold


async def check_each_once(ledger, account, items):
    lowered = [event["id"] for event in await ledger.history()
               if event["type"] == "payment.lowered" and event["original"] == items[0]["lower"]]
    assert sorted(lowered[EARLIER:]) == sorted(one["id"] for one in items)
    assert int((await ledger.ask("account.get", id=account))["held"]) == FUNDS - len(lowered)


@case()
async def lowerings_beyond_the_budget_finish_each_once(t):
    count = 2000 if t.world.full else 200
    ledger = await t.together(lambda: Ledger.start(t.world.build, nodes=1))
    t.cleanups.append(lambda: t.together(lambda: asyncio.to_thread(ledger.cluster.close)))
    await t.open_accounts(ledger)

    async def as_one_batch(client, account, hold):
        items = lowerings(hold, count)
        freed = t.fields(debit=account, amount=EARLIER + count)  # it needs every lowering
        done = value(await client.one(call("payment.batch", {
            "mode": "independent", "items": [*items, freed]})))
        assert done["posted"] == count + 1 and not done.get("refused"), done.get("refused")
        await check_each_once(ledger, account, items)
        assert await ledger.posted([call("pay", freed)]) == [1]

    async def as_single_calls(client, account, hold):
        items = lowerings(hold, count)
        for item, outcome in zip(items, await client.all([call("lower", one) for one in items])):
            assert (value(outcome)["id"], value(outcome)["status"]) == (item["id"], "lowered")
        await check_each_once(ledger, account, items)

    forms = [as_one_batch, *[as_single_calls] * coalescing(t.target)]
    holds = [await long_hold(t, ledger, form.__name__) for form in forms]
    clients = [await t.client(*ledger.urls(t.target.scheme), key=key, timeout=slow(240))
               for key, _, _ in holds]
    # Without a rule, the holds were cheap to make.
    await t.together(lambda: ledger.ask("rule.create", id="all", debit="*", currency="EUR",
                                        max=str(FUNDS ** 2), per="total", restores=True))
    await asyncio.gather(*(form(client, *hold[1:])
                           for form, client, hold in zip(forms, clients, holds)))
    _, _, metrics = await asyncio.to_thread(ledger.cluster.http, 1, "GET", "/metrics")
    assert re.search(rb'payledger_batch_items_total{[^}]*"overloaded"[^}]*} [1-9]', metrics)
