"""account.sum and `totals --prefix --at`."""
import json

from backups import prepared
from client import payment
from harness import case
from import_files import imported, line, pay, restored
from restricted_users import logged_in, user_params

WALLETS = 4500  # more than one call looks at
LARGEST = 2 ** 112 - 1


def side(accounts, posted, held=0):
    return {"accounts": accounts, "posted": str(posted), "held": str(held)}


def opened(name, currency="EUR", when="2024-01-01", **more):
    return line(when, "account.open", {"id": name, "currency": currency, **more})


async def summed(client, between=None, **params):
    result = await client.call("account.sum", {"currency": "EUR", **params})
    while result["cursor"] is not None:
        assert list(result) == ["cursor"], result
        if between:
            await between()
        result = await client.call("account.sum", {"currency": "EUR", **params, **result})
    return result["credit_normal"], result["debit_normal"]


@case(90)
async def sums_are_of_one_moment_and_of_what_the_user_sees(run):
    cluster = prepared(run, nodes=1)
    imported(cluster, [
        *(line("2024-01-01", "currency.create", {"code": one, "scale": 2})
          for one in ("EUR", "USD")),
        opened("bank", normal="debit"), opened("wallet:usd", "USD"),
        opened("loan", overdraft="unlimited"),
        *(opened(f"wallet:{number:04}") for number in range(WALLETS)),
        pay("2024-01-10", 1, "bank", "wallet:0000", 500),
        pay("2024-01-20", 2, "wallet:0000", "wallet:4499", 70, hold_seconds=30 * 86400),
        opened("wallet:new", when="2024-03-01"),
        pay("2024-03-01", 3, "loan", "wallet:4499", LARGEST)], check=True)
    client = await restored(run, cluster)
    nothing, now = side(0, 0), side(WALLETS + 1, LARGEST + 500)
    assert await summed(client) == (side(WALLETS + 2, 500), side(1, 500))
    assert await summed(client, prefix="loan") == (side(1, -LARGEST), nothing)
    assert await summed(client, prefix="wallet:", at="2024-02-01T00:00:00Z") == (
        side(WALLETS, 500, 70), nothing)
    assert await summed(client, at=0) == (nothing, nothing)
    assert await summed(client, currency="USD") == (side(1, 0), nothing)

    async def move():
        await client.call("payment.create", payment("wallet:0000", "wallet:4498", 1))
    assert await summed(client, move, prefix="wallet:") == (now, nothing)
    part = await client.call("account.sum", {"currency": "EUR"})
    cursor = part["cursor"]
    for wrong in ({"prefix": "wallet:"}, {"currency": "USD"}, {"cursor": cursor[:-2]},
                  {"cursor": cursor[:20] + "ee" + cursor[22:]}, {"cursor": 7}, {"cursor": "zz"}):
        await client.refused("account.sum", {"currency": "EUR", **part, **wrong}, "cursor_invalid")
    await client.refused("account.sum", {"currency": "CHF"}, "not_found", param="currency")
    await client.refused("account.sum", {"currency": "EUR", "prefix": "w*"}, "id_invalid")

    node = ("--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
    table = cluster.tool("totals", "--prefix", "wallet:", "--at", "2024-01-31", *node).stdout
    assert [one.split() for one in table.splitlines()[1:3]] == [
        ["EUR", "credit", "4500", "5.00", "0.70"], ["USD", "credit", "1", "0.00", "0.00"]], table
    sums = json.loads(cluster.tool("totals", "--prefix", "wallet:", "--json", *node).stdout)["sums"]
    assert sums[0]["credit_normal"] == now and sums[0]["seq"] == sums[1]["seq"], sums

    await client.call("user.create", user_params("ann", accounts=["wallet:0000", "wallet:4498"]))
    ann = await logged_in(run, cluster, "ann")
    assert await summed(ann) == (side(2, 500), nothing)
