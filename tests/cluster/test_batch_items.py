"""The items of a batch are counted by code, and those refused without a record are logged."""
import asyncio
import re

from book import Book
from client import leg, legs_payment, payment
from cluster import wait_until
from harness import case


async def counts(cluster):
    _, _, text = await asyncio.to_thread(cluster.http, 1, "GET", "/metrics")
    found = re.findall(r'^payledger_batch_items_total\{code="(\w+)"\} (\d+)$', text.decode(), re.M)
    return {code: int(count) for code, count in found if count != "0"}


async def lines_until(cluster, part):
    """The log's lines, once one of them contains `part`."""
    async def probe():
        text = cluster.log_text(1)
        return text.splitlines() if part in text else None
    return await wait_until(f"a log line with {part}", 10, probe)


@case()
async def items_are_counted_and_unrecorded_refusals_are_logged(run):
    cluster = await run.started(nodes=1, top="log_requests = 10000")
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    bank, poor, shop = book.bank, await book.customer(client), await book.customer(client)
    used = legs_payment(leg(bank, shop, 1))
    await client.call("payment.create", used)
    assert await counts(cluster) == {}

    for results in ("all", "refused"):
        malformed, no_funds = payment(bank, shop, "0.5"), payment(poor, shop, 7)
        items = [payment(bank, shop, 1), malformed, no_funds, {"id": "x"},
                 {**payment(bank, poor, 2), "id": used["id"]}, used]
        await client.call("payment.batch",
                          {"mode": "independent", "results": results, "items": items})
    # The parser refuses every item of this batch, so the ledger never sees it.
    await client.call("payment.batch", {"mode": "independent", "items": [payment(bank, shop, 0)]})
    await client.call("payment.batch", {"mode": "atomic", "items": [
        payment(bank, shop, 1), payment(poor, shop, 7)]})
    await client.refused("payment.batch", {"mode": "atomic", "items": [malformed]})
    # A large batch takes another parser.
    await client.call("payment.batch", {"mode": "independent",
                                        "items": [payment(bank, shop, 1) for _ in range(500)]})
    assert await counts(cluster) == {
        "ok": 504, "amount_invalid": 2, "insufficient_funds": 3, "missing_field": 2,
        "idempotency_mismatch": 2, "amount_zero": 1, "batch_aborted": 1}

    lines = await lines_until(cluster, " items=500 ")
    logged = [line.partition(" item: ")[2] for line in lines if " item: " in line]
    trace = re.search(r" trace=\S+", [one for one in lines if " items=6 " in one][1]).group()
    assert logged[3:6] == [
        f"code=amount_invalid{trace} index=1 payment={malformed['id']}",
        f"code=missing_field{trace} index=3",
        f"code=idempotency_mismatch{trace} index=4 payment={used['id']} debit={bank} credit={poor}"]
    assert [one.split()[0] for one in logged[:3] + logged[6:]] == [
        "code=amount_invalid", "code=missing_field", "code=idempotency_mismatch",
        "code=amount_zero"], logged


@case()
async def item_lines_stay_within_log_requests(run):
    cluster = await run.started(nodes=1, top="log_requests = 20")
    client = await run.client(cluster, 1)
    await client.call("payment.batch", {"mode": "independent",
                                        "items": [payment("a", "b", 0) for _ in range(8192)]})
    assert await counts(cluster) == {"amount_zero": 8192}
    await cluster.terminate(1)
    assert 1 <= cluster.log_text(1).count(" item: ") < 20
