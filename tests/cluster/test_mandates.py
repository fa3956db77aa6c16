"""Mandates and rules as people use them: the command line, lists, events, a new day."""
import asyncio
import json
import pathlib
import time

import websockets

from api_keys import close, new_user
from client import new_id, payment
from cluster import wait_until
from command_line import pay_tool, town
from exit_statuses import REFUSED, USAGE
from fake_clock import DAY_S, clocks
from harness import case
from restricted_users import pushed_until

DAILY = ("--debit", "carol", "--credit", "shop:*", "--max", "50.00 EUR", "--per", "day")
UNLIMITED = ("--max", "unlimited")


def tool_as(cluster, key, *words, status=0):
    done = cluster.tool(*words, "--node", f"127.0.0.1:{cluster.nodes[1].client_port}", check=False,
                        env={"PAYLEDGER_KEY": key})
    assert done.returncode == status, done
    return done


def give(cluster, *words):
    """The answer, with the holder's key where he is new."""
    return json.loads(pay_tool(cluster, "mandate", "create", *words, "--json").stdout)


async def client_as(run, cluster, key, node=1):
    is_old = int(websockets.__version__.split(".")[0]) < 14
    option = "extra_headers" if is_old else "additional_headers"
    return await run.client(cluster, node, **{option: {"Authorization": f"Bearer {key}"}})


async def ids(client, kind, **params):
    """All that a list has, one a page."""
    found, cursor = [], None
    while True:
        page = await client.call(f"{kind}.list", {**params, "limit": 1, "cursor": cursor})
        found += [one["id"] for one in page[f"{kind}s"]]
        cursor = page["cursor"]
        if cursor is None:
            return found


@case(60)
async def a_till_only_takes_payments(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    early, gone = (give(cluster, "early", "--debit", "*", *UNLIMITED, "--id",
                        f"early:{number}")["id"]
                   for number in range(2))
    pay_tool(cluster, "mandate", "end", gone)
    said = close(cluster)
    assert early in said and gone not in said, said
    for wrong, status in ((("--debit", "shop*", *UNLIMITED), REFUSED),
                          (("--credit", "shop:1", *UNLIMITED), USAGE),
                          (("--debit", "carol", "--max", "1.001 EUR", "--per", "day"), USAGE)):
        pay_tool(cluster, "mandate", "create", "till", *wrong, status=status)
    key = pay_tool(cluster, "mandate", "create", "till", "--debit", "customer:*", "--credit",
                   "shop:1", "--max", "unlimited").stdout.strip()
    assert "till" not in close(cluster)
    paid = tool_as(cluster, key, "pay", "customer:7", "shop:1", "19.99 EUR").stdout
    assert "posted" in paid and "available" not in paid, paid
    for words in (("pay", "shop:1", "customer:7", "1 EUR"), ("pay", "customer:7", "bank", "1 EUR"),
                  ("pay", "carol", "shop:1", "1 EUR"), ("account", "open", "till", "EUR"),
                  ("mandate", "create", "till", "--debit", "carol", "--max", "unlimited"),
                  ("mandate", "end", early)):
        assert "not_allowed" in tool_as(cluster, key, *words, status=REFUSED).stderr, words


@case(60)
async def a_customer_lends_and_it_stops_with_her(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    carol, friend = new_user(cluster, "carol", "--role", "pay"), new_user(cluster, "friend",
                                                                          "--role", "pay")
    bot = tool_as(cluster, carol, "mandate", "create", "carol:bot", *DAILY).stdout.strip()
    lent = tool_as(cluster, carol, "mandate", "create", "friend", *DAILY, "--for", "1h").stdout
    assert "carol:" in lent and "plk1_" not in lent, lent
    tool_as(cluster, carol, "mandate", "create", "till", *DAILY, status=REFUSED)
    tool_as(cluster, carol, "mandate", "create", "carol:bot", "--debit", "bank", "--max",
            "unlimited", status=REFUSED)
    for key in (bot, friend):
        tool_as(cluster, key, "pay", "carol", "shop:1", "38.00 EUR")
    assert "50.00" in tool_as(cluster, bot, "mandate", "list").stdout
    pay_tool(cluster, "user", "freeze", "carol")
    for key in (bot, friend):
        tool_as(cluster, key, "pay", "carol", "shop:1", "0.01 EUR", status=REFUSED)


@case(60)
async def a_name_taken_beforehand_gets_no_power_unasked(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    tool_as(cluster, new_user(cluster, "shop", "--role", "pay"), "user", "create", "shop:refunds",
            "--role", "read")
    admin = await run.client(cluster)
    assert [one.get("maker") for one in (await admin.call("user.list"))["users"]] == [None, "shop"]
    for words in (("mandate", "create", "shop:refunds", "--debit", "bank", "--max", "unlimited"),
                  ("rule", "create", "big", *DAILY, "--approvers", "shop,shop:refunds", "--need",
                   "1")):
        for more in ((), ("--maker", "carol")):
            assert "--maker shop" in pay_tool(cluster, *words, *more, status=USAGE).stderr
        assert await ids(admin, words[0]) == []
        pay_tool(cluster, *words, "--maker", "shop")


@case(60)
async def who_approves_a_refund_is_not_shown_the_original(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    anna, carol = [await client_as(run, cluster, new_user(cluster, name, "--role", "pay"))
                   for name in ("anna", "carol")]
    pay_tool(cluster, "rule", "create", "each", "--debit", "shop:1", "--max", "0 EUR", "--per",
             "payment", "--approvers", "anna")
    paid = await carol.call("payment.create", payment("carol", "shop:1", 9, reference="secret"))
    refund = {"id": new_id()}
    await (await run.client(cluster)).call("payment.create", {**refund, "refund": paid["id"]})
    assert "secret" not in str(await anna.call("payment.get", refund))
    assert "secret" not in str(await anna.call("payment.approve", refund))
    assert "secret" not in str(await anna.call("payment.get", refund))
    assert (await carol.call("payment.get", refund))["original_reference"] == "secret"


@case(60)
async def each_sees_what_concerns_him(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    keys = {user: new_user(cluster, user, "--role", "pay") for user in ("carol", "customer:7",
                                                                        "anna")}
    keys["audit"] = new_user(cluster, "audit", "--role", "read", "--accounts", "*")
    keys["bot"] = give(cluster, "bot", "--id", "daily", *DAILY)["key"]
    keys["till"] = give(cluster, "till", "--id", "take", "--debit", "customer:*", *UNLIMITED)["key"]
    pay_tool(cluster, "call", "mandate.create", json.dumps(
        {"id": "past", "holder": "bot", "debit": "carol", "until": "2020-01-01T00:00:00Z"}))
    pay_tool(cluster, "rule", "create", "cap", "--debit", "customer:*", "--max", "9.00 EUR",
             "--per", "payment")
    pay_tool(cluster, "rule", "create", "big", *DAILY, "--approvers", "anna,audit", "--need", "2",
             "--within", "3h")
    assert "waits 3 hours for 2 of anna audit" in pay_tool(cluster, "rule", "list").stdout
    for user, mandates, rules in (("audit", ["daily", "take"], ["cap", "big"]),
                                  ("carol", ["daily"], ["big"]), ("bot", ["daily"], ["big"]),
                                  ("till", ["take"], ["cap"]), ("customer:7", [], ["cap"]),
                                  ("anna", [], ["big"])):
        client = await client_as(run, cluster, keys[user])
        assert await ids(client, "mandate") == mandates, user
        assert await ids(client, "mandate", holder="bot") == ["daily"] * ("daily" in mandates), user
        assert await ids(client, "rule") == rules, user


@case()
async def a_follower_is_told_of_a_rule_that_is_not_written_yet(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    client, follower = await run.client(cluster), await run.client(cluster)
    await follower.call("account.list")  # now the file has the accounts
    await follower.call("event.subscribe", {"types": ["payment.refused"]})
    _, reply = await asyncio.gather(
        client.call("rule.create", {"id": "none", "debit": "*", "currency": "EUR", "max": "0",
                                    "per": "payment"}),
        client.reply("payment.create", payment("carol", "shop:1", 1)))
    (event,) = await pushed_until(follower, reply["error"]["data"]["seq"])
    assert event["error"]["data"]["rule"] == "none", event


@case(90)
async def an_idle_ledger_knows_that_a_new_day_has_begun(run):
    cluster = run.cluster()
    cluster.format()
    environment, shift = clocks(run, cluster)
    for number in cluster.nodes:
        shift(number, DAY_S + DAY_S // 2 - int(time.time()) % DAY_S)  # noon
        cluster.start(number, env=environment(number))
    await cluster.wait_leader()
    town(cluster)
    made = give(cluster, "bot", *DAILY)
    bot = await client_as(run, cluster, made["key"], await cluster.follower())
    await bot.call("payment.create", payment("carol", "shop:1", 3800))
    declined = payment("carol", "shop:1", 2000)
    data = (await bot.reply("payment.create", declined))["error"]["data"]
    assert (data["mandate"], data["available"], data["needed"], data["resets_at"]) == (
        made["id"], "1200", "2000", made["resets_at"]), data

    async def has(amount):
        return (await bot.settled("mandate.list", {}))["mandates"][0]["available"] == amount
    assert await has("1200")
    times = {(await bot.call("mandate.list"))["time"] for _ in range(10)}
    assert len(times) == 10, f"each list is as of now, not of the last write: {times}"
    for number in cluster.nodes:
        shift(number, 2 * DAY_S + DAY_S // 2 - int(time.time()) % DAY_S)
    await wait_until("a new day", 30, lambda: has("5000"))
    again = (await bot.reply("payment.create", declined))["error"]["data"]
    assert again == {**data, "replayed": True}, again
    await bot.call("payment.create", payment("carol", "shop:1", 5000))
    pay_tool(cluster, "mandate", "end", made["id"])
    types = ["mandate.created", "payment.refused", "mandate.ended"]
    events = (await (await run.client(cluster)).call("event.list", {"types": types}))["events"]
    assert [event["type"] for event in events] == types, events
    assert (events[0]["holder"], events[0]["max"]) == ("bot", "5000"), events
    assert events[1]["error"]["data"]["mandate"] == events[2]["id"] == made["id"], events


@case(60)
async def a_second_clerk_does_not_pay_a_file_again(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    first, second = (give(cluster, clerk, "--debit", "carol", *UNLIMITED)["key"]
                     for clerk in ("a", "b"))
    path = pathlib.Path(cluster.dir, "lines.csv")
    batch = ("batch", str(path), "--name", "december")
    path.write_text("debit,credit,amount,currency\ncarol,shop:1,5.00,EUR\n")
    tool_as(cluster, first, *batch)
    said = tool_as(cluster, second, *batch, "--as-new", status=REFUSED).stderr
    assert "may be paid already" in said and "--again" not in said, said
    path.write_text(path.read_text().replace("5.00", "5.50"))
    assert "another user" in tool_as(cluster, second, *batch, status=USAGE).stderr
    assert "no longer in the" in tool_as(cluster, first, *batch, status=USAGE).stderr
    # Nor where his own payments stand among the other's.
    path.write_text(path.read_text() + 20 * "carol,shop:1,0.01,EUR\n")
    tool_as(cluster, second, *batch, "--as-new")
    assert "another user" in tool_as(cluster, second, *batch, status=USAGE).stderr
    tool_as(cluster, second, *batch[:-1], "january")


@case(60)
async def a_command_that_is_run_twice_leaves_no_twin(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    for words in (DAILY, (*DAILY[:-1], "payment"), ("--debit", "customer:*", *UNLIMITED)):
        first = give(cluster, "bot", *words)["id"]
        again = pay_tool(cluster, "mandate", "create", "bot", *words, status=USAGE)
        assert first in again.stderr and again.stdout == "", again
    assert "has 3 more" in pay_tool(cluster, "mandate", "create", "bot", *DAILY, "--id", "b").stderr
    # What it left in $key is not taken for "no key".
    tool_as(cluster, "", "pay", "bank", "carol", "1 EUR", status=USAGE)
    for verb, frozen in (("freeze", True), ("unfreeze", False)):
        user = json.loads(pay_tool(cluster, "user", verb, "bot", "--json").stdout)
        assert user["frozen"] == frozen, user


@case(60)
async def what_binds_nothing_is_not_called_done(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    pay_tool(cluster, "currency", "create", "USD", "2")
    limit = ("--max", "5.00 EUR", "--per", "day")
    rule = ("rule", "create", "cap", "--debit", "customer:*", *limit)
    mandate = ("mandate", "create", "bot", "--id", "daily", *DAILY)
    for words, name in ((rule, "cap"), (mandate, "daily")):
        assert "note" not in pay_tool(cluster, *words).stderr
        pay_tool(cluster, *words)
        pay_tool(cluster, words[0], "end", name)
        assert "choose a new id" in pay_tool(cluster, *words, status=1).stderr
    pay_tool(cluster, "mandate", "create", "bot", *DAILY, "--until", "2020-01-01T00:00:00Z",
             status=2)
    pay_tool(cluster, "user", "create", "app", "--role", "pay", "--accounts", "customer:*")
    pay_tool(cluster, "user", "create", "olga", "--role", "operate")
    for words, note in (
            (("rule", "create", "a", "--debit", "customer", *limit), "'customer' currently"),
            (("rule", "create", "b", "--debit", "carol", "--credit", "shops:*", *limit),
             "'shops:*' currently matches no account"),
            (("rule", "create", "c", "--debit", "carol", "--max", "5.00 USD", "--per", "payment"),
             "no account in USD"),
            (("rule", "create", "d", "--debit", "customer:7", *limit, "--approvers", "olga,app",
              "--need", "1"), "note: app also pays from these accounts"),
            (("mandate", "create", "app", "--debit", "customer:7", *limit), "can already pay"),
            (("mandate", "create", "olga", *DAILY), "cannot pay")):
        said = pay_tool(cluster, *words).stderr
        assert note in said and said.count("note:") == 1, (words, said)
    said = pay_tool(cluster, "mandate", "create", "app", *DAILY).stderr
    assert "note" not in said and "warning" not in said, said
