"""The set-up of docs/guides/wallet.md keeps the promises that the guide makes without showing them.

Each test runs the guide's commands up to its first Python session, and then acts as the backend.
"""
import os
from pathlib import Path

from client import Client, leg, legs_payment, new_id, payment
from harness import case
from manual import BLOCK, Shell, console_faults, page_text

BANK, ANN, BOB, SAVINGS, DOLLARS = ("bank:eur", "customer:ann", "customer:bob",
                                    "pocket:ann:savings", "pocket:ann:usd")


class Wallet:
    """The backend's and the administrator's clients. Amounts are in cents."""

    def __init__(self, backend, admin):
        self.backend, self.admin = backend, admin

    async def posts(self, params):
        assert (await self.backend.call("payment.create", params))["status"] != "pending"
        return params

    async def pay(self, debit, credit, amount, **more):
        return await self.posts(payment(debit, credit, amount, **more))

    async def refund(self, original, **more):
        return await self.posts({"id": new_id(), "refund": original["id"], **more})

    async def stops(self, rule, params):
        error = await self.backend.refused("payment.create", params, "limit_exceeded")
        assert error.data["rule"] == rule, error
        return params

    async def update(self, account, **fields):
        await self.backend.call("account.update", {"id": account, **fields})

    async def left(self, rule):
        rules = (await self.backend.call("rule.list", {"account": ANN}))["rules"]
        return int(next(one["available"] for one in rules if one["id"] == rule))


async def set_up(run):
    cluster = await run.started(nodes=1)
    shell = Shell(cluster.dir, [cluster.nodes[1].client_port],
                  f"{os.path.abspath(run.build)}:{os.environ['PATH']}")
    for kind, body in BLOCK.findall(page_text("docs/guides/wallet.md").partition("```pycon")[0]):
        faults, _ = await console_faults(shell, body)
        assert kind == "console" and not faults, faults
    _, key = await shell.run("echo $WALLET_KEY")
    for one in (key, Path(cluster.dir, ".config/payledger/key").read_text(encoding="utf-8")):
        run.clients.append(await Client.open(
            cluster.url(1).replace("://", f"://user:{one.strip()}@")))
    wallet = Wallet(*run.clients[-2:])
    for name in (ANN, BOB, SAVINGS, DOLLARS):
        await wallet.backend.call("account.open",
                                  {"id": name, "currency": "USD" if name == DOLLARS else "EUR"})
    return wallet


def exchange(cents):
    return legs_payment(leg(ANN, "desk:eur", cents), leg("desk:usd", DOLLARS, cents))


@case(60)
async def the_limits_spare_fees_and_pockets_but_leave_no_way_around(run):
    wallet = await set_up(run)
    await wallet.backend.refused("account.update", {"id": ANN, "tier": "Verified"}, "field_invalid")
    await wallet.update(BOB, tier="verified")
    await wallet.update(ANN, tier="verified")
    for _ in range(11):  # declined cards use up neither the customer's limit nor the backend's
        card = await wallet.pay(BANK, BOB, 500_000, hold_seconds=60)
        await wallet.posts({"id": new_id(), "release": card["id"]})
    await wallet.pay(BANK, ANN, 115_000)
    await wallet.pay(ANN, BOB, 100_000)
    await wallet.update(ANN, tier="")
    await wallet.pay(ANN, "fees", 200)
    await wallet.pay(ANN, SAVINGS, 1000)
    await wallet.posts(exchange(1000))
    await wallet.pay(SAVINGS, ANN, 100)
    for payee in (BOB, "payouts", BANK):
        await wallet.stops("basic-spending", payment(ANN, payee, 1))
    for payer in (BANK, "fees"):
        await wallet.stops("basic-top-ups", payment(payer, ANN, 1))
    await wallet.stops("basic-balance", payment(BOB, ANN, 2101))
    await wallet.pay(BOB, ANN, 2100)
    await wallet.stops("basic-balance", payment(SAVINGS, ANN, 1))
    await wallet.stops("pocket-out-EUR", payment(SAVINGS, "payouts", 1))
    await wallet.stops("pocket-in-EUR", payment("fees", SAVINGS, 1))
    await wallet.admin.call("account.open", {"id": "shop:usd", "currency": "USD"})
    await wallet.stops("pocket-out-USD", payment(DOLLARS, "shop:usd", 1))
    await wallet.update(ANN, tier="verified")
    await wallet.pay(BANK, ANN, 100_000)
    await wallet.stops("pocket-balance-EUR", payment(ANN, SAVINGS, 100_000))
    await wallet.backend.refused("payment.create", {
        **exchange(1), "valid_until": "2020-01-01T00:00:00Z"}, "payment_expired")
    await wallet.backend.refused("payment.create", payment(BANK, "fees", 1), "not_allowed")


@case(60)
async def returns_chargebacks_and_retries_work_at_the_limit_and_during_a_block(run):
    wallet = await set_up(run)
    await wallet.update(ANN, tier="verified")
    top_up = await wallet.pay(BANK, ANN, 115_000)
    card = await wallet.pay(BANK, ANN, 500, hold_seconds=3600)
    orders = [await wallet.pay(ANN, "payouts", 50_000) for _ in range(2)]

    async def returned_and_charged_back(order):
        await wallet.refund(await wallet.pay("payouts", BANK, 50_000))
        await wallet.refund(order)
        await wallet.refund(top_up, amount="100", force=True)
        for one in (top_up, order):
            assert (await wallet.backend.call("payment.create", one))["replayed"]

    await wallet.update(ANN, tier="")
    assert [await wallet.left(f"basic-{one}") for one in ("balance", "top-ups", "spending")] \
        == [0, 0, 0]
    await returned_and_charged_back(orders[0])
    assert await wallet.left("basic-spending") == 0
    await wallet.update(ANN, state="frozen", tier="blocked")
    await returned_and_charged_back(orders[1])
    await wallet.posts({"id": new_id(), "capture": card["id"]})
    refused = await wallet.stops("blocked-in", payment(BANK, ANN, 1, reference="TU-9"))
    await wallet.pay(BANK, "payouts", 1, reference="TU-9")
    await wallet.backend.refused("account.update", {"id": ANN, "state": "open"}, "not_allowed")

    # Neither half of an unblocking lets the customer pay.
    await wallet.admin.call("account.update", {"id": ANN, "state": "open"})
    await wallet.stops("blocked-out", payment(ANN, "payouts", 1))
    await wallet.update(ANN, state="frozen", tier="verified")
    await wallet.backend.refused("payment.create", payment(ANN, "payouts", 1), "account_frozen")
    await wallet.admin.call("account.update", {"id": ANN, "state": "open"})
    assert await wallet.left("verified-spending") == 4_900_000
    await wallet.stops("blocked-in", refused)
    await wallet.pay(ANN, SAVINGS, 100_000)

    # The rest is above the basic tier's balance and spending limit, and leaves all the same.
    await wallet.update(ANN, tier="closing")
    await wallet.stops("closing-in", payment(BANK, ANN, 1))
    await wallet.stops("closing-out", payment(ANN, BOB, 1))
    await wallet.pay(SAVINGS, ANN, 100_000)
    last = await wallet.pay(ANN, "payouts", 115_300)
    await wallet.update(ANN, state="closed")
    await wallet.backend.refused("payment.create", {"id": new_id(), "refund": last["id"]},
                                 "account_closed")
    await wallet.admin.call("account.update", {"id": ANN, "state": "open"})
    await wallet.refund(last)
