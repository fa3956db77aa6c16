"""Refused expiries in status and log, and the command line's warnings about dates."""
import json
import os

from command_line import pay_tool, town
from harness import case
from health import problems, shown
from restricted_users import uid

LONGEST = "credit:".ljust(64, "x")
TERMS = ("EUR", "--main", "carol", "--pays", "shop:*", "--expires-to", "unused", "--expires")


async def started(run, nodes=1):
    cluster = await run.started(nodes=nodes)
    town(cluster)
    pay_tool(cluster, "account", "open", "unused", "EUR")
    return cluster, lambda *words: pay_tool(cluster, *words).stderr


async def stranded(run, nodes):
    """The expiries of `gift` and LONGEST are refused, and `later` has not ended."""
    cluster, tool = await started(run, nodes)
    tool("account", "update", "unused", "--state", "closed")
    for name in ("gift", LONGEST, "later"):
        tool("account", "open", name, *TERMS, "2200-01-01")
        tool("pay", "bank", name, "5.00 EUR")
    for name in ("gift", LONGEST):
        tool("account", "update", name, "--expires", "2020-01-01")
    return cluster, tool


async def notice(cluster, text):
    for number in cluster.running():
        await shown(cluster, number, f"the notice: {text}",
                    lambda status: text in problems(status, "expiry_refused").get(0, "none"))


@case(90)
async def a_refused_expiry_is_a_notice_and_a_log_line(run):
    cluster, _ = await stranded(run, 1)
    text = f"{LONGEST} refused (2 in all): its expires_to is closed; empty it with pay --force"
    await notice(cluster, text)
    assert text in pay_tool(cluster, "status").stdout
    assert cluster.log_text(1).count(f"{LONGEST} was refused, because unused is closed") == 1


@case(180)
async def the_notice_survives_restarts_until_the_credit_is_moved(run):
    cluster, tool = await stranded(run, 3)
    await notice(cluster, "2 in all")
    assert LONGEST in pay_tool(cluster, "events", "--type", "payment.refused").stdout
    for number in list(cluster.nodes):
        await cluster.terminate(number)
        cluster.start(number)
        await cluster.wait_leader()
    tool("account", "update", "unused", "--state", "open")
    await notice(cluster, "was closed or full; empty it with pay --force")
    tool("pay", LONGEST, "unused", "5.00 EUR", "--force")
    await notice(cluster, "gift refused (1 in all)")
    tool("pay", "gift", "unused", "5.00 EUR", "--force", "--effective-at", "2019-12-31")
    await notice(cluster, "none")
    tool("pay", "unused", "bank", "10.00 EUR")
    tool("account", "update", "unused", "--state", "closed")
    tool("account", "update", "later", "--expires", "2020-01-01")
    await notice(cluster, "later refused (1 in all)")


@case()
async def a_past_expiry_and_an_early_refund_get_a_warning(run):
    cluster, tool = await started(run)
    assert "in the past" in tool("account", "open", "old", *TERMS, "2020-01-01", "--json")
    assert "warning" not in tool("account", "open", "gift", *TERMS, "2200-01-01")
    for _ in range(2):
        assert "in the past" in tool("account", "update", "gift", "--expires", "2020-01-01")

    dated, undated, future, hold, in_file = map(uid, range(1, 6))
    sale = ("carol", "shop:1", "9.00 EUR", "--id")
    tool("pay", *sale, dated, "--effective-at", "2020-03-01")
    tool("pay", *sale, undated)
    tool("pay", *sale, future, "--effective-at", "2200-01-01")
    tool("reserve", *sale, hold)
    tool("capture-all", hold, "--effective-at", "2020-03-01")
    for original, date, warns, *options in (
            (dated, "2020-02-29", True), (dated, "2020-02-29", True, "--dry-run"),
            (dated, "2020-03-01", False), (dated, None, False), (undated, "2020-03-01", True),
            (undated, None, False), (future, None, True, "--json"), (hold, "2020-02-01", True),
            (hold, "2020-03-02", False), (hold, "2020-02-29", True, "--all-captures"),
            (hold, "2020-03-02", False, "--all-captures")):
        errors = tool("refund-amount", original, "0.01 EUR", *options,
                      *(("--effective-at", date) if date else ()))
        assert ("before its sale" in errors) == warns, (original, date, options, errors)

    early = {"effective_at": "2020-02-01T00:00:00Z"}
    lines = [{"id": in_file, "debit": "carol", "credit": "shop:1", "amount": "9"},
             {"refund": in_file}, {"refund": dated, **early}, {"refund": in_file, **early},
             {"refund": hold, "all_captures": True, **early}, {"refund": future}, {"refund": dated}]
    path = os.path.join(cluster.dir, "refunds.jsonl")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(json.dumps({"id": uid(number), "amount": "1", **line}) + "\n"
                        for number, line in enumerate(lines, 10))
    for options in (["--dry-run"], []):
        errors = tool("batch", path, *options)
        assert "line 3 and 3 more: the refund is dated 2020-02-01T00:00:00 UTC, before its sale " \
            "of 2020-03-01T00:00:00 UTC" in errors, errors
