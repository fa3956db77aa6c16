"""What the console warns of, finds and keeps: refusals, filters, the place in a list, logins."""
import asyncio

from chromium import page
from client import new_id, payment
from command_line import pay_tool
from console_steps import (BUTTONS, act, confirm, dialog_shows, fill, open_refund, page_of,
                           switch_user, visit)
from dev_node import december
from harness import case
from restricted_users import key_of, town, uid, user_params

ROWS = "document.querySelectorAll('#view tbody tr').length"
MORE = "#view .table ~ button"


async def needs_approval(ann, debit):
    await ann.call("user.create", user_params("bob", role="read", accounts=["*"]))
    await ann.call("user.create", user_params("eve", role="read"))
    await ann.call("rule.create", {"id": "large", "debit": debit, "currency": "EUR", "max": "0",
                                   "per": "payment", "approvers": ["bob", "eve"], "need": 1})


@case(120)
async def an_approval_names_the_refund_and_warns_of_a_frozen_payer(run):
    cluster, ann, _ = await town(run)
    await ann.call("payment.create", payment("bank", "shop", 900, id=uid(2), reference="order 2"))
    await needs_approval(ann, "shop")
    await ann.call("payment.create", {"id": uid(3), "refund": uid(2), "amount": "60"})
    await ann.call("account.list")
    async with page(cluster, address="#approvals") as show:
        await show.screen(1366)
        await switch_user(show, "bob")
        await show.click("button[name=approve]")
        await dialog_shows(show, "Approve the refund of 0.60 EUR?", "Refund of\norder 2")
        assert "frozen" not in await show("document.querySelector('dialog').innerText")
        await ann.call("account.update", {"id": "shop", "state": "frozen"})
        for user, warning in (("eve", "You cannot see whether the payer is frozen"),
                              ("bob", "shop is frozen, so the last approval refuses")):
            await show.click("#cancel")
            await switch_user(show, user)
            await show.click("button[name=approve]")
            await dialog_shows(show, warning)
        await show.click("#confirm")
        await dialog_shows(show, "Nothing was paid. The payment is refused for good")
        text = await visit(show, f"#payment/{uid(2)}", "Refund of order 2\trefused")
        assert text.count("Refund of") == 1, text


@case(120)
async def a_refused_refund_can_be_corrected_and_is_found_from_its_order(run):
    async with december(run) as node, page_of(node) as show:
        await node.pay(payment("ann", "shop", 900, id=uid(1), reference="order 1"),
                       payment("ann", "shop", 100, id=uid(2)), payment("shop", "bank", 700))
        await node.client.refused("payment.create", {"id": new_id(), "refund": uid(2),
                                                     "amount": "555"})
        await visit(show, f"#payment/{uid(1)}", "Net")
        assert "Refused" not in await show.sees()
        await open_refund(show, "9.00 EUR", "9")
        await show.click("#confirm")
        await dialog_shows(show, "insufficient funds (account shop): 3.00 EUR was available")
        assert not await show("document.getElementById('amount').matches(':disabled')")
        await fill(show, "amount", "3")
        await confirm(show, "Refunded 3.00 EUR")
        refusal = "Refund of order 1\tshop\tann\t9.00 EUR"
        assert "5.55" not in await show.sees("Refused requests for this order", refusal)
        await visit(show, "#refused", refusal)
        for address in ("#payments", "#overview"):
            await visit(show, address, "Refund of order 1\trefused")


@case(120)
async def access_keeps_its_place_and_filters_users_and_mandates(run):
    cluster, ann, _ = await town(run)
    await asyncio.gather(*(ann.call("user.create", user_params(f"user{number:03}"))
                           for number in range(119)))
    await ann.call("user.create", user_params("zoe"))
    for holder in ("user007", "zoe"):
        await ann.call("mandate.create", {"id": f"for-{holder}", "holder": holder, "max": "5",
                                          "debit": "carol", "currency": "EUR", "per": "total"})
    await ann.call("account.list")
    async with page(cluster, address="#access") as show:
        await show.screen(1366)
        await switch_user(show, "ann")
        for rows in (52, 102):
            await show.until(f"{ROWS} === {rows}")
            await show.click(MORE)
        await show.click("tr:has([title=zoe]) [name=revoke]")
        await confirm(show, "Key 1 of zoe is revoked")
        await show.until("""((row) => row && !row.querySelector('button')
            && row.getBoundingClientRect().top > 0 && row.getBoundingClientRect().top < innerHeight
            )(document.querySelector('tr:has([title=zoe])'))""")
        await show.enter("name", "ZO")
        await show.until(f"{ROWS} === 2")
        await show.sees("zoe", "for-zoe")
        await visit(show, "#access?name=nobody", "No user matches", "No mandate that you can see")


@case(120)
async def back_returns_to_the_same_rows_and_choices_keep_what_was_typed(run):
    async with december(run) as node, page_of(node) as show:
        await node.call("payment.batch", {"mode": "independent", "items": [
            payment("bank", "ann", 1, id=uid(number)) for number in range(130)]})
        await node.call("account.list")
        for address, size in (("#payments", 25), ("#account/ann", 50)):
            await visit(show, address, "Show more")
            await show.click(MORE)
            await show.until(f"{ROWS} === {2 * size}")
            link = f"a[title='{uid(135 - 2 * size)}']"
            top = f'Math.round(document.querySelector("{link}")?.getBoundingClientRect().top)'
            await show(f'document.querySelector("{link}").scrollIntoView({{ block: "center" }})')
            before = await show(top)
            await show.click(link)
            await show.sees("Posted at")
            await node.client.refused("payment.create", payment("shop", "bank", 1, id=uid(999)))
            await show("history.back()")
            await show.until(f"{ROWS} === {2 * size} && Math.abs({top} - {before}) < 50")
        await visit(show, "#account/ann", "Show more")
        assert await show(f"{ROWS} + scrollY") == 50, "a new visit starts at the top"

        for address, field, text, choice in (
                ("#payments", "reference", "order", "Today"),
                ("#finance?period=2100-12", "prefix", "sh", "Last-month"),
                ("#account/ann?tab=statement", "from", "2100-12-01", "Newest")):
            await visit(show, address)
            await fill(show, field, text)
            await show.click(f"#choice-{choice}")
            await show.until(f"document.getElementById('choice-{choice}').ariaCurrent === 'true'")
            assert await show(f"document.getElementById('{field}').value") == text, address


@case(120)
async def unpaid_payments_have_no_balance_after_and_are_listed_once(run):
    cluster, ann, carol = await town(run)
    await needs_approval(ann, "carol")
    for number in (2, 3, 4):
        await carol.call("payment.create", payment("carol", "shop", number, id=uid(number),
                                                   reference=f"bill {number}"))
    await carol.call("payment.reject", {"id": uid(2)})
    await ann.call("account.list")
    async with page(cluster) as show:
        await switch_user(show, "ann")
        for address in ("#payments?reference=bill", "#search?q=bill"):
            text = await visit(show, address, "bill 2", "bill 3")
            assert text.count("bill 2") == 1, text
        for number in (2, 3):
            assert "balance after" not in await visit(show, f"#payment/{uid(number)}", "Legs")
        await visit(show, f"#payment/{uid(1)}", "balance after")


@case(120)
async def finance_takes_a_shown_prefix_and_saves_all_columns_of_now(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster)
    await client.call("currency.create", {"code": "EUR", "scale": 2})
    for name, overdraft in (("bank", "unlimited"), ("seller:1", "250"), ("seller:2", "0")):
        await client.call("account.open", {"id": name, "currency": "EUR", "overdraft": overdraft})
    await client.call("payment.create", payment("bank", "seller:1", 700))
    await client.call("payment.create", payment("seller:1", "bank", 30, hold_seconds=600))
    await client.call("account.update", {"id": "seller:2", "state": "frozen"})
    expected = pay_tool(cluster, "account", "list", "--csv").stdout
    async with page(cluster) as show:
        await visit(show, "#finance", "seller:2")
        await client.call("payment.create", payment("bank", "seller:1", 1))
        await client.call("account.update", {"id": "bank", "overdraft": "5000"})
        assert await show.download("balances.csv") == expected.replace(
            "unlimited,EUR,credit,open", ",EUR,credit,"), expected
        assert "seller:1,7.00,0.30,9.20,EUR,credit,open" in expected and "frozen" in expected
        for address in ("#accounts?prefix=", "#finance?prefix=", "#search?q=",
                        "#finance?by=ledger&period=2200&prefix="):
            assert "bank" not in await visit(show, f"{address}seller:*", "seller:1", "7.01 EUR")


@case(120)
async def an_approver_logs_in_where_keys_are_optional_and_leaves_nothing(run):
    cluster, ann, carol = await town(run)
    await needs_approval(ann, "carol")
    await carol.call("payment.create", payment("carol", "shop", 5))
    await ann.call("access.set", {"closed": False})
    await ann.call("account.list")
    async with page(cluster, address="#approvals") as show:
        await show.screen(1366)
        await show.until(f"{BUTTONS} === 'reject'")
        await show.click("#identify")
        await show.enter("key", key_of("bob"))
        await act(show, "approve", "The payment is posted")
        await show.enter("wanted", "Mrs Miller")
        await show.sees("Mrs Miller")
        await fill(show, "wanted", "Mr Smith")
        await show.click("#logout")
        await show.click("#anonymous")
        await show.sees("Overview")
        left = await show("location.href + document.title + wanted.value + document.body.innerText")
        assert "Miller" not in left and "Smith" not in left, left
