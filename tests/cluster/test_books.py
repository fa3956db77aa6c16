"""The books' time zone, the accountant and the trial balance, in the command line and console."""
import json
import pathlib
import shlex

from chromium import page
from client import payment
from command_line import pay_tool
from dev_node import JANUARY, december
from harness import case
from releases import FOURTH, TENTH, in_place, release_build
from restricted_users import key_of, logged_in, uid, user_params

NEW_YORK = "America/New_York"
DECEMBER = """\
kind,account,currency,opening,change,closing,debit,credit
account,bank,USD,993.00,-262.00,731.00,731.00,0.00
subtotal,customer:*,USD,-1000.00,-50.00,-1050.00,0.00,1050.00
subtotal,expenses:*,USD,7.00,312.00,319.00,319.00,0.00
total,,USD,0.00,0.00,0.00,1050.00,1050.00
"""


async def books(run, nodes=1):
    """December's expenses are 312.00 in New York, and 19.00 in UTC."""
    cluster = await run.started(nodes=nodes)
    client = await run.client(cluster)
    await client.settled("currency.create", {"code": "USD", "scale": 2})
    for name in ("bank", "expenses:rent", "expenses:post", "customer:1", "customer:2:savings"):
        await client.settled("account.open", {"id": name, "currency": "USD",
                                              "normal": "credit" if "cust" in name else "debit"})
    for debit, credit, amount, time in (
            ("bank", "customer:1", 100000, "2024-11-05T12:00:00Z"),
            ("expenses:post", "bank", 700, "2024-12-01T04:59:59Z"),
            ("expenses:post", "bank", 1200, "2024-12-01T05:00:00Z"),
            ("bank", "customer:2:savings", 5000, "2024-12-09T12:00:00Z"),
            ("expenses:rent", "bank", 30000, "2025-01-01T04:59:59Z")):
        await client.settled("payment.create", payment(debit, credit, amount, effective_at=time))

    def tool(line, status=0, user=None, **env):
        env.update({"PAYLEDGER_KEY": key_of(user)} if user else {})
        return pay_tool(cluster, *shlex.split(line), status=status, env=env)
    return cluster, client, tool


async def effective(client, **params):
    return (await client.call("payment.get", params))["effective_at"][:16]


async def pending_bonus(client):
    """The approver sees none of the accounts."""
    await client.settled("user.create", user_params("boss", role="read"))
    await client.settled("rule.create", {"id": "large", "debit": "customer:1", "currency": "USD",
                                         "max": "0", "per": "payment", "approvers": ["boss"]})
    for number, time in ((1, "2025-01-01T04:00:00Z"), (2, "2025-01-01T05:00:00Z"), (3, None)):
        await client.settled("payment.create", payment(
            "customer:1", "bank", 100, id=uid(number), effective_at=time,
            metadata={"why": "bonus\u202e", "order": 2**64 + 1}))


@case(90)
async def dates_are_read_and_shown_in_the_zone_of_the_books(run):
    cluster, client, tool = await books(run)
    pay = "pay bank customer:1 1.00 USD --effective-at"
    assert not tool(f"period close 2024-10 --tz {NEW_YORK}").stderr
    for line in (f"{pay} 2024-12-01 --dry-run", "period reopen 2025-01", "period show",
                 "totals --month 2024-12 --tz Asia/Tokyo"):
        assert "not midnight" in tool(line).stderr, line
    for name in ("Mars/Olympus", "localtime", "+01", "+01:07", "../UTC", "America", "''"):
        tool(f"period zone {name}", 2)
    await client.refused("period.set", {"zone": "../UTC"}, "field_invalid", param="zone")
    assert "-05:00" in tool("period zone -05:00").stdout
    assert "2024-11-01T00:00:00.000000000-04:00" in tool(f"period zone {NEW_YORK}").stdout

    for number, (typed, wanted) in enumerate((("28.02.2025", "2025-02-28T05:00"),
                                              ("'2025-07-01 09:30'", "2025-07-01T13:30"),
                                              ("2025-02-01 --tz UTC", "2025-02-01T00:00")), 1):
        assert "warning" not in tool(f"{pay} {typed} --id {uid(number)}").stderr
        assert await effective(client, id=uid(number)) == wanted
    assert "skip or repeat" in tool(f"{pay} '2025-11-02 01:30'", 2).stderr
    assert "effective at: 2025-01-31T19:00:00-05:00" in tool(f"payment get {uid(3)}").stdout
    for line in ("account get expenses:rent", "account list", "totals --prefix expenses:r",
                 "statement expenses:rent", "trial-balance --depth 2"):
        assert "300.00" in tool(f"{line} --month 2024-12 --effective").stdout, line
        assert "300.00" not in tool(f"{line} --month 2024-12 --effective --tz UTC").stdout, line
    month = (await client.call("payment.get", {"id": uid(1)}))["time"][:7]
    for line in ("history bank --json", "events"):
        assert uid(1) in tool(f"{line} --month {month} --tz UTC").stdout
        assert uid(1) not in tool(f"{line} --month 2025-02").stdout
    tool("totals --month 2024-12 --at 5", 2)

    for line in (f"{pay} 2025-02-01", "period close 2024-12", "trial-balance --year 2024"):
        assert "does not know" in tool(line, 2, TZDIR=cluster.dir).stderr
    for line in (f"{pay} 2025-02-01 --tz -05:00", f"{pay} 2200-02-01T00:00Z", "period show",
                 f"payment get {uid(3)}", "period zone off"):
        tool(line, TZDIR=cluster.dir)
    assert "zone" not in await client.call("period.get")


@case(90)
async def a_retry_in_another_zone_gets_the_first_outcome(run):
    cluster, client, tool = await books(run)
    named, own = pathlib.Path(cluster.dir, "named.csv"), pathlib.Path(cluster.dir, "own.csv")
    head, row = "debit,credit,amount,currency,effective_at,", "bank,customer:1,1.00,USD,2025-03-09,"
    named.write_text(f"{head}reference\n{row}\n{row}\nbank,second,1.00,USD,2025-11-02,second\n"
                     "bank,third,1.00,USD,2 Nov 2025,third\n")
    own.write_text(f"{head}id\n{row}{uid(9)}\n")
    batch, date = f"batch {named} --name march", "--effective-at 2025-03-09"
    singles = [f"pay bank customer:1 1.00 USD --id {uid(1)} {date}",
               f"refund-amount {uid(1)} 0.10 USD --id {uid(2)} {date}",
               f"reserve customer:1 bank 1.00 USD --id {uid(3)} {date}",
               f"capture-amount {uid(3)} 0.10 USD --keep --id {uid(4)} {date}"]
    for line in (*singles, f"batch {own}"):
        tool(line)
    tool(batch, 1)
    tool("account open second USD")
    tool(f"{batch} --again", 1)
    tool("account open third USD")
    tool(f"period zone {NEW_YORK}")
    assert "1 posted, 3 posted before, 0 refused" in tool(f"{batch} --again").stdout
    assert await effective(client, reference="second") == "2025-11-02T00:00"
    assert await effective(client, reference="third") == "2025-11-02T04:00"

    for zone in ("Pacific/Kiritimati", "off", "Asia/Kathmandu"):
        tool(f"period zone {zone}")
        seq = (await client.call("period.get"))["seq"]
        for line in singles:
            assert " before" in tool(line).stdout, (zone, line)
        assert "0 posted, 4 posted before" in tool(f"{batch} --again --atomic").stdout
        assert "0 posted, 1 posted before" in tool(f"batch {own}").stdout
        tool(f"batch {own} --dry-run")
        assert (await client.call("period.get"))["seq"] == seq
    for line in (singles[0].replace("03-09", "03-10"), f"{singles[0]} --tz {NEW_YORK}"):
        assert "a new id could pay again" in tool(line, 1).stderr
    assert "does not know" in tool(batch, 2, TZDIR=cluster.dir).stderr


@case(90)
async def a_date_far_ahead_gets_a_warning_or_is_refused(run):
    cluster, _, tool = await books(run)
    table, lines = pathlib.Path(cluster.dir, "far.csv"), pathlib.Path(cluster.dir, "far.jsonl")
    table.write_text("debit,credit,amount,currency,effective_at\n"
                     "bank,customer:1,1.00,USD,2162-01-05\n")
    for status, text in ((0, "is dated 2162-01-05"), (1, "too_far_ahead")):
        lines.write_text(json.dumps(
            payment("bank", "customer:1", 1, effective_at="2162-01-05T00:00:00Z")) + "\n")
        for line in ("pay bank customer:1 1.00 USD --effective-at 2162-01-05", f"batch {lines}",
                     f"batch {table} --name run{status}"):
            done = tool(line, status)
            assert text in done.stdout + done.stderr and ("warning" in done.stderr) != status, done
        tool("period future 0", 2)
        assert "86400 s ahead" in tool("period future 1d").stdout


@case(90)
async def an_accountant_closes_and_learns_of_pending_payments(run):
    cluster, client, tool = await books(run, nodes=3)
    tool(f"period zone {NEW_YORK}")
    tool("rule create cap --debit customer:1 --max '9.00 USD' --per total --restores-unapproved")
    await pending_bonus(client)
    for name, accounts in (("cpa", ["*"]), ("blind", ["blind"])):
        await client.settled("user.create",
                             user_params(name, role="read", accounts=accounts, may=["period"]))
    await cluster.wait_equal()
    waiting = tool("waiting", user="boss").stdout
    assert "2024-12-31T23:00:00-05:00" in waiting and "bonus\\u202e" in waiting, waiting
    tool("period close 2024-12", 1, "boss")
    assert "not all pending" in tool("period close 2024-11", user="blind").stderr
    done = tool("period close 2024-12 --json", user="cpa")
    assert json.loads(done.stdout)["closed_before"].startswith("2025-01-01T05:00")
    assert [uid(number) in done.stderr for number in (1, 2, 3)] == [True, False, False], done
    for line in ("period zone UTC", "period window off", "period future off",
                 "pay bank customer:1 1.00 USD", f"approve {uid(2)}", f"reject {uid(2)}"):
        assert "not_allowed" in tool(line, 1, "cpa").stderr, line
    assert "period_closed" in tool(f"approve {uid(1)}", 1, "boss").stderr
    tool(f"reject {uid(2)}", user="boss")
    rules = tool("rule list --account customer:1").stdout
    assert "8.00" in rules and "restores unapproved" in rules, rules
    assert "2024-12-01T00:00" in tool("period reopen 2024-12", user="cpa").stdout
    forwarded = await logged_in(run, cluster, "cpa", await cluster.follower())
    assert (await forwarded.settled("period.set", {}))["zone"] == NEW_YORK
    await cluster.wait_equal()


@case(90)
async def the_trial_balance_adds_up_by_prefix(run):
    _, client, tool = await books(run)
    tool(f"period zone {NEW_YORK}")
    report = "trial-balance --month 2024-12"
    assert "still open" in tool(report).stderr
    assert json.loads(tool(f"{report} --json").stdout)["provisional"]
    seq = json.loads(tool("period close 2024-12 --json").stdout)["seq"]
    tool("account open later USD")
    tool("pay bank later 1.00 USD")
    done = tool(f"{report} --csv --final")
    assert done.stdout == DECEMBER and "still" not in done.stderr, done

    def changes(line, **options):
        return {one["account"]: int(one["change"])
                for one in json.loads(tool(f"{line} --json", **options).stdout)["lines"]}
    assert changes(f"{report} --group customer:") == {
        "bank": -26200, "customer:*": -5000, "expenses:post": 1200, "expenses:rent": 30000, "": 0}
    assert changes("trial-balance --year 2024 --prefix customer:") == {
        "customer:1": -100000, "customer:2:*": -5000, "": -105000}
    assert changes(f"{report} --ledger-time") == {}
    assert changes("trial-balance --from 2025-01-01 --to 2200-01-01 --ledger-time")["bank"] == 73200
    await client.call("user.create", user_params("customer:2"))
    assert changes(report, user="customer:2") == {"customer:*": -5000, "": -5000}
    tool("period reopen 2024-12")
    tool("pay bank later 1.00 USD --effective-at 2024-12-31")
    assert changes(report)["later"] == -100
    assert tool(f"{report} --csv --known-at {seq}").stdout == DECEMBER
    for wrong in ("", "--year 2024 --month 2024-12", "--from 2024-12-02 --to 2024-12-01",
                  "--year 2024 --depth 0", "--year 2024 --group a:,b:"):
        assert not tool(f"trial-balance {wrong}", 2).stdout


@case(120)
async def the_console_keeps_the_view_of_the_books(run):
    cluster, client, tool = await books(run)
    await pending_bonus(client)
    tool(f"period close 2024-11 --tz {NEW_YORK}")
    async with page(cluster, address="#finance?period=2024-12") as show:
        await show.screen(1280)
        await show.sees("in UTC, by effective time", "\t19.00 USD", "does not end at midnight")
        tool(f"period zone {NEW_YORK}")
        await show.click("#menu a[href='#finance']")
        await show.sees(f"in {NEW_YORK}, by effective time", "balanced")
        await show("document.getElementById('period').value = ''")
        await show.enter("period", "2024-12")
        assert "midnight" not in await show.sees("7.00 USD\t312.00 USD\t319.00 USD", "still open")
        assert await show.download("trial-balance_2024-12.csv") == DECEMBER
        await show.click("a[title='expenses:*']")
        await show.click("a[title='expenses:post']")
        await show.sees("Opening balance\n7.00", "Closing balance\n19.00", "2024-12-01 00:00:00")
        saved = await show.download("statement_expenses_post_2024-12-01_2024-12-31_effective.csv")
        assert saved == tool("statement expenses:post --month 2024-12 --effective --csv").stdout

        await show.go("#approvals", f"effective 2024-12-31 {NEW_YORK}")
        await show.click("button[name=reject]")
        text = await show.until("document.querySelector('dialog')?.innerText")
        assert all(one in text for one in ("2024-12-31 23:00", "bonus", str(2**64 + 1))), text
        await show.go("#finance", "Trial balance of expenses:", "312.00 USD")
        await show("document.getElementById('zone').value = 'UTC'")
        await show.click("#apply")
        await show.sees("in UTC, by effective time", f"the books are kept in {NEW_YORK}")
        await show.click("#choice-Ledger-time")
        await show.sees("by ledger time", "No account has a balance")
        await show.go("#account/bank?tab=statement", "Closing balance", "These dates are in UTC")
        assert "by=ledger&tz=UTC" in await show("location.hash")

        await client.call("period.set", {"zone": "Mars/Olympus"})
        await show.go("#finance?period=2024&group=customer:", "does not know", "expenses:post")
        assert await show.download("trial-balance_2024.csv") == tool(
            "trial-balance --year 2024 --group customer: --csv --tz UTC").stdout
        await show.screen(320)
        assert await show("document.documentElement.scrollWidth") <= 320
        await show("""{ const real = fetch; window.fetch = async (...all) => new Response(
            (await (await real(...all)).text()).replace('"100000"', '"100001"')) }""")
        await show.go("#finance?period=2024-11", "NOT BALANCED")
        await show.go("#finance?period=2024-13", "must look like")


@case(120)
async def the_new_fields_wait_for_level_4_beside_the_last_release(run):
    cluster, _ = in_place(run, FOURTH)
    cluster.start(2, 3, build=release_build(TENTH))
    cluster.start(1)
    rule = {"id": "cap", "debit": "*", "currency": "EURA", "max": "1", "per": "total",
            "restores_unapproved": True}
    for leader in (1, 2):
        await cluster.wait_leader()
        await cluster.lead(leader)
        old, new = await run.client(cluster, 3), await run.client(cluster, 1)
        for seconds, client in enumerate((old, new), 10 * leader):
            settings = await client.settled("period.set", {"window_seconds": seconds})
            assert settings["window_seconds"] == seconds
        for method, params in (("period.set", {"zone": ""}), ("period.set", {"future_seconds": 1}),
                               ("user.create", user_params("cpa", may=["period"])),
                               ("rule.create", rule)):
            await new.refused(method, params, "not_supported_yet")
        await cluster.wait_equal()


@case(60)
async def a_report_names_its_time_and_warns_where_the_other_differs(run):
    async with december(run) as node:
        await node.pay(payment("ann", "shop", 500))
        await node.clock("2101-02-05T00:00:00Z")
        await node.pay(payment("ann", "shop", 200, effective_at="2100-12-15T00:00:00Z"))
        await node.call("account.open", {"id": "shop:late", "currency": "EUR"})
        await node.pay(payment("bank", "shop:late", 1, effective_at="2100-11-15T00:00:00Z"))
        await node.call("period.set", {"closed_before": JANUARY})

        def says(line):
            return node.tool(*line.split()).stderr

        for report in ("account get shop", "statement shop", "statement shop --csv --json",
                       "totals --prefix shop", "account list --prefix shop --csv", "history shop",
                       "trial-balance --prefix shop --csv --ledger-time"):
            text = says(f"{report} --month 2100-12 --final")
            assert "counted by ledger time" in text, text
            assert "warning: by effective time, shop closes with 7.00 EUR, not 5.00" in text, text
        for report in ("account get shop --effective", "statement shop --effective",
                       "totals --prefix shop --effective", "trial-balance --prefix shop --json"):
            text = says(f"{report} --month 2100-12")
            assert "counted by effective time" in text, text
            assert "warning: by ledger time, shop closes with 5.00 EUR, not 7.00" in text, text
        assert "shop:late closes with 0.01 EUR, not 0.00" in says(
            "totals --prefix shop: --month 2100-12")
        assert "3 more accounts differ" in says("account list --at 2100-12-31")
        assert "shop opens with 7.00 EUR, not 5.00" in says("statement shop --month 2101-02")
        assert "by effective time," not in says("account list --month 2101-02")
        assert "counted by ledger time" in says("events --month 2100-12")
        assert says("account get shop --at 2101-02-01T00:07:00Z").count("\n") == 1
        assert not says("account get shop") and not says("account get shop --at 6")


@case(60)
async def tz_utc_brings_back_the_columns_of_a_ledger_without_a_zone(run):
    _, _, tool = await books(run)
    lines = ["statement bank --csv", "statement bank --csv --effective --to 2025-01-31"]
    before = [tool(line).stdout for line in lines]
    assert tool(f"{lines[0]} --tz UTC").stdout.startswith("kind,time,")
    tool(f"period zone {NEW_YORK}")
    assert [tool(f"{line} --tz UTC").stdout for line in lines] == before
    assert "time (UTC)" in before[0] and "time (UTC)" not in tool(lines[0]).stdout
