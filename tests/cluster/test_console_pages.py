"""The console's volume, its Payments and Access pages, its amounts, and its layout."""
import asyncio
import datetime
import json
import tempfile
import zoneinfo

from backups import prepared
from chromium import page
from client import leg, legs_payment, new_id, payment
from cluster import wait_until
from console_steps import BUTTONS, dialog_shows, fill, page_of, reload, switch_user, visit
from dev_node import Node
from harness import case
from import_files import imported, line, pay, restored
from restricted_users import logged_in, town, uid, user_params

MARKUP = "<img src=x onerror=alert(1)>"
NAMES = ("[...document.querySelectorAll('#view tbody tr')]"
         ".map((row) => row.querySelector('a').textContent).join(' ')")
# Pages of one event make a small ledger as long to read as a large one.
SHORT_PAGES = """{ const real = fetch; window.fetch = (path, options) => real(path,
  !options.body?.includes('event.list') ? options
    : { ...options, body: options.body.replace(/"limit":\\d+/, '"limit":1') }) }"""


def zone_at_noon():
    """A zone other than UTC whose day does not end during the test."""
    hours = 12 - datetime.datetime.now(datetime.UTC).hour or 1
    return f"Etc/GMT{-hours:+}"


@case(180)
async def the_overview_has_each_days_volume_in_the_zone_of_the_books(run):
    zone = zone_at_noon()
    today = datetime.datetime.now(zoneinfo.ZoneInfo(zone)).replace(
        hour=0, minute=0, second=0, microsecond=0)

    def at(days, seconds=0):
        return (today + datetime.timedelta(days, seconds)).astimezone(
            datetime.UTC).strftime("%FT%TZ")

    def day(days):
        return (today + datetime.timedelta(days)).date().isoformat()
    cluster = prepared(run, nodes=1)
    imported(cluster, [
        *(line(at(-40), "currency.create", {"code": code, "scale": scale})
          for code, scale in (("EUR", 2), ("JPY", 0))),
        *(line(at(-40), "account.open", {"id": name, "currency": code, "overdraft": "unlimited"})
          for name, code in (("bank", "EUR"), ("shop", "EUR"), ("fees", "EUR"), ("fx", "JPY"),
                             ("yen", "JPY"))),
        line(at(-40), "period.set", {"zone": zone}),
        pay(at(-30, -1), 1, "bank", "shop", 900000), pay(at(-30), 2, "bank", "shop", 50000),
        pay(at(-9), 3, "fx", "yen", 2**64 + 1),
        *(pay(at(-2, n), 100 + n, "bank", "shop", 1) for n in range(25)),
        pay(at(0, -1), 4, "bank", "shop", 700),
        line(at(0, -1), "payment.create", {"id": uid(5), "refund": uid(4), "amount": "200"}),
        line(at(0), "payment.create",
             legs_payment(leg("bank", "shop", 95), leg("bank", "fees", 5))),
        pay(at(0, 1), 6, "bank", "shop", 4000, hold_seconds=864000)], check=True)
    client = await restored(run, cluster)
    async with page(cluster) as show:
        await show.screen(1366)
        await show.sees("Today\n1.00 EUR", "Previous 30 days\n509.25 EUR", f"in {zone}",
                        "Today\n0 JPY", "\u202f551\u202f617 JPY", within="volume")
        await client.call("payment.create", {"id": new_id(), "capture": uid(6), "amount": "3000"})
        await show.sees("Today\n31.00 EUR", "509.25 EUR", within="volume")
        await show.click("#days summary")
        text = await show.sees(f"{day(-1)}\t9.00 EUR", f"{day(-2)}\t0.25 EUR",
                               f"{day(-3)}\t0.00 EUR", f"{day(-30)}\t500.00 EUR", within="days")
        assert day(-31) not in text, text
        # Two idle days pass. Then the browser's clock is behind that of the ledger.
        await show("window.now = Date.now; Date.now = () => now() + 2 * 864e5; 0")
        await show.sees("Today\n0.00 EUR", "days\n40.25 EUR", f"{day(0)}\t31.00 EUR",
                        f"{day(1)}\t0.00 EUR", within="volume")
        await show("Date.now = () => now() - 2 * 864e5; 0")
        await visit(show, "#overview", "Today\n31.00 EUR", "days\n509.25 EUR")
        await show("Date.now = now; 0")
        await show.click("#days summary")
        await show.click("#days a")
        await show.until(f"{NAMES} === 'Refund {uid(4)}'")

        await client.call("user.create", user_params("ann", role="admin"))
        ann = await logged_in(run, cluster, "ann")
        await ann.call("user.create", user_params("shop"))
        await ann.call("access.set", {"closed": True})
        await show(SHORT_PAGES)
        await switch_user(show, "shop")
        text = await show.go("#overview", "daily volume needs read access", "Your accounts", "EUR")
        assert "JPY" not in text and "Today" not in text, text
        await show.go("#payments?reference=none&status=refused", "No payment that you can see")
        await visit(show, "#payments", "The search has stopped before the end", "Search further")


async def an_aborted_item_is_not_called_refused(show, ann):
    item = payment("bank", "shop", 1, reference="innocent")
    await ann.call("payment.batch", {"mode": "atomic", "items": [item, payment("bank", "x", 1)]})
    await ann.call("payment.create", item)
    await ann.call("account.list")
    for address in ("#payments", "#payments?reference=innocent", "#overview"):
        text = await visit(show, address, "innocent\taborted", "innocent\tposted")
        assert "innocent\trefused" not in text, text
    await visit(show, "#refused", "not final")


async def a_search_says_that_it_omits_earlier_owners(show, ann):
    for one in (payment("bank", "shop", 1, reference="reused", id=uid(8), hold_seconds=600),
                {"id": new_id(), "release": uid(8)},
                payment("bank", "shop", 2, reference="reused")):
        await ann.call("payment.create", one)
    await ann.call("account.list")
    for address in ("#payments?reference=reused", "#search?q=reuse"):
        text = await visit(show, address, "Only the latest payment", "reused\tposted")
        assert "reused\treleased" not in text, text
    await visit(show, "#payments?account=shop", "reused\treleased")


@case(180)
async def payments_are_filtered_and_amounts_say_what_they_are(run):
    cluster, ann, carol = await town(run)
    await ann.call("cluster.upgrade")
    await ann.call("account.open", {"id": "carol:bonus", "currency": "EUR"})
    await ann.call("rule.create", {"id": "large", "debit": "carol", "currency": "EUR", "max": "99",
                                   "per": "payment",
                                   "approvers": ["ann"]})
    await ann.call("rule.create", {"id": "cap", "debit": "shop", "currency": "EUR", "max": "2",
                                   "per": "payment"})
    sweep = [{**leg(name, "shop", 30000), "up_to": True} for name in ("carol:bonus", "carol")]
    for client, one in (
            (ann, payment("bank", "shop", 5, reference="a-paid")),
            (carol, payment("carol", "shop", 6, reference="a-held", hold_seconds=600)),
            (carol, payment("carol", "shop", 7, reference="taken", hold_seconds=600, id=uid(2))),
            (ann, {"id": new_id(), "capture": uid(2), "amount": "4", "reference": "capture"}),
            (carol, payment("carol", "shop", 100, reference="approved", id=uid(3))),
            (carol, payment("carol", "shop", 101, reference="waits")),
            (carol, legs_payment(*sweep, total="30000", reference="a-sweep", id=uid(4))),
            (ann, {**payment("carol:bonus", "shop", 800, reference="empty", id=uid(5)),
                   "up_to": True}),
            (ann, payment("shop", "bank", 3, reference=MARKUP, id=uid(6))),
            (ann, legs_payment(leg("bank", "carol", 9), leg("carol", "shop", 9), id=uid(7),
                               reference="through"))):
        await client.reply("payment.create", one)
    await ann.call("payment.approve", {"id": uid(3)})
    await ann.call("account.list")
    async with page(cluster, address="#payments") as show:
        async def lists(query, names):
            await visit(show, f"#payments?{query}", "Payments")
            assert await show(NAMES) == names, (query, await show(NAMES))
        await show.screen(1366)
        await switch_user(show, "ann")
        await show.until(f"{NAMES} === " + json.dumps(
            f"approved through {MARKUP} empty a-sweep waits capture taken a-held a-paid {uid(1)}"))
        await show.sees("taken\tpartly captured", "0.07 EUR\noriginally held", "decided by ann")
        for query, names in (
                ("status=held", "a-held"), ("status=captured", "taken"),
                ("status=pending", "waits"), ("status=held&account=bank", ""),
                ("status=refused&account=carol:*", "empty a-sweep"),
                ("sender=carol", "a-sweep waits approved taken a-held"),
                ("sender=carol&status=posted", "approved"),
                ("sender=ann&status=posted&account=carol", f"through capture {uid(1)}"),
                ("reference=a-", "a-held a-paid a-sweep"), ("reference=a-&sender=ann", "a-paid"),
                ("reference=a-&to=2001-01-01", ""), ("from=2200-01-01", ""),
                ("from=2001-01-01&account=bank&status=refused", MARKUP)):
            await lists(query, names)
        for query, text in (("status=x", "no such status"), ("account=a*b", "Enter an account"),
                            ("from=2020-01-02&to=2020-01-01", "ends before")):
            await visit(show, f"#payments?{query}", text)
        await visit(show, "#payments", "a-paid")
        await fill(show, "status", "refused")
        await show.enter("reference", MARKUP[:9])
        await show.until("location.hash.includes('status=refused')")
        await reload(show)
        await show.until(f"{NAMES} === {json.dumps(MARKUP)} && !document.querySelector('img')")
        assert await show("document.getElementById('reference').value") == MARKUP[:9]

        for number, *texts in (
                (4, "300.00 EUR requested", "was available in all sources, and 300.00 EUR was"),
                (5, "Up to 8.00 EUR requested", "nothing was available to sweep"),
                (6, "(rule cap): 0.02 EUR was left of the limit, and 0.03 EUR was needed"),
                (7, "0.09 EUR paid, net of 2 legs"), (2, "0.07 EUR originally held")):
            assert "600.00" not in await visit(show, f"#payment/{uid(number)}", *texts)
        assert "600.00" not in await visit(show, "#refused", "300.00 EUR", "up to 8.00 EUR")
        await switch_user(show, "carol")
        await lists("account=shop&status=posted", "approved through capture")
        await lists("reference=a-", "a-held a-sweep")
        await lists("sender=ann", "")
        await switch_user(show, "ann")
        await an_aborted_item_is_not_called_refused(show, ann)
        await a_search_says_that_it_omits_earlier_owners(show, ann)
        await ann.refused("payment.create", payment("bank", "bank", 1, id=uid(9)), "same_account")
        assert "net of" not in await visit(show, f"#payment/{uid(9)}", "0.01 EUR requested")


@case(180)
async def a_daily_limit_resets_on_an_idle_ledger(run):
    with tempfile.TemporaryDirectory() as directory:
        node = Node(run, directory)
        try:
            await node.start("idle")
            await node.call("currency.create", {"code": "EUR", "scale": 2})
            for name in ("bank", "shop"):
                await node.call("account.open",
                                {"id": name, "currency": "EUR", "overdraft": "unlimited"})
            await node.call("rule.create", {"id": "daily", "debit": "bank", "currency": "EUR",
                                            "max": "500", "per": "day"})
            async with page_of(node) as show:
                await show.sees("No money moved")  # the overview's reads would move the time on
                for day, address in ((1, "#access"), (3, "#account/bank?tab=limits")):
                    await node.clock(f"2100-01-0{day}T12:00:00Z")
                    await node.call("payment.create", payment("bank", "shop", 123))
                    await node.call("account.list")
                    await visit(show, address, "per day\t3.77 EUR")
                    await node.clock(f"2100-01-0{day}T23:59:59.5Z")

                    async def is_reset(address=address):
                        return "per day\t5.00 EUR" in await visit(show, address, "per day")
                    await wait_until(f"a new day in {address}", 20, is_reset)
                await reload(show)
                await visit(show, "#payments?tz=UTC", "Today")
                await show.until("""!!document.querySelector('a[href*="from=2100-01-04"]')""")
        finally:
            await node.stop()


@case(180)
async def access_shows_what_is_left_and_revokes_a_key(run):
    cluster, ann, carol = await town(run)
    await ann.call("user.create", user_params("olga", role="operate"))
    await carol.call("user.create", user_params("carol:bot", role="read"))
    await carol.call("mandate.create", {"id": "carol:daily", "holder": "carol:bot", "max": "500",
                                        "debit": "carol", "currency": "EUR", "per": "total"})
    for name, debit, limit in (("own", "carol", "700"), ("each", "*", "900"), ("far", "x", "1")):
        await ann.call("rule.create", {"id": name, "debit": debit, "currency": "EUR", "max": limit,
                                       "per": "total"})
    bot = await logged_in(run, cluster, "carol:bot")
    await bot.call("payment.create", payment("carol", "shop", 123))
    await ann.call("account.list")
    limits = ("5.00 EUR in total\t3.77 EUR", "7.00 EUR in total\t5.77 EUR", "depends on the")
    async with page(cluster, address="#access") as show:
        await show.screen(1366)
        await switch_user(show, "carol")
        text = await show.sees("needs the role operate or admin", *limits)
        assert "far" not in text and await show(BUTTONS) == "", text
        await show.enter("account", "carol")
        await show.sees("9.00 EUR in total\t7.77 EUR")
        await switch_user(show, "olga")
        await visit(show, "#access", "delegated by carol", "Key 1", *limits)
        assert await show(BUTTONS) == ""
        await switch_user(show, "ann")
        await show.click("tr:has([title=ann]) [name=revoke]")
        await dialog_shows(show, "You are logged in with this key", "Accounts\nall\n")
        await show.click("#confirm")
        await dialog_shows(show, "administrator")
        await show.click("#cancel")
        await visit(show, "#access", "carol:bot")
        await show.click("tr:has([title='carol:bot']) [name=revoke]")
        await dialog_shows(show, "Revoke key 1 of carol:bot?")
        await bot.call("account.list")
        await show.click("#confirm")
        await show.sees("Key 1 of carol:bot is revoked", within="notice")
        await bot.refused("account.list", {}, "key_unknown")
        await show.until(f"{BUTTONS} === 'revoke,revoke,revoke'")


@case(120)
async def rules_show_their_side_their_exceptions_and_the_room_of_a_payee(run):
    cluster, ann, carol = await town(run)
    for name, limit, fields in (
            ("holds", 300, {"each": "credit", "credit": "shop", "per": "balance"}),
            ("gets", 900, {"each": "credit", "credit": "*", "per": "total", "except": ["bank"]}),
            ("weekly", 800, {"each": "credit", "credit": "carol", "debit": "bank", "per": "week"}),
            ("yearly", 700, {"debit": "carol", "per": "year", "except": ["fees", "shop"]})):
        await ann.call("rule.create", {"id": name, "currency": "EUR", "max": str(limit), **fields})
    await ann.call("payment.create", payment("bank", "shop", 20))
    await carol.call("payment.create", payment("carol", "shop", 100))
    refused = payment("carol", "shop", 181)
    await carol.refused("payment.create", refused, "limit_exceeded")
    await ann.call("account.list")
    async with page(cluster, address="#access") as show:
        await show.screen(1366)
        await switch_user(show, "ann")
        await show.sees("balance of 3.00 EUR\t1.80 EUR", "shop\nlimits each payee",
                        "any account\nexcept bank", "9.00 EUR in total\tdepends on the account",
                        "8.00 EUR per week\t8.00 EUR\nresets", "carol\nlimits each payer",
                        "except fees, shop", "7.00 EUR per year\t7.00 EUR\nresets")
        await visit(show, "#account/shop?tab=limits", "balance of 3.00 EUR\t1.80 EUR",
                    "from anyone\nexcept bank", "9.00 EUR in total\t8.00 EUR")
        await visit(show, "#account/carol?tab=limits", "from bank", "to anyone\nexcept fees, shop")
        await visit(show, f"#payment/{refused['id']}",
                    "(rule holds): 1.80 EUR was left of the limit, and 1.81 EUR was needed")
        await switch_user(show, "carol")
        text = await visit(show, f"#payment/{refused['id']}", "refused", "limit")
        assert not any(one in text for one in ("holds", "1.80", "undefined")), text


@case(180)
async def ids_fit_prefixes_have_sums_and_a_phone_shows_content_first(run):
    cluster, ann, _ = await town(run)
    long = [f"carol:7f3c9a1e-52b4-4d0e-9c61-0a8b7d3e4f21:wallet-{end}" for end in ("main", "gift")]
    await ann.call("currency.create", {"code": "JPY", "scale": 0})
    for name in (*long, *(f"c:{number}" for number in range(210))):
        await ann.call("account.open", {"id": name, "currency": "EUR"})
    await ann.call("account.open", {"id": "c:yen", "currency": "JPY"})
    await ann.call("account.open", {"id": "c:till", "currency": "JPY", "normal": "debit"})
    for one in (payment("bank", "c:99", 2**64), payment("bank", "c:0", 1),
                payment("c:till", "c:yen", 7), payment("bank", long[0], 500),
                payment(*long, 200, reference="R" * 127 + "!")):
        await ann.call("payment.create", one)
    await ann.call("period.set", {"zone": "Europe/Berlin"})
    await ann.call("account.list")
    clipped = ("[...document.querySelectorAll('.name, .table, html')]"
               ".filter((one) => one.scrollWidth > one.clientWidth + 1)"
               ".map((one) => one.innerText)")
    async with page(cluster, address="#accounts?prefix=c:") as show:
        await show.screen(1366)
        await switch_user(show, "ann")
        await show.sees("210 accounts\n184\u202f467\u202f440\u202f737\u202f095\u202f516.17 EUR",
                        "1 account\n7 JPY", "1 debit-normal account\n7 JPY", within="sums")
        await switch_user(show, "carol")
        await visit(show, "#accounts?prefix=c", "3 accounts\n15.00 EUR", "that you can see", *long)
        await visit(show, "#payments", "-main", "-gift", "RR\u2026RR", "R!")
        assert await show(clipped) == []
        await switch_user(show, "ann")
        await show.screen(390, height=700)
        for address, figure in (("#overview", ".card dd"), ("#finance", "td.main"),
                                ("#payments", "td.main"), ("#accounts?prefix=carol", "td.main")):
            await visit(show, address, "EUR")
            top = "document.querySelector('{}').getBoundingClientRect().bottom"
            assert await show(top.format("h1")) < 140, address
            assert await show(top.format(figure)) < 450, address
            assert await show(clipped) == [], address
        await show.sees("\u2026", "-main", "-gift")
        await show.screen(1366)
        await show.sees(*long)
        await show.screen(390)
        await show.click("#unfold")
        await show.click("#menu a[href='#payments']")
        await show.click(".folded summary")
        await show.enter("account", long[1])
        await show.until("document.querySelectorAll('#view tbody tr').length === 1")
        assert "Only the first" not in await visit(show, "#accounts?prefix=c:", "210 accounts")
        await asyncio.gather(*(ann.call("currency.create", {"code": f"X{number}", "scale": 0})
                               for number in range(99)))
        await ann.call("account.list")
        await visit(show, "#accounts?prefix=c:", "Only the first 30 currencies are added up")
        await visit(show, "#overview", "Only the first 100 currencies are included")
