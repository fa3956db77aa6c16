"""Credit rules, balance rules, exceptions, weeks and years, on the real programs."""
import asyncio

from book import Book, fresh, posted
from client import Payer, Refused, leg, legs_payment, payment
from command_line import Cli
from dev_node import CREATE, december, follow, temporary
from exit_statuses import REFUSED, USAGE
from harness import case
from releases import extract_case
from restricted_users import logged_in, pushed_until, town, user_params

DETAILS = {"rule", "mandate", "available", "needed", "currency", "resets_at"}


def rule(name, most, per, **more):
    return {"id": name, "currency": "EUR", "max": str(most), "per": per, **more}


def receives(name, credit, most, per, **more):
    return rule(name, most, per, each="credit", credit=credit, **more)


def hold(debit, credit, amount):
    return payment(debit, credit, amount, hold_seconds=600)


async def left(client, account):
    rules = (await client.call("rule.list", {"account": account}))["rules"]
    return {one["id"]: int(one["available"]) for one in rules}


async def exceeds(client, params, name, available, needed, **facts):
    error = await client.refused(CREATE, params, "limit_exceeded")
    facts |= {"rule": name, "available": str(available), "needed": str(needed)}
    assert facts.items() <= error.data.items(), (facts, error.data)
    return error


@case()
async def a_balance_rule_counts_what_is_promised(run):
    _, ann, _ = await town(run)
    await ann.call("rule.create", receives("most", "carol", 1500, "balance"))
    error = await exceeds(ann, payment("bank", "carol", 501), "most", 500, 501, resets_at=None)
    assert "most allows 5.00 EUR more in this account, 5.01 needed" in str(error), error
    coming, going = hold("bank", "carol", 300), hold("carol", "shop", 900)
    for one in (coming, going):
        await ann.call(CREATE, one)
    assert await left(ann, "carol") == {"most": 200}
    await exceeds(ann, follow("raise", coming, amount="201"), "most", 200, 201)

    def through(amount, fee, **more):
        return legs_payment(leg("carol", "shop", fee), leg("bank", "carol", amount), **more)
    await exceeds(ann, through(250, 49), "most", 200, 201, param="legs[1].amount")
    await exceeds(ann, through(250, 50, hold_seconds=600), "most", 200, 250)
    await ann.call("rule.create", rule("large", 249, "payment", debit="bank", approvers=["carol"]))
    await exceeds(ann, through(250, 50), "most", 200, 250)
    await ann.call("rule.end", {"id": "large"})
    await ann.call(CREATE, through(250, 50))
    await ann.call("rule.update", {"id": "most", "max": "100"})
    await ann.call(CREATE, follow("raise", coming, hold_seconds=900))
    await ann.call(CREATE, through(50, 50))
    await exceeds(ann, follow("capture", coming, amount="301", force=True), "most", 0, 1)
    await ann.call(CREATE, follow("capture", coming))
    await ann.call(CREATE, follow("capture", going))
    await ann.call(CREATE, follow("refund", going, all_captures=True))
    await exceeds(ann, payment("bank", "carol", 1, force=True), "most", 0, 1)
    await ann.call("rule.update", {"id": "most", "counts_forced": True})
    await ann.call(CREATE, payment("bank", "carol", 1, force=True))
    assert await posted(ann, "carol") == 1501
    await ann.call(CREATE, payment("carol", "shop", 2000, force=True))
    assert await left(ann, "carol") == {"most": 599}


@case()
async def counters_of_payees_restore_and_end_with_their_period(run):
    async with december(run) as node:  # a Friday
        client = node.client
        await node.call("rule.create", receives("weekly", "*", 100, "week", restores=True,
                                                **{"except": ["ann"]}))
        await node.call("rule.create", rule("yearly", 500, "year", debit="ann",
                                            **{"except": ["bank", "x:*"]}))
        held = hold("bank", "shop", 70)
        await node.pay(held, payment("ann", "shop", 500), payment("ann", "bank", 200))
        await exceeds(client, payment("ann", "shop", 1), "yearly", 0, 1,
                      resets_at="2101-01-01T00:00:00.000000000Z")
        await exceeds(client, payment("bank", "shop", 31), "weekly", 30, 31,
                      resets_at="2101-01-03T00:00:00.000000000Z")
        await node.pay(follow("lower", held, amount="20"), follow("capture", held, amount="40"))
        await node.pay(follow("refund", held, all_captures=True))
        assert await left(client, "shop") == {"weekly": 60}
        assert await left(client, "bank") == {"weekly": 100}
        await node.clock("2101-01-02T23:00:00Z")
        assert await left(client, "ann") == {"weekly": 100, "yearly": 500}
        await exceeds(client, payment("bank", "shop", 61), "weekly", 60, 61)
        await node.clock("2101-01-03T00:00:00Z")
        await node.pay(payment("bank", "shop", 100))
        await node.stop()
        node.check()


@case()
async def an_expiring_account_is_an_account_of_its_own(run):
    async with december(run) as node:
        await node.call("account.open", {
            "id": "ann:gift", "currency": "EUR", "main": "ann", "pays": "shop",
            "expires_at": "2101-02-01T00:00:00Z", "expires_to": "shop"})
        await node.call("rule.create", receives("most", "*", 1000, "balance"))
        await node.call("rule.create", receives("sales", "shop", 50, "total", debit="ann"))
        await node.pay(payment("bank", "ann:gift", 1000), payment("bank", "shop", 900))
        await exceeds(node.client, payment("bank", "ann:gift", 1), "most", 0, 1)
        await exceeds(node.client, payment("ann", "shop", 51, use_expiring=True), "sales", 50, 51)
        await node.clock("2101-02-01T00:00:00Z")
        assert await posted(node.client, "shop") == 1900
        assert await left(node.client, "shop") == {"most": 0, "sales": 50}


@case()
async def a_payer_learns_nothing_of_a_hidden_payee(run):
    cluster, ann, carol = await town(run)
    await ann.call("user.create", user_params("shop"))
    shop = await logged_in(run, cluster, "shop")
    await ann.call("rule.create", receives("secret", "shop", 77, "balance"))
    await ann.call("rule.create", rule("own", 200, "payment", debit="carol"))
    await ann.call("mandate.create", {"id": "m", "holder": "carol", "debit": "shop"})
    await carol.call("event.subscribe")
    await exceeds(carol, payment("carol", "shop", 201), "own", 200, 201)
    probe = payment("carol", "shop", 78)
    for _ in range(2):
        error = await carol.refused(CREATE, probe, "limit_exceeded", recorded=True)
        assert not DETAILS & set(error.data) and "secret" not in str(error), error
    seq = error.data["seq"]
    for method, params in (("payment.get", {"id": probe["id"]}), ("rule.list", {}),
                           ("event.list", {"types": ["payment.refused"]}),
                           ("payment.simulate", {"mode": "atomic", "items": [probe]})):
        sees = ["secret" in str(await one.call(method, params)) for one in (carol, shop)]
        assert sees == [False, True], (method, sees)
    assert "secret" not in str(await pushed_until(carol, seq))
    for mode in ("independent", "atomic"):
        request = {"mode": mode, "items": [payment("carol", "shop", 78)]}
        would = [(await one.call("payment.simulate", request))["results"][0]["would"]
                 for one in (carol, ann)]
        assert would == ["posted", "refused"], would
    await carol.refused("rule.list", {"account": "shop"}, "not_found")


@case()
async def a_combination_without_meaning_is_rejected(run):
    _, ann, _ = await town(run)
    await ann.call("account.open", {"id": "cash", "currency": "EUR", "normal": "debit"})
    nine = [f"a{number}" for number in range(9)]
    for more, code, param in (
            ({"each": "debit"}, "missing_field", "debit"),
            ({"each": "debit", "debit": None}, "missing_field", "debit"),
            ({"each": None, "debit": "*"}, "field_invalid", "each"),
            ({"each": "both"}, "field_invalid", "each"),
            ({"each": "debit", "debit": "*"}, "field_invalid", "per"),
            ({"credit": None}, "missing_field", "credit"),
            ({"credit": "cash"}, "field_invalid", "credit"),
            ({"approvers": ["ann"], "per": "day"}, "field_invalid", "approvers"),
            ({"exempt_forced": True, "per": "day"}, "field_invalid", "exempt_forced"),
            ({"restores": True}, "field_invalid", "restores"),
            ({"restores_unapproved": True, "per": "payment"}, "field_invalid",
             "restores_unapproved"),
            ({"tier": "a", "counts_all_tiers": True}, "field_invalid", "counts_all_tiers"),
            ({"except": ["*"]}, "field_invalid", "except"),
            ({"debit": "a:b:*", "except": ["x", "a:*"]}, "field_invalid", "except"),
            ({"debit": "a:*", "except": ["a:1", "carol"]}, "field_invalid", "except"),
            ({"except": nine}, "field_invalid", "except"),
            ({"except": "fees"}, "field_invalid", "except")):
        await ann.refused("rule.create", {**receives("r", "carol", 1, "balance"), **more}, code,
                          param=param)
    await ann.refused("mandate.create", rule("m", 1, "balance", holder="carol", debit="shop"),
                      "field_invalid", param="per")
    made = await ann.call("rule.create", receives("r", "*", 0, "balance", **{"except": []}))
    assert (made["each"], made["debit"], "except" in made) == ("credit", "*", False), made
    assert (await ann.call("rule.create", receives("r", "*", 0, "balance", debit="*")))["replayed"]
    await ann.refused("rule.create", receives("r", "*", 0, "balance", **{"except": ["x"]}),
                      "already_exists", param="except")
    await ann.call(CREATE, payment("cash", "bank", 1))
    await ann.call(CREATE, payment("carol", "cash", 1))  # the rule ignores a debit-normal account
    longest = [f"{number}" * 64 for number in range(8)]
    made = await ann.call("rule.create", rule("x" * 64, 1, "year", debit="y" * 64, tier="t" * 32,
                                              **{"except": longest}))
    assert made["except"] == longest == (await ann.call("rule.list"))["rules"][1]["except"]


@case()
async def a_refund_without_a_mandate_names_the_account_that_it_lacks(run):
    _, ann, carol = await town(run)
    await ann.call("mandate.create", {"id": "top-ups", "holder": "carol", "debit": "bank",
                                      "credit": "customer:*"})
    payout = payment("carol", "bank", 10)
    await carol.call(CREATE, payout)
    error = await carol.refused(CREATE, follow("refund", payout), "not_allowed")
    assert error.data["account"] == "bank", error
    assert "permission for bank" in str(error) and "mandate" in str(error), error


@case()
async def the_command_line_takes_and_shows_them(run):
    cli = Cli(await run.common()).setup()
    name, most = fresh("rule"), ("--max", f"150 {cli.currency}")
    assert "--each credit" in cli.run("rule", "create", name, "--credit", cli.alice, *most,
                                      "--per", "balance", status=USAGE).stderr
    made = cli.run("rule", "create", name, "--each", "credit", "--credit", cli.alice, *most,
                   "--per", "balance", "--except", f"{cli.alice},savings:*")
    assert f"each credit, except {cli.alice} savings:*" in made.stdout, made
    assert made.stderr.count("note: ") == 1 and "--except 'savings:*'" in made.stderr, made
    cli.run("pay", cli.bank, cli.alice, f"100 {cli.currency}")
    assert " balance      50.00 " in cli.run("rule", "list", "--account", cli.alice).stdout
    assert "allows 50.00" in cli.run("pay", cli.bank, cli.alice, f"51 {cli.currency}",
                                     status=REFUSED).stderr
    cli.run("rule", "end", name)


@case(60)
async def the_new_rules_wait_for_level_7(run):
    async with temporary(run) as node:
        extract_case("level_5", node.folder)
        await node.start("data")
        await node.call("cluster.upgrade", {"to": 6})
        requests = [("rule.create", receives("a", "ann", 1, "day")),
                    ("rule.create", rule("b", 1, "day", debit="ann", **{"except": ["fees"]})),
                    ("rule.create", rule("c", 1, "week", debit="ann")),
                    ("mandate.create", rule("d", 1, "year", debit="ann", holder="payer"))]
        for method, params in requests:
            await node.client.refused(method, params, "not_supported_yet")
        await node.call("rule.create", rule("e", 1, "day", debit="*", tier="basic", each="debit"))
        opening = {"id": "typo", "currency": "EUR", "tier": "Basic"}
        await node.call("account.open", opening)
        assert (await node.call("cluster.upgrade"))["level"] == 7
        for method, params in requests:
            await node.call(method, params)
        assert (await node.call("account.open", opening))["replayed"]
        error = await node.client.refused("account.open", {**opening, "id": "next"},
                                          "field_invalid", param="tier")
        assert 'or use "basic"' in str(error), error
        await node.stop()
        node.check()


@case(60, real_timeouts=True)
async def racing_top_ups_fill_an_account_exactly_through_a_failover(run):
    cluster = await run.started()
    leader = await cluster.wait_leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    account = await book.customer(client)
    await client.call("rule.create", {**receives("most", account, 120, "balance"),
                                      "currency": book.currency})
    accepted = []

    async def top_up(first):
        payer = Payer(cluster, first)
        try:
            while True:
                more = {"hold_seconds": 600} if len(accepted) % 3 == 0 else {}
                accepted.append(await payer.pay(payment(book.bank, account, 1, **more)))
                if len(accepted) == 110:
                    cluster.kill(leader)
        except Refused as refusal:
            assert "limit_exceeded" in str(refusal), refusal
        finally:
            await payer.close()
    await asyncio.gather(*(top_up(number) for number in 2 * list(cluster.nodes)))
    client = await run.client(cluster, await cluster.wait_leader())
    row = await client.call("account.get", {"id": account})
    assert int(row["posted"]) + int(row["credits_held"]) == len(accepted) == 120, row
