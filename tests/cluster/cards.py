"""A development node for the tests of forced payments, lowered holds and expiring credit."""
import contextlib

from client import payment
from dev_node import CREATE, temporary
from restricted_users import key_of, user_params

START = "2100-12-01T12:00:00Z"
JANUARY, FEBRUARY = "2101-01-01T00:00:00Z", "2101-02-01T00:00:00Z"
DAY_S = 86400


@contextlib.asynccontextmanager
async def programme(run):
    """ann has 1000, and the administrator is node.client. The ledger is checked at the end."""
    async with temporary(run) as node:
        await node.start("old")
        await node.clock(START)
        await node.call("currency.create", {"code": "EUR", "scale": 2})
        for name in ("bank", "promo"):
            await opened(node, name, overdraft="unlimited")
        for name in ("ann", "shop", "fees"):
            await opened(node, name)
        await node.pay(payment("bank", "ann", 1000))
        yield node
        await node.stop()
        node.check()


async def opened(node, name, **more):
    return await node.call("account.open", {"id": name, "currency": "EUR", **more})


def credit_params(name, until=JANUARY, **more):
    return {"id": name, "currency": "EUR", "main": "ann", "pays": "shop", "expires_at": until,
            "expires_to": "promo", **more}


async def grant(node, name, amount, until=JANUARY, **more):
    await node.call("account.open", credit_params(name, until, **more))
    return await node.call(CREATE, payment("promo", name, amount))


async def user(node, name, accounts, **more):
    await node.call("user.create", user_params(name, accounts=accounts, **more))
    return await node.connect(f"user:{key_of(name)}@")


async def state(node, *accounts):
    """(posted, held) of one account, or a list of them."""
    rows = [await node.call("account.get", {"id": one}) for one in accounts]
    pairs = [(int(row["posted"]), int(row["held"])) for row in rows]
    return pairs[0] if len(pairs) == 1 else pairs


async def left(node, rule, account="ann"):
    rules = (await node.call("rule.list", {"account": account}))["rules"]
    return next(int(one["available"]) for one in rules if one["id"] == rule)


async def mandate_left(node, mandate):
    rows = (await node.call("mandate.list"))["mandates"]
    return next(int(one["available"]) for one in rows if one["id"] == mandate)


async def rule(node, name, most, per="month", **more):
    return await node.call("rule.create", {"id": name, "debit": "ann", "currency": "EUR",
                                           "max": str(most), "per": per, **more})


def hold(amount, days=1, **more):
    return payment("ann", "shop", amount, hold_seconds=days * DAY_S, **more)


def amounts(result, name="amount"):
    return [int(one.get(name, 0)) for one in result["legs"]]
