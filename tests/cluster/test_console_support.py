"""The console in Chromium, as support and finance use it: search, actions and reports."""
import asyncio
import contextlib
import json

from backups import prepared
from chromium import page
from client import payment
from command_line import pay_tool
from console_steps import BUTTONS, act, dialog_shows, switch_user
from harness import case
from import_files import imported, line, pay, restored
from restricted_users import town, uid, user_params

# The next request is executed, but its response is lost.
LOSE_RESPONSE = """{ const real = fetch; window.fetch = async (path, options) => {
  const response = await real(path, options)
  if (!/account.update|payment.approve/.test(options.body)) return response
  window.fetch = real
  throw new TypeError() } }"""


@case(120)
async def search_finds_prefixes_and_other_letter_cases(run):
    cluster, ann, _ = await town(run)
    await ann.call("account.open", {"id": "customer:McDonald", "currency": "EUR"})
    for number, reference in enumerate(("order 7", "order 70", "Order 7b", "iNV-Äx9"), 2):
        await ann.call("payment.create",
                       payment("bank", "shop", number, id=uid(number), reference=reference))
    await ann.call("payment.create", payment("bank", "carol", 9, reference="ORDER 71"))
    await ann.call("account.list")  # commits the ledger file, which the console's lists read
    async with page(cluster) as show:
        async def search(text, *expected):
            await show.enter("wanted", text)
            return await show.sees(*expected)

        await switch_user(show, "ann")
        await search("order 7", "Payments by reference", "order 70",
                     "references that start with Order 7", "Order 7b", "ORDER 71")
        await search("CUSTOMER:mcd", "accounts that start with customer:McD", "customer:McDonald")
        await search("Inv-äX", "No account, payment id", "iNV-Äx9")
        found = await search("ABCDEF00-0", "Payments by id", "order 70", "10.00 EUR")
        assert "ORDER 71" not in found, found
        found = await search("abcdef00\u2026000000000003", "abcdef00\u2026000000000003", "order 70")
        assert "Order 7b" not in found, found
        await search("order 70", "Posted at")
        assert await show("location.hash") == f"#payment/{uid(3)}"
        await search("\u200b", "No account, payment id")
        await switch_user(show, "carol")
        found = await search("order 7", "ORDER 71")
        assert "order 70" not in found and "Order 7b" not in found, found


@case(120)
async def approvers_approve_and_reject_after_a_confirmation(run):
    cluster, ann, carol = await town(run)
    for name in ("bob", "eve", "audit"):
        await ann.call("user.create", user_params(name, role="read", accounts=["*"]))
    await ann.call("user.update", {"id": "bob", "accounts": ["bob"]})
    await ann.call("rule.create", {"id": "large", "debit": "carol", "currency": "EUR", "max": "0",
                                   "per": "payment",
                                   "approvers": ["bob", "eve", "carol"], "need": 2})
    for number in (2, 3, 4):
        await carol.call("payment.create", payment("carol", "shop", number, id=uid(number),
                                                   reference=f"<i>bill {number}",
                                                   effective_at="2024-12-31T12:00:00Z"))
    await ann.call("account.list")

    async def approvers(number):
        return (await ann.call("payment.get", {"id": uid(number)}))["approvals"][0]["by"]
    async with page(cluster, address=f"#payment/{uid(2)}") as show:
        for user, buttons in (("audit", ""), ("carol", "reject"), ("ann", "reject"),
                              ("bob", "reject,approve")):
            await switch_user(show, user)
            await show.sees("Not paid yet")
            assert await show(BUTTONS) == buttons, user
        assert await show("document.querySelector('[name=approve]').click();"
                          "document.getElementById('confirm').disabled"), "against a double click"
        await dialog_shows(show, "<i>bill 2")
        await dialog_shows(show, "2024-12-31 12:00:00")
        await show.until("!document.getElementById('confirm').disabled")
        assert await show("document.getElementById('confirm').click();"
                          "!document.getElementById('confirm').disabled"), "a script confirmed"
        await show.key("Enter", 13)  # the focus is on "Cancel"
        await show.until("!document.querySelector('dialog')")
        assert await approvers(2) == []

        await show(LOSE_RESPONSE)
        await show.click("button[name=approve]")
        await show.click("#confirm")
        await dialog_shows(show, "The outcome is unknown")
        await show.click("#confirm")
        await show.sees("needs further approval", within="notice")
        await show.sees("large: 1 of 2 (bob)")
        assert (await approvers(2), await show(BUTTONS)) == (["bob"], "reject")

        await switch_user(show, "eve")
        await act(show, "approve", "The payment is posted")
        await show.sees("Posted at")
        await show.go("#approvals", "bill 3", "bill 4")
        await act(show, "reject", "Nothing was paid")
        await show.until("document.querySelectorAll('#view tbody tr').length === 1")
        await carol.call("payment.reject", {"id": uid(4)})
        await show.click("button[name=approve]")
        await show.click("#confirm")
        await dialog_shows(show, "rejected")
        await show.click("#cancel")
        await show.sees("No payments are waiting")
    assert (await ann.call("account.get", {"id": "shop"}))["posted"] == "2"


@case(120)
async def an_account_is_frozen_and_says_by_whom(run):
    cluster, ann, _ = await town(run)
    await ann.call("cluster.upgrade")
    await ann.call("user.create", user_params("olga", role="operate"))
    await ann.call("user.create", user_params("desk", accounts=["carol"], may=["unfreeze"]))

    async def state():
        return (await ann.call("account.get", {"id": "carol"}))["state"]
    async with page(cluster, address="#account/carol") as show:
        for user, buttons in (("carol", ""), ("desk", ""), ("olga", "freeze")):
            await switch_user(show, user)
            await show.sees("+10.00 EUR")
            assert await show(BUTTONS) == buttons, user
        await show(LOSE_RESPONSE)
        await show.click("button[name=freeze]")
        await show.click("#confirm")
        await dialog_shows(show, "The outcome is unknown")
        await ann.call("account.update", {"id": "carol", "state": "open"})
        await show.click("#confirm")
        await dialog_shows(show, "the account has changed")
        assert await state() == "open", "a repetition undid a later change"
        await show("window.old = document.querySelector('[name=freeze]')")
        await show.click("#cancel")
        await show.until("!old.isConnected")
        await act(show, "freeze", "carol is now frozen")
        await show.sees("Frozen by olga at 20")
        assert (await state(), await show(BUTTONS)) == ("frozen", "")

        await ann.call("account.update", {"id": "carol", "state": "frozen", "overdraft": "5"})
        await switch_user(show, "ann")
        await show.sees("Frozen by olga at 20", "10.05 EUR")
        await switch_user(show, "desk")
        await show.sees("Frozen by another user at 20")
        await act(show, "unfreeze", "carol is now open")
        assert await state() == "open"

        await ann.call("account.update", {"id": "carol", "tier": "basic"})
        await ann.call("rule.create", {"id": "cap", "debit": "carol", "currency": "EUR",
                                       "max": "15000", "per": "total", "tier": "basic"})
        await ann.call("payment.create", payment("carol", "shop", 234))
        await ann.call("account.list")
        await show.go("#account/carol?tab=limits", "tier basic", "150.00 EUR in total",
                      "147.66 EUR")


@contextlib.asynccontextmanager
async def careless_proxy(port):
    """Forwards to a node, but drops its headers against frames. `/outer` frames the console."""
    async def serve(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            head = await reader.readuntil(b"\r\n\r\n")
            if head.startswith(b"GET /outer"):
                return writer.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n"
                                    b"<iframe src='/#account/shop'></iframe>")
            lines = head.split(b"\r\n")[:-2]
            size = sum(int(line[15:]) for line in lines if line.startswith(b"Content-Length:"))
            source, target = await asyncio.open_connection("127.0.0.1", port)
            with contextlib.closing(target):
                target.write(head.replace(b"keep-alive", b"close") + await reader.readexactly(size))
                writer.write((await source.read()).replace(b"X-Frame-Options", b"X-Dropped", 1)
                             .replace(b"Content-Security-Policy", b"X-Dropped-Too", 1))
                await writer.drain()
    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        yield f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"


@case(120)
async def no_other_site_and_no_frame_can_act(run):
    cluster = await run.started(nodes=1)  # it needs no key, which is the worst case
    client, port = await run.client(cluster), cluster.nodes[1].client_port
    await client.call("currency.create", {"code": "EUR", "scale": 2})
    await client.call("account.open", {"id": "shop", "currency": "EUR"})
    freeze = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "account.update",
                         "params": {"id": "shop", "state": "frozen"}})
    async with careless_proxy(port) as site, page(cluster, address="#account/shop") as show:
        await show.until(f"{BUTTONS} === 'freeze'")
        await show.command("Page.navigate", {"url": f"{site}/outer"})
        await show.until("frames[0]?.document.body?.innerText.includes('No payments in this')")
        assert await show("frames[0].document.querySelector('[name=freeze]') === null")
        for options in ("mode: 'no-cors'", "headers: { 'Content-Type': 'application/json' }"):
            await show(f"fetch('http://127.0.0.1:{port}/v1', {{ method: 'POST', {options}, "
                       f"body: {json.dumps(freeze)} }}).then(() => 0, () => 0)")
    assert (await client.call("account.get", {"id": "shop"}))["state"] == "open"


async def old_books(run):
    """On 4 November 2018, the clocks in Sao Paulo skipped from 00:00 to 01:00, at 03:00 UTC."""
    cluster = prepared(run, nodes=1)
    names = ["-minus", *(f"wallet:{number:04}" for number in range(4200))]
    imported(cluster, [
        line("2018-01-01", "currency.create", {"code": "EUR", "scale": 2}),
        line("2018-01-01", "account.open", {"id": "bank", "currency": "EUR", "normal": "debit"}),
        *(line("2018-01-01", "account.open", {"id": name, "currency": "EUR", "overdraft": "9"})
          for name in names),
        pay("2018-11-03T23:00:00Z", 1, "bank", "wallet:0000", 100),
        pay("2018-11-03T23:30:00Z", 2, "-minus", "bank", 5),
        pay("2018-11-04T02:59:59Z", 3, "bank", "wallet:4199", 2000),
        pay("2018-11-04T03:00:00Z", 4, "bank", "wallet:0000", 30000),
        pay("2018-11-20T12:00:00Z", 5, "bank", "wallet:0000", 400000, reference="late",
            effective_at="2018-11-03T12:00:00Z", metadata={"name": "Carol"}),
        line("2018-12-01", "currency.create", {"code": "USD", "scale": 2})], check=True)
    return cluster, await restored(run, cluster)


@case(120)
async def finance_gets_sums_and_balances_in_a_time_zone(run):
    cluster, _ = await old_books(run)
    zone = "America/Sao_Paulo"
    async with page(cluster, address="#finance") as show:
        await show.screen(1280)
        await show.sees("Trial balance", "balanced", "4\u202f320.95 EUR")
        await show.go("#finance?date=2018-11-03", "4\u202f202\t0.95 EUR\t0.95 EUR")
        await show(f"document.getElementById('zone').value = '{zone}'")
        await show.click("#apply")
        await show.sees(f"2018-11-03 in {zone}", "20.95 EUR\t20.95 EUR")
        saved = await show.download("balances_2018-11-03.csv")
        assert saved == pay_tool(cluster, "account", "list", "--csv", "--at", "2018-11-03",
                                 "--tz", zone).stdout, saved[:300]
        assert "\n'-minus,-0.05," in saved and saved.count("\n") == 4203
        await show.enter("prefix", "wallet:")
        await show.sees("Sums of wallet:", "4\u202f200\t0.00 EUR\t21.00 EUR")
        await show.go(f"#account/wallet:0000?tab=statement&from=2018-11-04&tz={zone}",
                      "Opening balance\n1.00 EUR", "2018-11-04 01:00:00")
        assert await show.download("statement_wallet_0000_2018-11-04.csv") == pay_tool(
            cluster, "statement", "wallet:0000", "--csv", "--from=2018-11-04", "--tz", zone).stdout
        await show.go(f"#account/wallet:0000?from=2018-11-10&to=2018-11-10&tz={zone}",
                      "Balance until the end of the period", "11-10 00:00", f"11-11 00:00 {zone}")
        await show.go("#payments?account=wallet:", "with this prefix, enter wallet:*")
        await show.go(f"#finance?period=2018-11&by=ledger&tz={zone}", "wallet:*", "balanced")
        saved = await show.download("trial-balance_2018-11_ledger-time.csv")
        assert "wallet:*,EUR,0.00,-4321.00," in saved and saved == pay_tool(
            cluster, "trial-balance", "--month=2018-11", "--ledger-time", "--csv", "--tz", zone
        ).stdout, saved
        for address, text in (("date=2200-01-01", "has not ended"), ("prefix=a*b", "at most 64"),
                              ("date=2017-01-01", "nothing to add up"), ("tz=Mars", "such as Eur")):
            await show.go(f"#finance?{address}", text)


@case(120)
async def reports_switch_to_effective_time_and_erased_metadata_is_marked(run):
    cluster, client = await old_books(run)
    await client.call("cluster.upgrade")
    async with page(cluster, address="#finance?date=2018-11-03&prefix=wallet:0000") as show:
        await show.screen(1280)
        await show.sees("0.00 EUR\t1.00 EUR")
        await show.click("#choice-Effective-time")
        await show.sees("still open", "0.00 EUR\t4\u202f001.00 EUR")
        assert await show.download("balances_wallet-0000_2018-11-03_effective.csv") == pay_tool(
            cluster, "account", "list", "--csv", "--prefix", "wallet:0000", "--at", "2018-11-03",
            "--effective").stdout
        await show("document.getElementById('known').value = '2018-11-19'")
        await show.click("#apply")
        await show.sees("after 2018-11-19 are left out", "0.00 EUR\t1.00 EUR")
        await client.call("period.set", {"closed_before": "2018-11-04T00:00:00Z"})
        await show.go("#account/wallet:0000?tab=statement&to=2018-11-03", "Closing balance\n1.00")
        await show.click("#choice-Effective-time")
        await show.sees("Closing balance\n4\u202f001.00", "late", "This period is closed")
        assert await show.download("statement_wallet_0000_2018-11-03_effective.csv") == pay_tool(
            cluster, "statement", "wallet:0000", "--csv", "--to=2018-11-03", "--effective").stdout
        await show.click("#choice-All-time")
        await show.sees("still open", "closed before 2018-11-04 00:00 UTC", "4\u202f301.00")

        await show.go(f"#payment/{uid(5)}", "Carol")
        late = await client.call("payment.get", {"id": uid(5)})
        await client.call("metadata.erase", {"record": late["seq"], "record_time": late["time"]})
        await show.go("#holds")
        assert "Carol" not in await show.go(f"#payment/{uid(5)}", "Metadata\nerased")
