"""At the command line too, an omission never moves more, and success means that it is so."""
import json

from client import payment
from dev_node import JANUARY, december, follow
from exit_statuses import REFUSED, USAGE
from harness import case


async def posted(node, account):
    return int((await node.call("account.get", {"id": account}))["posted"])


@case(60)
async def a_missing_amount_never_means_everything(run):
    async with december(run) as node:
        node.tool("pay", "ann", "shop", "1.00 EUR", "--reference", "sale")
        node.tool("reserve", "ann", "shop", "1.00 EUR", "--reference", "hold")
        for verb, name, more, sums in (("refund", "sale", (), (90, 0)),
                                       ("capture", "hold", ("--keep",), (10, 100))):
            for words in ((f"{verb}-amount", name), (f"{verb}-amount", name, ""),
                          (f"{verb}-all", name, "0.10 EUR")):
                node.tool(*words, status=USAGE)
            assert f"use {verb}-amount or" in node.tool(verb, name, status=USAGE).stderr
            for words, wanted in zip(((f"{verb}-amount", name, "0.10 EUR", *more),
                                      (f"{verb}-all", name)), sums):
                assert "warning" not in node.tool(*words).stderr
                assert await posted(node, "shop") == wanted


@case(60)
async def a_resent_hold_that_has_ended_is_no_success(run):
    async with december(run) as node:
        hold = payment("ann", "shop", 50, hold_seconds=600)
        more = follow("raise", hold, amount="5")
        commands = [("reserve", "ann", "shop", "0.50 EUR", "--for", "10m", "--id", hold["id"]),
                    ("reserve-more", hold["id"], "0.05 EUR", "--id", more["id"])]
        for words in commands * 2:
            assert "already" not in node.tool(*words).stderr
        await node.clock(JANUARY)
        await node.client.settled("payment.create", payment("ann", "shop", 1))
        for words in commands:
            for options in ((), ("--json",), ("--dry-run",)):
                done = node.tool(*words, *options, status=REFUSED)
                assert "already expired" in done.stderr and "hold_ended" in done.stderr, done
        assert "already expired" in node.tool("call", "payment.create", json.dumps(hold)).stderr
        assert "has ended" in node.tool("call", "payment.batch", json.dumps(
            {"mode": "atomic", "items": [hold]})).stderr
