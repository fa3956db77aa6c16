"""ledger.totals with more currencies than a page has."""
import asyncio

from harness import case

COUNT = 2200  # their rows are more than the 256 KiB of a page


@case(60)
async def without_limit_all_currencies_are_returned(run):
    client = await run.client(await run.started(nodes=1), 1)
    codes = [f"C{number:04}" for number in range(COUNT)]
    for begin in range(0, COUNT, 200):
        await asyncio.gather(*(client.call("currency.create", {"code": code, "scale": 2})
                               for code in codes[begin:begin + 200]))
    whole = await client.call("ledger.totals", {})
    assert sorted(row["currency"] for row in whole["totals"]) == codes
    assert whole["cursor"] is None
    page = await client.call("ledger.totals", {"limit": 7})
    assert page["totals"] == whole["totals"][:7]
    page = await client.call("ledger.totals", {"cursor": page["cursor"]})
    assert page["totals"] == whole["totals"][7:107] and page["cursor"] is not None
