"""A customer's history in the API, the command line and the console.

The reference model checks the statement's lines on random histories (tests/support/model_past.c).
"""
import asyncio
import contextlib
import csv
import itertools
import json

import websockets

from cards import FEBRUARY, JANUARY, START, grant, hold, opened, programme, rule, user
from chromium import page
from client import leg, legs_payment, payment
from console_steps import dialog_shows, fill, switch_user, visit
from dev_node import CREATE, follow, temporary
from harness import case
from releases import extract_case
from restricted_users import key_of, town, user_params

ALL = {"with_expiring": True, "with_metadata": True}
NOVEMBER = "2100-11-05T00:00:00Z"


async def lines(client, **params):
    found, cursor = [], None
    while True:
        result = await client.call("account.statement", {"id": "ann", **params, "cursor": cursor})
        found += result["lines"]
        if not (cursor := result["cursor"]):
            return found


def moved(line):
    return [int(line[name]) for name in
            ("debits", "expiring_debits", "credits", "expiring_credits", "posted")]


async def erase(node, one):
    done = await node.get(one)
    await node.call("metadata.erase", {"record": done["seq"], "record_time": done["time"]})


async def month(node):
    await grant(node, "plan", 500)
    reserved = hold(300, use_expiring=True, metadata={"model": "=large\u009b"})
    taken = follow("capture", reserved, amount="200")
    late = payment("ann", "shop", 450, use_expiring=True, effective_at=NOVEMBER, metadata={"a": 1})
    await node.pay(reserved, taken, late, follow("refund", taken, amount="50", metadata={"b": 2}),
                   follow("refund", late, amount="160"))
    await erase(node, late)
    await node.clock(JANUARY)
    await node.call("currency.list")  # waits for the expiry


async def check_month(node):
    ann = await user(node, "ann", ["ann"])
    whole = await lines(ann, **ALL)
    assert [moved(one) for one in whole] == [
        [0, 0, 1000, 0, 1000], [0, 200, 0, 0, 1000], [150, 300, 0, 0, 850], [0, 0, 0, 50, 850],
        [0, 0, 150, 10, 1000], [0, 60, 0, 0, 1000]], whole
    assert [one["counterpart"] for one in whole] == ["bank", *["shop"] * 4, "promo"]
    of_hold = {"original_metadata": {"model": "=large\u009b"}}
    assert [{name: one[name] for name in one if "metadata" in name} for one in whole] == [
        {}, of_hold, {"metadata_erased": True}, {"metadata": {"b": 2}, **of_hold},
        {"original_metadata_erased": True}, {}]
    spans = [{}, {"from": whole[1]["seq"], "to": whole[3]["seq"]}, {"effective_before": FEBRUARY},
             {"effective_from": START, "effective_before": JANUARY},
             {"effective_before": FEBRUARY, "at": whole[1]["seq"]}]
    for span, options, limit in itertools.product(spans, ({}, ALL), (1, 100)):
        oldest = await lines(ann, **span, **options)
        assert oldest and oldest == await lines(ann, **span, **options, limit=limit)
        assert oldest[::-1] == await lines(ann, **span, **options, limit=limit, order="newest")
    assert {one["expiring_debits"] + one["expiring_credits"] for name in ("shop", "plan")
            for one in await lines(node, id=name, **ALL)} == {"00"}


@case()
async def the_options_combine_in_the_api_and_the_command_line(run):
    async with programme(run) as node:
        await month(node)
        await check_month(node)
        team = await user(node, "team", ["team"])
        await node.call("mandate.create", {"id": "budget", "holder": "team", "debit": "ann"})
        await team.refused("account.statement", {"id": "ann", **ALL}, "not_found")
        for name in ("order", *ALL):
            await team.refused("account.statement", {"id": "ann", name: "yes"}, param=name)
        history = node.tool("history", "ann").stdout
        for change in ("held 3.00 (3.00 credit)", "-2.00 (2.00 credit)", "-4.50 (3.00 credit)",
                       "+1.60 (0.10 credit)", "0.60 credit expired"):
            assert change in history, history
        assert "credit" not in node.tool("history", "shop").stdout
        rows = list(csv.DictReader(node.tool(
            "statement", "ann", "--csv", "--newest-first", "--with-expiring", "--with-metadata",
            "--effective", "--month", "2100-12").stdout.splitlines()))
        assert [(row["kind"], row["balance"], row["expiring credits"], row["original metadata"])
                for row in (*rows[:3], rows[-1])] == [
            ("closing", "10.00", "", ""), ("refund", "10.00", "0.10", "(erased)"),
            ("refund", "8.50", "0.50", r'{"model": "=large\u009b"}'), ("opening", "-1.50", "", "")]


@case()
async def a_ledger_of_the_sixth_release_has_them_too(run):
    async with temporary(run) as node:
        before = extract_case("statement", node.folder)
        await node.start("old")
        assert json.dumps([await lines(node),
                           await lines(node, effective_before=FEBRUARY)]) == before["lines"]
        assert node.tool("statement", "ann", "--csv").stdout == before["csv"]
        await check_month(node)


@case()
async def a_charge_counts_once_it_is_approved(run):
    async with programme(run) as node:
        await grant(node, "plan", 500)
        boss = await user(node, "boss", ["boss"])
        await rule(node, "large", 1, "payment", approvers=["boss"])
        await rule(node, "back", 1, "payment", approvers=["boss"], debit="shop")
        sales = [payment("ann", "shop", amount, use_expiring=True, reference=f"sale {amount}",
                         metadata={"name": "Ann"}) for amount in (10, 20, 30)]
        refund = follow("refund", sales[0])
        await boss.call("event.subscribe")
        await node.pay(*sales)
        await boss.call("payment.approve", {"id": sales[0]["id"]})
        await boss.call("payment.reject", {"id": sales[1]["id"]})
        await node.pay(refund)
        await boss.call("payment.approve", {"id": refund["id"]})
        await erase(node, sales[0])
        found = (await lines(node, **ALL))[1:]
        assert [moved(one) for one in found] == [[0, 10, 0, 0, 1000], [0, 0, 0, 10, 1000]], found
        assert "Ann" not in json.dumps(found)
        # As in payment.get, an approver does not learn the original's reference.
        listed = (await boss.call("event.list"))["events"]
        await boss.stray(len(listed) - 1, 10)
        assert "original_reference" not in json.dumps([listed, boss.strays])
        assert json.dumps(await node.call("event.list")).count('"original_reference"') == 2


@case()
async def the_largest_metadata_shortens_a_page(run):
    async with programme(run) as node:
        largest = {"a": "x" * (4096 - len('{"a": ""}'))}
        sale = payment("ann", "shop", 80, metadata=largest)
        await node.call("payment.batch", {"mode": "independent", "items": [
            sale, *(follow("refund", sale, amount="1", metadata=largest) for _ in range(80))]})
        for order, span in itertools.product(("oldest", "newest"),
                                             ({}, {"effective_before": JANUARY})):
            params = {"id": "ann", "limit": 1000, "order": order, **span, **ALL}
            assert len(json.dumps(await node.call("account.statement", params))) < 270 * 1024
            assert len(await lines(node, **params)) == 82


@case()
async def the_command_line_names_an_unknown_kind_without_a_sign(run):
    async def newer_node(socket, _path=None):
        with contextlib.suppress(websockets.exceptions.ConnectionClosed):
            async for text in socket:
                await socket.send(json.dumps({
                    "jsonrpc": "2.0", "id": json.loads(text)["id"], "result": {
                        "scale": 2, "normal": "credit", "cursor": None,
                        "payments": [{"kind": "pledge", "legs": [leg("ann", "shop", 250)]}]}}))

    async with websockets.serve(newer_node, "127.0.0.1", 0, subprotocols=["payledger.v1"]) as mock:
        async with temporary(run) as node:
            node.address = f"127.0.0.1:{mock.sockets[0].getsockname()[1]}"
            for name in ("ann", "shop"):
                shown = (await asyncio.to_thread(node.tool, "history", name)).stdout
                assert " pledge 2.50 " in shown, shown


RENAME_CAPTURES = """{ const real = fetch; window.fetch = async (...request) => new Response(
  (await (await real(...request)).text()).replaceAll('"kind":"capture"', '"kind":"pledge"')) }"""


@case(180)
async def the_console_shows_credit_and_the_legs_that_stay(run):
    cluster, ann, _ = await town(run)
    for code, scale in (("JPY", 0), ("KWD", 3)):
        await ann.call("currency.create", {"code": code, "scale": scale})
        for name in ("desk", "carol"):
            await opened(ann, f"{name}:{code}", currency=code, overdraft="unlimited")
    await opened(ann, "plan", main="carol", pays="shop", expires_at=JANUARY, expires_to="bank")
    await ann.call("period.set", {"date_expiries": True})
    await ann.call("user.create", user_params("agent", accounts=["shop"], may=["rate"], rate=0))
    reserved = payment("carol", "shop", 300, use_expiring=True, hold_seconds=600, force=True,
                       reference="request 1", metadata={"job": "<b>x</b>", "n": 2**64 + 1})
    taken = follow("capture", reserved, amount="200")
    exchange = legs_payment(leg("bank", "shop", 10000), leg("desk:JPY", "carol:JPY", 16200))
    dinars = payment("carol:KWD", "desk:KWD", 2000000)
    for one in (payment("bank", "plan", 500), reserved, exchange, dinars,
                follow("raise", reserved, amount="1", force=True), taken,
                payment("carol", "shop", 450, use_expiring=True)):
        await ann.call(CREATE, one)
    await ann.call("account.list")
    async with page(cluster, address="#account/carol") as show:
        await show.screen(1366)
        await switch_user(show, "ann")
        await show.sees("\u22121.50 EUR\t8.50 EUR\t\u22123.00 EUR", "\u22122.00 EUR",
                        "Forced hold", "Forced raise")
        await visit(show, "#account/carol?tab=statement&order=newest&metadata=1",
                    "1.50 EUR\t\t8.50 EUR\t3.00 EUR", "10.00 EUR\t2.00 EUR",
                    "<b>x</b>", str(2**64 + 1))
        assert await show.download("statement_carol.csv") == cluster.tool(
            "statement", "carol", "--csv", "--newest-first", "--with-expiring",
            "--node", f"127.0.0.1:{cluster.nodes[1].client_port}",
            env={"PAYLEDGER_KEY": key_of("ann")}).stdout
        await visit(show, "#account/carol?tab=statement&cash=1&by=effective", "1.50 EUR",
                    "Expiries are dated")
        await visit(show, "#access", "may rate")
        await visit(show, f"#payment/{dinars['id']}", "Net")
        await show.click("button[name=refund]")
        for text, outcome in (("1,250", "must look like 12.000"), ("1,25", "refunds 1.250 KWD")):
            await dialog_shows(show, "is left to refund")
            await fill(show, "amount", text)
            await dialog_shows(show, outcome)
        await show.click("#cancel")
        await visit(show, f"#payment/{exchange['id']}", "Net")
        await switch_user(show, "agent")
        await show.click("button[name=refund]")
        await dialog_shows(show, "100.00 EUR is left",
                           "carol:JPY keeps 16\u202f200 JPY from desk:JPY")
        await fill(show, "amount", "12,50")
        await dialog_shows(show, "This refunds 12.50 EUR, and leaves 87.50 EUR that you may")
        await show.click("#confirm")
        await show.sees("Refunded 12.50 EUR.", within="notice")
        await show(RENAME_CAPTURES)
        await visit(show, "#account/shop", "pledge 2.00 EUR")
        await visit(show, f"#payment/{taken['id']}", "2.00 EUR pledge")
