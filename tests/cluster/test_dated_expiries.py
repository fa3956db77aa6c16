"""With date_expiries, unused credit is booked in the period in which it ends."""
import asyncio
import json
import os
import subprocess

import websockets

from backups import prepared
from cards import FEBRUARY, JANUARY, START, credit_params, grant, hold, programme, user
from client import payment
from dev_node import CREATE, follow
from harness import case
from import_files import imported, line, pay, restored

LAST_NS = "2100-12-31T23:59:59.999999999Z"
NEW_YEAR = "2101-01-01T09:00:00Z"
GROUP = 50  # expiring accounts of one main account


async def expiries(client):
    await client.call("currency.list")  # it waits for the expiries that are due
    events = (await client.call("event.list", {"accounts": ["ann"]}))["events"]
    return [(one["legs"][0]["debit"], int(one["legs"][0]["amount"]), one.get("effective_at"))
            for one in events if one.get("kind") == "expiry"]


async def posted(node, account, before):
    return int((await node.call("account.get", {"id": account, "effective_before": before}))
               ["posted"])


@case()
async def only_what_was_free_at_the_end_is_dated(run):
    async with programme(run) as node:
        accountant = await user(node, "accountant", ["*"], may=["period"])
        await accountant.refused("period.set", {"date_expiries": True}, "not_allowed")
        assert "date_expiries" not in await node.call("period.get")
        assert "unused credit" in node.tool("period", "date-expiries", "on").stdout
        assert (await node.call("period.set", {"date_expiries": True}))["replayed"]
        for name, until in (("plan", JANUARY), ("cut", FEBRUARY), ("next", FEBRUARY)):
            await grant(node, name, 100, until, expires_to="fees")
        sale = payment("ann", "shop", 10, use_expiring=True)
        await node.pay(sale, hold(30, days=31, use_expiring=True))
        await node.clock("2101-01-02T00:00:00Z")
        node.tool("period", "close", "2100-12")
        await node.pay(follow("refund", sale))
        await node.call("account.update", {"id": "cut", "expires_at": "2100-12-20T00:00:00Z"})
        assert "unused credit" not in node.tool("period", "date-expiries", "off").stdout
        await node.clock(FEBRUARY)
        assert await expiries(node.client) == [
            ("plan", 60, LAST_NS), ("plan", 30, None), ("plan", 10, None), ("cut", 100, None),
            ("next", 100, None)]
        assert await posted(node, "fees", JANUARY) == 60


async def group_open(node, number):
    main, names = f"m{number}", [f"m{number}:{k}" for k in range(GROUP)]
    await node.call("account.open", {"id": main, "currency": "EUR"})
    await asyncio.gather(*(node.call("account.open", credit_params(
        name, "2100-12-31T23:59:59Z", main=main, expires_to="fees")) for name in names))
    await node.call("payment.batch", {"mode": "atomic",
                                      "items": [payment("promo", name, 7) for name in names]})


@case(120)
async def a_close_waits_for_a_backlog_and_its_figures_stay(run):
    groups = run.rounds(60, 400)
    async with programme(run) as node:
        await node.call("period.set", {"date_expiries": True})
        for number in range(groups):
            await group_open(node, number)
        await grant(node, "plan", 100, expires_to="fees")
        await node.pay(sale := payment("ann", "shop", 10, use_expiring=True))
        await node.clock(NEW_YEAR)
        _, close = await asyncio.gather(node.call(CREATE, follow("refund", sale)),
                                        node.client.reply("period.set", {"closed_before": JANUARY}))
        if "error" in close:
            assert close["error"]["data"]["code"] == "not_now", close
            assert close["error"]["data"]["param"] == "date_expiries", close
            run.note("the first close had to wait")
        node.process.kill()
        await node.start("old")
        node.tool("period", "close", "2100-12")
        assert await posted(node, "fees", JANUARY) == groups * GROUP * 7 + 90
        assert await expiries(node.client) == [("plan", 90, LAST_NS), ("plan", 10, None)]
        assert await posted(node, "fees", JANUARY) == groups * GROUP * 7 + 90


@case(90)
async def the_command_line_waits_beyond_its_default_timeout(run):
    """A scripted node puts the close off for one second, more often than that timeout allows."""
    refusals = list(range(17))

    async def serve(socket, *_):
        async for text in socket:
            request = json.loads(text)
            answer = {"result": {"seq": 1, "time": NEW_YEAR, "closed_before": START,
                                 "date_expiries": True}}
            if request["method"] == "period.set" and refusals:
                refusals.pop()
                answer = {"error": {"code": -32014, "message": "still being expired", "data": {
                    "code": "not_now", "param": "date_expiries", "retryable": True,
                    "recorded": False, "retry_after_ms": 1000}}}
            await socket.send(json.dumps({"jsonrpc": "2.0", "id": request["id"], **answer}))

    async with websockets.serve(serve, "127.0.0.1", 0) as server:
        tool = await asyncio.create_subprocess_exec(
            run.binary("payledger"), "--node", f"127.0.0.1:{server.sockets[0].getsockname()[1]}",
            "period", "close", "2100-12", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
            env={**os.environ, "HOME": os.devnull})
        try:
            _, errors = await tool.communicate()
            assert tool.returncode == 0 and not refusals and b"being expired" in errors, errors
        finally:
            if tool.returncode is None:
                tool.kill()


@case(60)
async def an_import_dates_expiries_also_after_its_last_line(run):
    cluster = prepared(run, nodes=1)
    accounts = [{"id": "promo", "currency": "EUR", "overdraft": "unlimited"},
                {"id": "ann", "currency": "EUR"}, {"id": "shop", "currency": "EUR"},
                credit_params("plan", "2024-02-01T00:00:00Z"),
                credit_params("pack", "2024-09-01T00:00:00Z")]
    imported(cluster, [
        line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
        line("2024-01-01", "period.set", {"date_expiries": True}),
        *(line("2024-01-01", "account.open", one) for one in accounts),
        pay("2024-01-02", 1, "promo", "plan", 100),
        pay("2024-01-02", 2, "promo", "pack", 50),
        pay("2024-01-03", 3, "ann", "shop", 900, use_expiring=True, force=True, hold_seconds=60),
        line("2024-02-01", "period.set", {"closed_before": "2024-02-01T00:00:00Z"})], check=True)
    assert await expiries(await restored(run, cluster)) == [
        ("plan", 100, "2024-01-31T23:59:59.999999999Z"),
        ("pack", 50, "2024-08-31T23:59:59.999999999Z")]
