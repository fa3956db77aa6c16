"""What people type and read at the command line: scales, tables, and how it ended."""
import asyncio
import json
import os
import re

from book import fresh
from client import new_id, payment
from cluster import free_ports
from command_line import Cli, pay_tool, town
from exit_statuses import DONE, REFUSED, UNKNOWN, UNREACHABLE, USAGE
from harness import case


@case()
async def amounts_use_the_scale_exactly(run):
    """Among them those that a floating-point number would get wrong."""
    cluster = await run.common()
    for scale, typed, minor in ((2, "19.99", 1999), (2, "5", 500), (2, "0.1", 10), (0, "7", 7),
                                (18, "0.000000000000000001", 1),
                                (3, "12345678901234567890.123", 12345678901234567890123),
                                (2, "0.29", 29), (2, "1.15", 115), (2, "1001.10", 100110)):
        cli = Cli(cluster).setup(scale)
        out = cli.run("pay", cli.bank, cli.alice, f"{typed} {cli.currency}").stdout
        assert cli.posted(cli.alice) == minor, f"{typed} with scale {scale}"
        whole, _, decimals = typed.partition(".")
        shown = f"{whole}.{decimals:0<{scale}}" if scale else whole
        assert f" {shown} " in out, f"{shown} is not shown: {out}"


@case()
async def tables_for_people_json_for_machines(run):
    cli = Cli(await run.common()).setup()
    out = cli.run("pay", cli.bank, cli.alice, f"19.99 {cli.currency}").stdout
    assert "19.99" in out and not re.search(r"[ +-]1999\s", out), out
    assert re.search(r"[0-9a-f]{8}-[0-9a-f]{4}-", out), f"the id is not shown: {out}"
    result = cli.json("pay", cli.bank, cli.alice, f"0.01 {cli.currency}")
    assert result["status"] == "posted" and result["replayed"] is False, result
    out = cli.run("account", "get", cli.alice).stdout
    assert re.search(rf"^{cli.alice} +20\.00 ", out, re.MULTILINE), out
    assert cli.json("account", "get", cli.alice)["posted"] == "2000"
    out = cli.run("history", cli.alice).stdout
    assert out.index("+0.01") < out.index("+19.99"), f"newest first: {out}"
    out = cli.run("totals").stdout
    assert re.search(rf"^{cli.currency} +20\.00 +20\.00 ", out, re.MULTILINE), out
    row = next(row for row in cli.json("totals")["totals"] if row["currency"] == cli.currency)
    assert row["debits_posted"] == row["credits_posted"] == "2000", row


@case()
async def refused_is_1(run):
    cli = Cli(await run.common()).setup()
    done = cli.run("pay", cli.alice, cli.bank, f"1 {cli.currency}", status=REFUSED)
    assert "insufficient_funds" in done.stderr + done.stdout, done
    cli.run("account", "get", fresh("none-"), status=REFUSED)
    cli.run("currency", "create", cli.currency, "3", status=REFUSED)
    cli.run("account", "open", cli.alice, cli.currency, "--normal", "debit", status=REFUSED)
    cli.run("call", "no.such", status=REFUSED)
    cli.run("call", "payment.get", json.dumps({"id": new_id()}), status=REFUSED)


@case(60, real_timeouts=True)
async def unknown_is_3_until_it_is_resolved(run):
    cluster = await run.started(top="request_timeout_ms = 1000")
    leader = await cluster.any_leader()
    cli = Cli(cluster, nodes=(leader,)).setup()
    others = [number for number in cluster.nodes if number != leader]
    for number in others:
        cluster.pause(number)
    # Not by `pay`: it would ask for the currency's scale first, and give up there.
    words = ("call", "payment.create", json.dumps(payment(cli.bank, cli.alice, 100)), "--timeout")
    await asyncio.to_thread(cli.run, *words, "1500", status=UNKNOWN)
    for number in others:
        cluster.resume(number)
    await cluster.wait_leader()
    # The way out: the same id again.
    await asyncio.to_thread(cli.run, *words, "15000")
    assert cli.posted(cli.alice) == 100


@case(60)
async def unreachable_is_4(run):
    cluster = await run.started(tls=True)
    nobody = f"127.0.0.1:{free_ports(1)[0]}"
    done = await asyncio.to_thread(cluster.tool, "totals", "--timeout", "1500", "--node", nobody,
                                   check=False)
    assert done.returncode == UNREACHABLE and nobody in done.stderr, done
    # A node that can not prove who it is counts as no node.
    foreign = os.path.join(cluster.dir, "foreign")
    cluster.tool("pki", "init", "--dir", foreign, "--nodes", "1")
    cli = Cli(cluster)
    cli.options += ["--ca", os.path.join(foreign, "ca.pem")]
    await asyncio.to_thread(cli.run, "totals", "--timeout", "1500", status=UNREACHABLE)


@case(60)
async def a_broken_batch_run_is_simply_repeated(run):
    cli = Cli(await run.common()).setup()
    path = os.path.join(cli.cluster.dir, "batch")

    def write(lines):
        with open(path, "w", encoding="utf-8") as file:
            file.write("".join(line + "\n" for line in lines))
    rows = [payment(cli.bank, cli.alice, 1) for _ in range(2500)]
    for count in (1000, 2500, 2500):  # the first run ended early
        write(json.dumps(row) for row in rows[:count])
        cli.run("batch", path)
        assert cli.posted(cli.alice) == count
    for bad in (["{"], ["[]"], ['{"id":5}'], ["id,debit", "x,y"], ["\ufffe"]):
        write(bad)
        assert cli.run("batch", path, status=USAGE).stderr.strip()
    assert cli.posted(cli.alice) == 2500


@case(60)
async def a_hold_is_never_called_posted(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    client = await run.client(cluster, 1)
    plain = payment("carol", "shop:1", 5)
    path = os.path.join(cluster.dir, "hold.json")
    with open(path, "w", encoding="ascii") as file:
        json.dump({**plain, "hold_seconds": 600}, file)
    for status, shown, end in (("held", "held", DONE), ("released", "refused", REFUSED)):
        told = json.loads(pay_tool(cluster, "batch", path, "--json", status=end).stdout)
        assert told["payments"][0]["status"] == shown, told
        assert told.get("holds", 0) == (status == "held"), told
        assert told["posted"] + told["posted_before"] == 0, told
        assert status in pay_tool(cluster, "batch", path, status=end).stdout
        reply = await client.reply("payment.create", plain)
        assert reply["error"]["data"]["original"]["status"] == status, reply
        if status == "held":
            pay_tool(cluster, "release", plain["id"])


@case(60)
async def a_reference_is_no_formula(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    pay_tool(cluster, "account", "open", "debtor", "EUR", "--overdraft", "unlimited")
    pay_tool(cluster, "pay", "debtor", "carol", "1 EUR", "--reference", "=1+1")
    pay_tool(cluster, "pay", "debtor", "carol", "1 EUR", "--reference", "＝1;＋2;－3;＠4;Ａ")
    lines = pay_tool(cluster, "statement", "debtor", "--csv").stdout
    assert "'＝1;'＋2;'－3;'＠4;Ａ" in lines, lines
    assert ",'=1+1," in lines and ",-1.00," in lines, lines


@case()
async def a_refusal_says_what_to_mend(run):
    cluster = await run.common()
    cli = Cli(cluster).setup()

    def said(*words):
        return cli.run(*words, status=REFUSED).stderr

    def sent(**more):
        params = payment(cli.bank, cli.alice, 1, **more)
        return cluster.post(1, "payment.create", params)["error"]["message"]
    assert "from 1 to 34560000" in sent(hold_seconds="60")
    assert "to create a hold, use hold_seconds" in sent(capture=False)
    refund = cluster.post(1, "payment.create", {"id": new_id(), "refund": "order 1"})
    assert "payment.get finds it" in refund["error"]["message"], refund
    assert "Generate one" in sent(id="order 1")
    assert "at that point" in said("account", "get", cli.alice, "--at", "2020-01-01")
    assert "without *" in said("account", "list", "--prefix", "shop:*")
    assert "payment.posted" in said("events", "--type", "paid")
    paid = cli.json("pay", cli.bank, cli.alice, f"1.00 {cli.currency}")["id"]
    key = cli.run("user", "create", fresh("u"), "--role", "pay", "--accounts",
                  cli.alice).stdout.strip()
    done = pay_tool(cluster, "refund-all", paid, "--force", node=1, status=REFUSED,
                    env={"PAYLEDGER_KEY": key})
    assert "force requires an administrator" in done.stderr, done
