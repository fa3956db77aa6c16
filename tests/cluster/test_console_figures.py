"""Figures and verdicts of the console that staff pass on to customers."""
import asyncio
import csv
import datetime
import re

from chromium import page
from client import leg, legs_payment, new_id, payment
from cluster import wait_until
from console_steps import confirm, dialog_shows, fill, open_refund, page_of, switch_user, visit
from dev_node import december, follow, temporary
from harness import case
from restricted_users import key_of, town, uid

CLOSING = r"Closing balance\n([\d.]+) EUR"
LAST_LINE = "document.querySelector('#view tbody tr:last-child td.main').textContent"
CHART = "document.querySelector('.readout').textContent"


async def statement_agrees(show, client, file_name, has_chart=True):
    """Checks the page and its file against the seq that the page names, and returns that seq."""
    text = await show.sees("Closing balance", "bank")
    await show.until("!document.querySelector('#view .loading')")
    await client.call("payment.create", payment("bank", "carol", 1))
    await client.call("account.list")
    rows = list(csv.DictReader((await show.download(file_name)).splitlines()))
    figures = {re.search(CLOSING, text)[1], rows[-1]["balance"], rows[-2]["balance"]}
    if has_chart:
        figures.add((await show(CHART)).split()[0])
    while await show("""((more) => more && !more.hidden && (more.click(), true))(
            document.querySelector('#view .table ~ button'))"""):
        await show.until("!document.querySelector('#view .loading')")
    figures.add((await show(LAST_LINE)).split()[0])
    assert len(figures) == 1, figures
    seq = int(re.search(r"As of seq (\d+)", text)[1])
    then = await client.call("account.get", {"id": "carol", "at": seq})
    assert figures == {f"{int(then['posted']) // 100}.{int(then['posted']) % 100:02}"}, then
    return seq


@case(120)
async def a_statement_and_its_file_are_of_one_seq(run):
    cluster, ann, _ = await town(run)
    async with page(cluster, address="#account/carol?tab=statement&to=2200-01-01") as show:
        await switch_user(show, "ann")
        await statement_agrees(show, ann, "statement_carol_2200-01-01.csv")


@case(180)
async def a_statement_adds_up_while_payments_arrive(run):
    cluster, ann, _ = await town(run, nodes=3)
    cluster.key = key_of("ann")

    async def pay():
        while True:
            await ann.call("payment.create", payment("bank", "carol", 1))
            await asyncio.sleep(0.02)
    async with page(cluster, await cluster.follower()) as show:
        await show.screen(1366)
        await switch_user(show, "ann")
        paying, seqs = asyncio.create_task(pay()), []
        try:
            for query, name in (("", ""), ("&to=2200-01-01", "_2200-01-01"),
                                ("&by=effective", "_effective")):
                await visit(show, f"#account/carol?tab=statement{query}")
                seqs.append(await statement_agrees(show, ann, f"statement_carol{name}.csv",
                                                   has_chart="effective" not in query))
            text = await visit(show, "#account/carol", "+0.01 EUR")
            balance = re.search(r"Balance\n([\d.]+)", text)[1]
            assert re.search(r"\+0.01 EUR\t([\d.]+)", text)[1] == balance, text
            assert not paying.done() and seqs == sorted(set(seqs)), seqs
        finally:
            paying.cancel()


@case(120)
async def a_report_as_known_on_a_day_leads_to_its_lines(run):
    async with december(run) as node:
        for day, amount in (("03", 200), ("09", 4000)):
            await node.clock(f"2101-01-{day}T12:00:00Z")
            await node.pay(payment("bank", "ann", amount, effective_at="2100-12-30T00:00:00Z"))
        async with page_of(node) as show:
            for report, name, days in (
                    ("period=2100-12", "trial-balance_2100-12", "2100-12-01_2100-12-31"),
                    ("date=2100-12-31", "balances_2100-12-31_effective", "2100-12-31")):
                await visit(show, f"#finance?{report}&by=effective&known=2101-01-06", "12.00 EUR")
                assert "12.00" in await show.download(f"{name}_known-2101-01-06.csv")
                await show.click("a[title=ann]")
                text = await show.sees("Closing balance\n12.00 EUR", "2.00 EUR\t2.00 EUR",
                                       "Payments after 2101-01-06 are left out")
                assert "\t40.00" not in text, text
                saved = await show.download(f"statement_ann_{days}_effective_known-2101-01-06.csv")
                assert saved.splitlines()[-1].startswith("closing,,,,,12.00,"), saved
            await fill(show, "known", "")
            await show.click("#apply")
            await show.sees("Closing balance\n52.00 EUR", "still open")


@case(120)
async def expiring_credit_has_its_own_columns(run):
    async with december(run) as node:
        await node.call("account.open", {
            "id": "gift", "currency": "EUR", "main": "ann", "pays": "shop", "expires_to": "bank",
            "expires_at": "2101-01-01T00:00:00Z"})
        await node.pay(payment("bank", "ann", 9000), payment("bank", "gift", 2000),
                       payment("ann", "shop", 500, use_expiring=True))
        await node.clock("2101-01-02T00:00:00Z")
        await node.call("account.list")
        async with page_of(node) as show:
            await visit(show, "#account/ann?tab=statement", "Closing balance\n100.00 EUR",
                        "Debit\tCredit\tBalance\tExpiring debit\tExpiring credit",
                        "shop\t\t\t100.00 EUR\t5.00 EUR\t\t", "bank\t\t\t100.00 EUR\t15.00 EUR\t\t",
                        "Its grants are in")
            await visit(show, "#account/ann", "shop\t\t100.00 EUR\t\u22125.00 EUR",
                        "bank\t\t100.00 EUR\t\u221215.00 EUR")


async def marketplace(node, *numbers):
    """Orders of 100.00, of which the shop passes on a fee and a tax."""
    for name in ("fees", "vat"):
        await node.call("account.open", {"id": name, "currency": "EUR"})
    await node.pay(payment("bank", "ann", 99000), *(
        legs_payment(leg("ann", "shop", 10000), leg("shop", "fees", 1000), leg("shop", "vat", 190),
                     id=uid(number), reference=f"order {number}") for number in numbers))
    await node.call("account.list")


@case(120)
async def money_that_passes_through_an_account_counts_once(run):
    async with december(run) as node, page_of(node) as show:
        await marketplace(node, 1)
        await visit(show, f"#payment/{uid(1)}", "100.00 EUR paid", "Paid\n100.00 EUR",
                    "Net\n100.00 EUR", "those of ann")
        await open_refund(show, "100.00 EUR (to ann)")
        await show.click("#everything")
        await dialog_shows(show, "This refunds 100.00 EUR (to ann), and leaves 0.00 EUR")
        await confirm(show, "Refunded 100.00 EUR")
        text = await show.sees("Refunded\n100.00 EUR", "Net\n0.00 EUR", "Refund of")
        for address in ("#payments", "#overview", "#search?q=order"):
            text += await visit(show, address, "100.00 EUR\nnet of 3 legs")
        assert "111.90" not in text, text


@case(120)
async def a_refund_of_one_leg_names_only_its_accounts(run):
    async with december(run) as node, page_of(node) as show:
        await marketplace(node, 1)
        await node.pay({"id": new_id(), "refund": uid(1), "amounts": ["0", "1000", "0"]})
        await node.call("account.list")
        for address in ("#payments", "#overview", f"#payment/{uid(1)}"):
            await visit(show, address, "Refund of order 1\tposted\tfees\tshop\t10.00 EUR")
        await show.sees("Paid\n100.00 EUR", "Refunded\n0.00 EUR", "Net\n100.00 EUR")
        await open_refund(show, "100.00 EUR (to ann)")
        await dialog_shows(show, "10.00 EUR (to shop) was refunded at")


@case(120)
async def a_search_shows_the_refused_order_before_longer_references(run):
    async with december(run) as node, page_of(node) as show:
        for reference in ("order 77", "order 771", "order 8"):
            await node.client.refused("payment.create",
                                      payment("ann", "shop", 7700, reference=reference))
        await node.pay(payment("bank", "shop", 1, reference="order 770"),
                       payment("ann", "shop", 2, reference="order 8"))
        await node.call("account.list")
        text = await visit(show, "#search?q=order+77", "order 77\tann", "order 770", "order 771")
        assert re.findall(r"^(order \d+)\t", text, re.M) == ["order 77", "order 770", "order 771"]
        await visit(show, "#search?q=order+8", "insufficient funds", "order 8\tposted")
        await visit(show, "#search?q=order+770", "Posted at")


@case(120)
async def a_partly_captured_hold_says_what_was_captured_and_freed(run):
    end = "10.00 EUR was captured, and 40.00 EUR was freed"
    async with december(run) as node, page_of(node) as show:
        for number in (1, 2):
            hold = payment("bank", "shop", 5000, hold_seconds=600, id=uid(number),
                           reference=f"stay {number}")
            await node.pay(hold, follow("capture", hold, amount="1000", keep=True))
            await visit(show, f"#payment/{hold['id']}", "40.00 EUR is still held")
            if number == 1:  # it expires before the dialog opens, and the other one afterwards
                await node.clock("2101-01-01T00:00:00Z")
            await show.click("button[name=release]")
            if number == 2:
                await dialog_shows(show, "40.00 EUR is still held")
                await node.clock("2101-01-02T00:00:00Z")
                await show.click("#confirm")
            await dialog_shows(show, end)
            await show.click("#cancel")
            await show.sees(f"Then {end}", "partly captured")
        text = await visit(show, "#refused", "Release of stay 2", end)
        assert "50.00" not in text, text
        await show.click("tbody a")
        text = await show.sees("Refused at", end)
        assert "50.00" not in text and "already captured" not in text, text


@case(120)
async def a_restarted_development_node_has_its_own_decimals(run):
    async def dinars(scale, amount):
        await node.call("currency.create", {"code": "KWD", "scale": scale})
        for name in ("bank", "shop"):
            await node.call("account.open",
                            {"id": name, "currency": "KWD", "overdraft": "unlimited"})
        await node.pay(payment("bank", "shop", amount, reference=f"scale {scale}"))
    async with temporary(run) as node:
        await node.start("old")
        await dinars(3, 7000)
        async with page_of(node) as show:
            await show.sees("7.000 KWD", within="newest")
            await show.sees("Live")
            await node.start("new", "--listen", node.address)
            await dinars(2, 1250)
            text = await show.sees("scale 2", within="newest")
            assert "12.50 KWD" in text and "scale 3" not in text, text
            await show.sees("Today\n12.50 KWD", "Live")
            await visit(show, "#payments", "12.50 KWD")
            await node.start("newer", "--listen", node.address)
            await wait_until("the old payment to go", 20, lambda: show(
                "!document.getElementById('view').innerText.includes('scale 2')"))


@case(180)
async def the_cluster_has_one_verdict_while_its_leader_dies_and_returns(run):
    cluster = await run.started(nodes=3)
    leader, watched = await cluster.wait_leader(), await cluster.follower()
    other, = set(cluster.nodes) - {leader, watched}

    async def reports(code):
        return any(one["code"] == code for one in (await cluster.status(watched))["problems"])
    async with page(cluster, watched, "#cluster") as show:
        await show.sees("any one node may fail", within="summary")
        await show("""window.banners = new Set(); new MutationObserver(() => banners.add(
            health.innerText)).observe(health, { childList: true, subtree: true })""")
        for number, code in ((leader, "no_spare"), (other, "payments_stopped")):
            cluster.kill(number)
            await wait_until(code, 30, lambda code=code: reports(code))
        await show.sees("Payments have stopped", within="summary")
        cluster.start(leader, other)
        await show.sees("any one node may fail", within="summary")
        assert await reports("payments_stopped"), "the node still lists the outage"
        for banner in await show("[...banners]"):
            verdicts = re.findall("Payments run|Payments have stopped|One more failure", banner)
            assert len(verdicts) <= 1, banner


@case(120)
async def a_page_that_is_not_live_says_when_it_was_read(run):
    cluster, ann, carol = await town(run)
    await ann.call("rule.create", {"id": "cap", "debit": "carol", "currency": "EUR", "max": "700",
                                   "per": "total"})

    def now():
        return datetime.datetime.now(datetime.UTC).strftime("%F %T")
    async with page(cluster) as show:
        await show.screen(1366)
        await switch_user(show, "ann")
        await show.sees("Live")
        assert not await show("document.getElementById('read')?.offsetParent")
        before = now()
        await visit(show, "#access", "in total\t7.00 EUR")
        read_at = re.search(r"at (.*) UTC", await show.sees("Page read at", within="read"))[1]
        assert before <= read_at <= now()
        await carol.call("payment.create", payment("carol", "shop", 123))
        await show.click("#refresh")
        await show.sees("in total\t5.77 EUR")
