"""Lists count the legs that they examine. Their pages still advance, and callers go on."""
import asyncio
import itertools
import json
import pathlib
import re
import subprocess
import sys

import costly
from client import leg, legs_payment, payment
from cluster import patient
from command_line import pay_tool
from example_programs import addresses, example
from harness import TREE, case
from restricted_users import key_of, logged_in, user_params
from work_cluster import opened, pages, rows

WIDE_ACCOUNTS = [f"careless:{number}" for number in range(costly.LEGS)]


def wide(**more):
    return legs_payment(*(leg(name, "careless:b", 1) for name in WIDE_ACCOUNTS), **more)


async def reading(run):
    """The user `reader` has too many accounts for an index, and sees none of WIDE_ACCOUNTS."""
    cluster = await opened(run, nodes=1)
    costly.open_all(cluster, [*WIDE_ACCOUNTS, *(f"reader:{number}" for number in range(100))])
    for user, accounts in (("reader", "reader:*"), ("owner", "careless:*")):
        costly.call(cluster, "user.create", **user_params(user, role="read", accounts=[accounts]))
    return cluster, await logged_in(run, cluster, "reader")


def scatter(cluster, hidden, visible, gaps=(150, 0, 1, 63, 64, 65, 200)):
    """Posts a visible payment after each run of hidden ones, and hidden ones at the end.
    Returns the ids of the visible ones."""
    items, ids, numbers = [], [], itertools.count()
    for gap in gaps:
        items += [hidden(next(numbers)) for _ in range(gap)] + [visible(next(numbers))]
        ids.append(items[-1]["id"])
    costly.post_all(cluster, items + [hidden(next(numbers)) for _ in range(70)], 128)
    return ids


def ids_of(found, name="payments", field="id"):
    return [row[field] for row in rows(found, name)]


LIBRARY_LIST = """
import asyncio, json, sys, payledger
node, params = sys.argv[1], json.loads(sys.argv[2])
async def listed():
    async with payledger.AsyncClient([node]) as client:
        return [one["id"] async for one in client.payment.list(**params)]
with payledger.Client([node]) as client:
    print(json.dumps([[one["id"] for one in client.payment.list(**params)], asyncio.run(listed())]))
"""


async def check_callers(cluster, client, command, status, ids):
    """The protocol, the command line and both Python clients go on past an empty page."""
    for size in (2, 1000):
        found = await pages(client, "payment.list", status=status, limit=size)
        assert ids_of(found) == ids, size
        assert not found[0]["payments"], "the hidden legs did not end the first page"
    key = {"PAYLEDGER_KEY": key_of("reader")}
    for options, wanted in (((), ids), (("--limit", "3"), ids[:3]), (("--json",), ids)):
        shown = pay_tool(cluster, command, *options, env=key).stdout
        assert re.findall(r"[0-9a-f]{8}-[0-9a-f-]{27}", shown) == wanted, (options, shown)
    done = subprocess.run(
        [sys.executable, "-B", "-c", LIBRARY_LIST, *addresses(cluster),
         json.dumps({"status": status})], env={**key, "PYTHONPATH": f"{TREE}/sdk/python"},
        stdout=subprocess.PIPE, timeout=patient(30), check=True)
    assert json.loads(done.stdout) == [ids, ids]


@case(60)
async def holds_are_listed_past_hidden_ones(run):
    cluster, client = await reading(run)
    ids = scatter(cluster, lambda number: wide(hold_seconds=3600 + number),
                  lambda number: payment("reader:1", "shop", 1, hold_seconds=3600 + number))
    await check_callers(cluster, client, "holds", "held", ids)


@case(90)
async def pending_payments_are_listed_and_checked_past_hidden_ones(run):
    cluster, client = await reading(run)
    for debit, approver in (("careless:*", "owner"), ("reader:*", "reader")):
        costly.call(cluster, "rule.create", id=approver, debit=debit, currency="EUR", max="0",
                    per="payment",
                    approvers=[approver])
    ids = scatter(cluster, lambda _: wide(), lambda _: payment("reader:1", "shop", 1))
    await check_callers(cluster, client, "waiting", "pending", ids)

    blocked = pathlib.Path(cluster.dir, "blocked.txt")
    blocked.write_text("mule:*\n")
    check = await asyncio.create_subprocess_exec(
        *example("fraud_check.py", str(blocked), *addresses(cluster)), stdout=subprocess.PIPE,
        env={"PAYLEDGER_KEY": key_of("reader"), "PYTHONDONTWRITEBYTECODE": "1"})
    try:
        for one in ids:
            assert (await check.stdout.readline()).decode() == f"{one} posted\n"
    finally:
        if check.returncode is None:
            check.kill()
        await check.wait()
    assert not rows(await pages(client, "payment.list", status="pending"))


@case(90)
async def no_cursor_of_a_prefix_search_names_a_hidden_payment(run):
    cluster, client = await reading(run)

    def named(number):
        return {"id": f"abcdef00-0000-4000-8000-{number:012}", "reference": f"order {number:05}"}
    ids = scatter(cluster, lambda number: wide(**named(number)),
                  lambda number: payment("reader:1", "shop", 1, **named(number)))
    for search in ({"prefix": "abcdef"}, {"reference_prefix": "order"}):
        for size in (1, 2, 1000):
            found = await pages(client, "payment.list", limit=size, **search)
            assert ids_of(found) == ids, (search, size)
            for page in found[:-1]:
                assert page["payments"] and page["cursor"] == str(page["payments"][-1]["seq"]), page


@case(90)
async def events_of_64_accounts_with_wide_payments_are_listed_once(run):
    cluster, _ = await reading(run)
    items = []
    for number in range(run.rounds(200, 3000)):
        items += [wide(hold_seconds=3600) if number % 97 == 70 else wide(),
                  payment("bank", "shop", 1, hold_seconds=3600)]
    items.append(payment(WIDE_ACCOUNTS[-1], "shop", 1, hold_seconds=3600))
    costly.post_all(cluster, items, 256)
    own = [one for one in items if one.get("debit") != "bank"]
    for client in (await logged_in(run, cluster, "owner"), await run.client(cluster)):
        for order, step in (("oldest", 1), ("newest", -1)):
            for kind, is_hold in (("payment.held", True), ("payment.posted", False)):
                found = await pages(client, "event.list", accounts=WIDE_ACCOUNTS, types=[kind],
                                    order=order, limit=1000)
                assert ids_of(found, "events") == \
                    [one["id"] for one in own if ("hold_seconds" in one) == is_hold][::step]
                assert len(found) > 2, (order, kind)


@case(90)
async def a_statement_has_each_line_once_among_wide_holds(run):
    cluster, _ = await reading(run)
    client = await logged_in(run, cluster, "owner")
    ids = scatter(cluster, lambda _: wide(hold_seconds=3600),
                  lambda _: payment("careless:a", "careless:b", 1), gaps=(500, 0, 1, 300))
    for span in ({}, {"effective_before": "2200-01-01T00:00:00Z"}):
        for order, step in (("oldest", 1), ("newest", -1)):
            found = await pages(client, "account.statement", id="careless:b", order=order,
                                limit=1000, **span)
            assert [(line["payment"], int(line["posted"])) for line in rows(found, "lines")] == \
                list(zip(ids, itertools.count(1)))[::step], (span, order)
            assert len(found) > 1, f"the legs of the holds ended no page: {span} {order}"
            assert {(page["opening"], page["closing"]) for page in found} == {("0", str(len(ids)))}
    shown = pay_tool(cluster, "statement", "careless:b", "--json",
                     env={"PAYLEDGER_KEY": key_of("owner")}).stdout
    assert re.findall(r"[0-9a-f]{8}-[0-9a-f-]{27}", shown) == ids, shown
