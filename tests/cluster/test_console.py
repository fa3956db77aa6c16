"""The console in Chromium: statements, the live list, and what each API key is shown."""
import re

from book import Book
from chromium import page
from client import new_id, payment
from cluster import wait_until
from command_line import pay_tool
from harness import case
from restricted_users import key_of, town, uid, user_params

ROWS = "document.querySelectorAll('tbody tr').length"
AWKWARD = ["=1+1", " \"@x;＝;＋;－;＠", "a;-2,\"b\"", "\t=1\u0085\u2028", "<b>bold</b>",
           "pay\u202egpj.exe", "two\nlines", "\u200b "]


async def pay_many(client, debit, credit, count):
    items = [payment(debit, credit, 1) for _ in range(count)]
    await client.call("payment.batch", {"mode": "independent", "items": items}, 30)
    return items[-1]["id"][-12:]


@case(120)
async def a_statement_equals_that_of_the_command_line(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster)
    await client.call("cluster.upgrade")
    book = await Book.make(client, scale=3)
    await book.open(client, "shop")
    await book.open(client, "-shop", overdraft="unlimited")
    hold = payment(book.bank, "shop", 9000, hold_seconds=600, reference="order 7")
    capture = new_id()
    for one in (hold, {"id": capture, "capture": hold["id"]},
                {"id": new_id(), "refund": capture, "amount": "5"},
                *(payment("-shop", "shop", 2**100 + 1, reference=text) for text in AWKWARD)):
        day = (await client.call("payment.create", one))["time"][:10]
    await pay_many(client, book.bank, "shop", 1100)
    await client.call("payment.create", payment(
        book.bank, "shop", 1, reference="exact", metadata={"order": 2**64 + 1}))
    expected = pay_tool(cluster, "statement", "shop", "--csv").stdout
    async with page(cluster, address="#account/shop?tab=statement") as show:
        await show.sees("Capture of order 7", "Refund of order 7", "<b>bold</b>",
                        "pay\\u202egpj.exe", "two\\u000alines", "\u202f703\u202f205.377 ",
                        "sampled at 40 times")
        assert "\u200b" not in await show.sees(), "a link that nobody can see"
        saved = await show.download("statement_shop.csv")
        assert saved == expected, sorted(set(saved.split("\n")) ^ set(expected.split("\n")))[:6]
        assert "'=1+1" in expected and expected.count("\n") == 1114
        await show("document.querySelectorAll('[type=date]')[1].value = '2001-01-01';"
                   "document.getElementById('apply').click()")
        await show.sees("No money moved")
        empty = await show.download("statement_shop_2001-01-01.csv")
        assert empty == pay_tool(cluster, "statement", "shop", "--csv", "--to=2001-01-02").stdout
        await show.go(f"#account/-shop?tab=statement&to={day}",
                      "Closing balance\n\u221210\u202f141", "<b>bold</b>")
        await show("history.back()")
        await show.sees("No money moved")
        await show.enter("wanted", "exact")
        await show.sees(f'"order": {2**64 + 1}')
        await show.go("#accounts", book.bank)
        await show.enter("prefix", "sh")
        await show.until(f"location.hash === '#accounts?prefix=sh' && {ROWS} === 1")


@case(120)
async def the_live_list_is_pushed_bounded_and_resumes(run):
    cluster = await run.started(nodes=3)
    leader, followed = await cluster.wait_leader(), await cluster.follower()
    client = await run.client(cluster, leader)
    near = await run.client(cluster, followed)

    async def pushed():
        return await cluster.metric_sum("payledger_events_sent_total", [followed])
    async with page(cluster, followed) as show:
        await show.sees("The ledger is empty", "No recent payments", "Live")
        book = await Book.make(client)
        shop = await book.customer(client)
        first = payment(book.bank, shop, 1234, reference="first")
        await near.call("payment.create", first)
        await show.sees("first", f"12.34 {book.currency}", within="newest")
        assert await pushed() == 1
        await near.call("payment.create", {"id": new_id(), "refund": first["id"]})
        await show.sees("Refund of first", within="newest")
        await show.go("#cluster", "Nodes")
        await show.until(r"/Payments per second\s+(0\.)?[1-9].*p99\s+\d/s"
                         ".test(document.querySelector('.charts').innerText)")
        await show.go("#overview", "Live")

        async def sampling():
            await pay_many(client, book.bank, shop, 500)
            return "Sampled" in await show.sees(within="feed")
        await wait_until("the list to be sampled", 20, sampling)
        await show.sees(await pay_many(client, book.bank, shop, 500), "Live")
        assert await show("document.querySelectorAll('#newest tbody tr').length") == 20

        cluster.kill(followed)
        await show.sees("Reconnecting", within="feed")
        for number in range(3):
            await client.settled("payment.create",
                                 payment(book.bank, shop, 1, reference=f"missed {number}"))
        cluster.start(followed)
        text = await show.sees("missed 2", "Live")
        assert re.findall(r"missed (\d)", text) == ["2", "1", "0"], text


@case(120)
async def each_key_is_shown_what_it_may_see(run):
    cluster, ann, carol = await town(run)
    await ann.call("payment.create", payment("bank", "shop", 777, id=uid(2), reference="secret"))
    await ann.call("user.create", user_params("olga", role="operate"))
    await ann.call("user.create", user_params("audit", role="read", accounts=["*"]))
    await carol.call("user.create", user_params("carol:bot", role="read", accounts=["carol"]))
    await ann.call("account.list")  # commits the ledger file, which the console's lists read
    async with page(cluster, address="#account/carol") as show:
        await show.sees("Log in with your API key", within="login")
        await show.enter("key", "\u00fc")
        await show.sees("plk1_ followed by", within="login")
        await show.enter("key", key_of("nobody"))
        await show.sees("unknown, revoked or expired", within="login")
        for user, role in (("ann", "admin"), ("olga", "operate"), ("audit", "read"),
                           ("carol", "pay"), ("carol:bot", "read")):
            await show.enter("key", key_of(user))
            await show.sees(f"{user} ({role})", within="user")
            await show.sees("+10.00 EUR")
            if user.startswith("carol"):
                text = await show.go("#overview", "Available", "posted", "daily volume needs")
                assert "secret" not in text and "shop" not in text, text
                await show.go(f"#payment/{uid(1)}", "not visible")
                await show.go("#account/shop", "or your API key may not see it")
                await show.go("#cluster", "may not see the totals, charts and nodes")
                await show.go("#totals", "Your API key may not see this")
            else:
                await show.go("#overview", "secret", "balanced")
                await show.go("#cluster", "Replication lag", "Busiest clients")
                await show.sees("needs the role" if user == "audit" else user, within="clients")
            await show.go("#account/carol", "+10.00 EUR")
            await show("document.getElementById('logout').click()")
            assert await show("sessionStorage.length") == 0
            await show("location.hash = '#account/carol'")
            assert "EUR" not in await show("document.getElementById('console').textContent")

        await show.enter("key", key_of("olga"))
        await show.sees("+10.00 EUR")
        await show.enter("wanted", key_of("olga"))
        await show.sees("looks like an API key")
        assert await show("location.hash + localStorage.length + document.cookie") \
            == "#account/carol0"
        await show("window.before = true")
        await show.command("Page.reload")
        await show.until("!window.before")
        await show.sees("+10.00 EUR")
        await ann.call("key.end", {"user": "olga", "number": 1})
        await show.sees("unknown, revoked or expired", within="login")
        assert await show("sessionStorage.length + document.getElementById('view').textContent") \
            == "0"
