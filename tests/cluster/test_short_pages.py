"""The tools follow a list's cursor, because a page can be short and need not be the last."""
import asyncio

from client import leg, new_id, payment
from dev_node import december, follow
from harness import case

LEGS, BATCH_PAYMENTS, PAGE_ROWS, COMPARED = 20, 200, 100, 50000


async def sellers_open(node, count):
    sellers = [f"seller:{number:05}" for number in range(count)]
    for at in range(0, count, 200):
        await asyncio.gather(*(node.call("account.open", {"id": one, "currency": "EUR"})
                               for one in sellers[at:at + 200]))
    return sellers


async def batches_send(node, items):
    for at in range(0, len(items), BATCH_PAYMENTS):
        await node.call("payment.batch", {"mode": "atomic", "results": "refused",
                                          "items": items[at:at + BATCH_PAYMENTS]})


async def sellers_pay(node, sellers):
    await batches_send(node, [
        {"id": new_id(), "legs": [leg("bank", one, 1) for one in sellers[at:at + LEGS]]}
        for at in range(0, len(sellers), LEGS)])


@case(120)
async def the_other_time_is_compared_over_many_short_pages(run):
    async with december(run) as node:
        sellers = await sellers_open(node, 6000)
        await sellers_pay(node, sellers)
        await node.clock("2101-01-05T00:00:00Z")
        for _ in range(25):
            await sellers_pay(node, sellers)
        report = ("trial-balance", "--month", "2100-12")
        errors = node.tool(*report).stderr
        assert "closes with" not in errors and "were compared" not in errors, errors
        await node.pay(payment(sellers[-2], sellers[-1], 1, effective_at="2100-12-15T00:00:00Z"))
        errors = node.tool(*report).stderr
        assert f"by ledger time, {sellers[-2]} closes with 0.01 EUR, not 0.00, and 1 more" in errors


@case(300, long_only=True)
async def both_times_are_compared_for_the_same_first_accounts(run):
    async with december(run) as node:
        sellers = await sellers_open(node, COMPARED + 2000)
        await sellers_pay(node, sellers)
        await node.clock("2101-01-05T00:00:00Z")
        await sellers_pay(node, sellers)
        errors = node.tool("trial-balance", "--month", "2100-12").stderr
        assert f"only the first {COMPARED} accounts" in errors, errors
        assert "closes with" not in errors, errors


@case(60)
async def a_capture_is_found_behind_a_page_of_other_payments(run):
    async with december(run) as node:
        hold, = await node.pay(payment("bank", "shop", 1000, hold_seconds=86400))
        first, = await node.pay(follow("capture", hold, amount="500", keep=True,
                                       effective_at="2100-12-01T00:00:00Z"))
        await node.pay(follow("refund", first, amount="7"))
        await batches_send(node, [follow("raise", hold, amount="1") for _ in range(PAGE_ROWS)])
        assert "0.07" in node.tool("payment", "get", hold["id"]).stdout
        node.tool("refund-amount", hold["id"], "0.01 EUR")
        await node.pay(follow("capture", hold, amount="1"))
        refund = ("refund-amount", hold["id"], "0.01 EUR")
        assert "captured in parts" in node.tool(*refund, status=2).stderr


@case(60)
async def a_refund_is_compared_with_a_capture_on_a_later_page(run):
    async with december(run) as node:
        hold, = await node.pay(payment("bank", "shop", 1000, hold_seconds=86400))
        await node.pay(follow("capture", hold, amount="500", keep=True,
                              effective_at="2100-12-01T00:00:00Z"))
        await batches_send(node, [follow("capture", hold, amount="1", keep=True)
                                  for _ in range(PAGE_ROWS)])
        refund = ("refund-amount", hold["id"], "0.01 EUR", "--all-captures", "--effective-at")
        errors = node.tool(*refund, "2100-12-15").stderr
        assert "warning" not in errors, errors
        assert "before its sale of 2100-12-01" in node.tool(*refund, "2100-11-15").stderr


@case(60)
async def missing_finds_the_expiry_of_a_hold_behind_a_page_of_refunds(run):
    async with december(run) as node:
        hold, = await node.pay(payment("bank", "shop", 1000, hold_seconds=3600))
        await node.pay(follow("capture", hold, amount="500", keep=True))
        await node.mark()
        await node.pay(follow("capture", hold, amount="300"))
        await node.lose("2101-01-05T00:00:00Z")
        await batches_send(node, [follow("refund", hold, amount="1", all_captures=True)
                                  for _ in range(PAGE_ROWS)])
        await node.recover()
