"""Forced debits, lowered holds, changed limits and expiring credit, on the command line."""
import json

from chromium import page
from client import payment
from cluster import wait_until
from command_line import pay_tool, town
from dev_node import december, follow
from exit_statuses import DONE, REFUSED, USAGE
from harness import case
from restricted_users import uid

VIEW_TEXT = r"document.getElementById('view').innerText.replace(/\s+/g, ' ')"


async def started(run):
    cluster = await run.started(nodes=1)
    town(cluster)

    def tool(*words, status=DONE):
        done = pay_tool(cluster, *words, status=status)
        return " ".join((done.stdout if status == DONE else done.stderr).split())
    return cluster, tool


def grant(tool, name, expires, amount):
    tool("account", "open", name, "EUR", "--main", "carol", "--pays", "shop:*", "--expires",
         expires, "--expires-to", "customer:7")
    tool("pay", "bank", name, amount)


@case()
async def a_hold_is_lowered_and_captured_by_force(run):
    _, tool = await started(run)
    tool("reserve", "carol", "shop:1", "50.00 EUR", "--reference", "a")
    assert "an argument is missing" in tool("lower", "a", status=USAGE)
    assert "lowered (seq" in tool("lower", "a", "20.00 EUR")
    assert "exceeds_original" in tool("lower", "a", "30.00 EUR", status=REFUSED)
    assert "carol shop:1 30.00 EUR" in tool("holds")
    assert "freed 20.00 500.00" in tool("history", "carol")
    tool("account", "freeze", "carol")
    assert "unknown option" in tool("capture-all", "a", "--force", status=USAGE)
    tool("capture-amount", "a", "35.00 EUR", "--force", "--reference", "c")
    shown = tool("payment", "get", "a")
    assert "captured lowered excess carol shop:1 50.00 EUR 35.00 20.00 5.00" in shown, shown
    assert "lower carol shop:1 20.00" in shown and "forced capture" in tool("payment", "get", "c")
    tool("pay", "carol", "shop:1", "500.00 EUR", status=REFUSED)
    assert "carol -35.00" in tool("pay", "carol", "shop:1", "500.00 EUR", "--force",
                                  "--reference", "p")
    assert "forced payment" in tool("payment", "get", "p")
    assert "cannot be combined" in tool("pay", "carol", "shop:1", "1 EUR", "--force", "--up-to",
                                        status=USAGE)


@case()
async def holds_lists_what_is_left_after_an_excess(run):
    cluster, tool = await started(run)
    tool("reserve", "carol", "shop:1", "5.00 EUR", "--leg", "customer:7,shop:1,9.00 EUR",
         "--id", uid(1))
    lines = [{"id": uid(2), "capture": uid(1), "amounts": ["700", "0"], "force": True,
              "keep": True}, {"id": uid(3), "lower": uid(1), "amount": "100"}]
    with open(path := f"{cluster.dir}/steps.jsonl", "w", encoding="utf-8") as file:
        file.writelines(json.dumps(line) + "\n" for line in lines)
    assert "2 would be accepted" in tool("batch", path, "--dry-run")
    assert json.loads(tool("batch", path, "--json"))["posted"] == 1
    shown = tool("holds")
    assert "carol shop:1 0.00 EUR" in shown and "customer:7 shop:1 8.00 EUR" in shown, shown


@case()
async def a_dry_run_in_parts_refuses_no_forced_line(run):
    cluster, tool = await started(run)
    with open(path := f"{cluster.dir}/clearings.jsonl", "w", encoding="utf-8") as file:
        file.writelines(json.dumps({
            "id": uid(n), "debit": "carol", "credit": "shop:1", "amount": "900", "force": True})
            + "\n" for n in range(1, 201))
    assert "200 would be accepted" in tool("batch", path, "--dry-run")
    tool("batch", path)


@case()
async def one_amount_is_divided_over_several_sources(run):
    _, tool = await started(run)
    tool("reserve", "customer:7", "shop:1", "7.00 EUR", "--leg", "carol,shop:1,23.00 EUR",
         "--reference", "a")
    assert "customer:7 shop:1 7.00 EUR carol shop:1 3.00" in tool("capture-amount", "a", "10 EUR")
    assert "shop:1 customer:7 2.00 EUR shop:1 carol 3.00" in tool("refund-amount", "a", "5 EUR")
    tool("pay", "carol", "shop:1", "1 EUR", "--leg", "customer:7,carol,1 EUR", "--reference", "b")
    message = tool("refund-amount", "b", "1 EUR", status=USAGE)
    assert "pass `amounts`" in message and "refund-all" not in message, message


@case()
async def limits_change_and_keep_their_count(run):
    _, tool = await started(run)
    tool("currency", "create", "JPY", "0")
    tool("account", "update", "carol", "--tier", "gold")
    tool("rule", "create", "cap", "--debit", "carol", "--max", "50.00 EUR", "--per", "total",
         "--tier", "gold", "--counts-all-tiers", "--counts-forced")
    tool("pay", "carol", "shop:1", "60.00 EUR", "--force")
    assert "counts forced, counts all tiers" in tool("rule", "update", "cap", "--max", "70")
    shown = tool("rule", "list", "--account", "carol")
    assert "70.00 EUR total 10.00" in shown, shown
    assert "counts forced" not in tool("rule", "update", "cap", "--counts-forced", "false")
    assert "the limit is in EUR" in tool("rule", "update", "cap", "--max", "7 JPY", status=USAGE)
    assert "changed_meanwhile" in tool("rule", "update", "cap", "--max", "1", "--if-seq", "1",
                                       status=REFUSED)
    assert "no active rule other" in tool("rule", "update", "other", "--max", "1", status=REFUSED)
    tool("mandate", "create", "bot", "--id", "m", "--debit", "carol", "--max", "5.00 EUR", "--per",
         "payment")
    shown = tool("mandate", "update", "m", "--max", "2.50 EUR", "--until", "2200-01-01T00:00Z")
    assert "2.50 EUR" in shown and "2200-01-01T00:00:00" in shown, shown
    may = "close,freeze,unfreeze,force,tier,period,force_pay,expire"
    tool("user", "create", "app", "--role", "pay", "--may", may)
    assert "pay+" + may.replace(",", "+") in tool("user", "list")


async def expire(tool, name):
    async def emptied():
        return json.loads(tool("account", "get", name, "--json"))["posted"] == "0"
    tool("account", "update", name, "--expires", "2020-01-01")
    await wait_until("the expiry", 20, emptied)


@case()
async def credit_is_granted_spent_and_expires(run):
    _, tool = await started(run)
    tool("period", "zone", "+02:00")
    grant(tool, "gift", "2200-02-01", "20.00 EUR")
    grant(tool, "pack", "2200-03-01", "5.00 EUR")
    assert "carol 2200-01-31T22:00:00 shop:* customer:7" in tool("account", "get", "gift")
    assert "25.00 2200-01-31T22:00:00" in tool("account", "get", "carol")
    assert "2200-04-01T00:00:00" in tool("account", "update", "gift", "--expires", "2200-04-01",
                                         "--tz", "UTC")
    assert "must be a date" in tool("account", "update", "gift", "--expires", "soon", status=USAGE)
    assert "main" in tool("account", "open", "x", "EUR", "--expires", "2200-01-01", "--pays", "*",
                          "--expires-to", "customer:7", status=REFUSED)
    shown = tool("pay", "carol", "shop:1", "7.00 EUR", "--use-expiring")
    assert "carol to shop:1, 7.00 EUR" in shown and "from carol" not in shown, shown
    assert "from pack, 5.00 EUR from gift, 2.00 EUR" in shown, shown
    assert shown.endswith("expiring credit afterwards: 18.00 EUR"), shown
    assert "cannot be combined" in tool("pay", "carol", "shop:1", "1 EUR", "--use-expiring",
                                        "--split", "customer:7=1%", status=USAGE)
    tool("reserve", "carol", "shop:1", "1.00 EUR", "--use-expiring", "--reference", "a")
    assert "gift shop:1 17.00 EUR carol shop:1 3.00" in tool("reserve-more", "a", "20.00 EUR")
    tool("release", "a")
    await expire(tool, "gift")
    rows = tool("account", "list", "--main", "carol", "--csv").split()
    assert [row.split(",")[0] for row in rows[-2:]] == ["gift", "pack"], rows
    assert rows[-1].endswith(",2200-02-28T22:00:00,shop:*,customer:7"), rows
    assert "18.00 credit expired 500.00" in tool("history", "carol")
    assert "expiry" in tool("statement", "gift") and "-18.00 0.00" in tool("history", "gift")


@case(120)
async def the_console_shows_credit_and_changed_holds(run):
    cluster, tool = await started(run)
    grant(tool, "gift", "2200-02-01", "20.00 EUR")
    grant(tool, "old", "2200-01-01", "3.00 EUR")
    await expire(tool, "old")
    tool("reserve", "carol", "shop:1", "9.00 EUR", "--use-expiring", "--id", uid(1))
    tool("lower", uid(1), "2.00 EUR", "--id", uid(2))
    tool("reserve", "customer:7", "shop:1", "5.00 EUR", "--id", uid(3))
    tool("capture-amount", uid(3), "6.50 EUR", "--force")
    tool("account", "list")  # commits the ledger file, which the console's lists read
    async with page(cluster) as show:
        async def sees(*texts):
            await show.until(f"{json.dumps(texts)}.every((one) => {VIEW_TEXT}.includes(one))")

        async def visit(address, *texts):
            await show.go(f"#{address}")
            await sees(*texts)

        await sees("Reduction of", "lowered", "Expiry of credit")
        await visit("account/carol", "Expiring credit 13.00 EUR", "2200-02-01 00:00:00",
                    "Expiry of credit", "0.00 EUR freed 2.00 EUR")
        await show.click("#tab-credit")
        await sees("gift shop:* customer:7 7.00 EUR 13.00 EUR 2200-02-01 00:00:00")
        await visit("account/gift", "Credit of carol for payments to shop:* until 2200-02-01",
                    "freed 2.00 EUR")
        await visit(f"payment/{uid(1)}", "7.00 EUR is still held", "Lowered 2.00 EUR",
                    "Still held 7.00 EUR", "Expiring credit afterwards 11.00 EUR")
        await visit(f"payment/{uid(2)}", "Lowered the hold at")
        await visit(f"payment/{uid(3)}", "Beyond the hold 1.50 EUR", "Freed 0.00 EUR")


@case(60)
async def refusals_are_found_from_their_order_and_say_what_became_of_a_hold(run):
    def rows(text):
        return [line.split() for line in text.splitlines()]
    async with december(run) as node:
        hold, other = (payment("bank", "shop", 5000, hold_seconds=600) for _ in range(2))
        capture = follow("capture", hold, amount="1000", keep=True)
        await node.pay(hold, other, capture, payment("shop", "ann", 900))
        await node.clock("2101-01-01T00:00:00Z")
        split = ["bank", "shop", "50.00", "EUR", "10.00", "40.00"]
        assert rows(node.tool("release", hold["id"], "--id", uid(1), status=1).stderr)[-1] == split
        assert rows(node.tool("payment", "get", uid(1)).stdout)[-1] == split
        assert "part" not in node.tool("release", other["id"], status=1).stderr
        node.tool("refund-all", capture["id"], "--id", uid(2), status=1)
        done = node.tool("payment", "get", hold["id"])
        assert [row[1:] for row in rows(done.stdout)[-3:]] == [
            ["(UTC)", "what", "error", "id", "reference"], ["refund", "insufficient_funds", uid(2)],
            ["release", "hold_ended", uid(1)]] and done.stderr == "", done
        await node.call("payment.batch", {"mode": "independent", "items": [
            payment("bank", "nobody", 1) for _ in range(1000)]})
        assert "older refusals were not searched" in node.tool("payment", "get", hold["id"]).stderr
