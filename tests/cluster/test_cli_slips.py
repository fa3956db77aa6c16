"""At the command line too, an omission never moves more, and success means that it is so."""
import json

from client import new_id, payment
from dev_node import JANUARY, december, follow
from exit_statuses import REFUSED, USAGE
from harness import case


async def posted(node, account):
    return int((await node.call("account.get", {"id": account}))["posted"])


@case(60)
async def a_null_that_would_move_more_rejects_the_file(run):
    async with december(run) as node:
        sale, hold = payment("ann", "shop", 100), payment("ann", "shop", 50, hold_seconds=600)
        await node.pay(sale, hold)
        sweep = payment("ann", "shop", 90, up_to=True)
        legs = {"id": new_id(), "legs": [{name: sweep[name] for name in sweep.keys() - {"id"}}]}

        def send(*lines, options=(), status=0):
            return node.tool("batch", "-", *options, status=status, lines=map(json.dumps, lines))

        for line, says in (
                *((follow(kind, original, **{field: empty}), f"line 2: {field}")
                  for kind, original in (("refund", sale), ("capture", hold))
                  for field, empty in (("amount", None), ("amounts", None), ("amount", ""),
                                       ("amounts", []), ("amounts", [None]))),
                (follow("refund", hold, all_captures=True, amount=None, amounts=None), "is null"),
                ({**sweep, "total": None}, "total is null"), ({**legs, "total": None}, "total is"),
                ({**sweep, "total": ""}, "line 2: total")):
            for options in ((), ("--dry-run",)):
                done = send(payment("ann", "shop", 1), line, options=options, status=USAGE)
                assert says in done.stderr, (line, done)
        assert await posted(node, "shop") == 100

        every = dict.fromkeys("refund capture amounts total hold_seconds conditions".split())
        done = send(payment("ann", "shop", 1) | every,
                    follow("refund", sale, amount="1", amounts=None), follow("capture", hold))
        assert "empty hold_seconds" in done.stderr and "empty conditions" in done.stderr, done
        assert await posted(node, "shop") == 150
        done = node.tool("batch", "-", "--name", "x", lines=(
            "debit,credit,amount,currency,effective_at", "ann,shop,1.00,EUR,2100-12-01",
            "ann,shop,2.00,EUR,"))
        assert "line 3 is the first with an empty effective_at" in done.stderr, done

        for line, warns in ((follow("refund", sale, amount="1", amounts=None), False),
                            (follow("refund", sale, amount=None), True),
                            ({**sweep, "total": None}, True)):
            for method, params in (("payment.create", line),
                                   ("payment.batch", {"mode": "independent", "items": [line]})):
                request = json.dumps({"method": method, "params": params})
                for done in (node.tool("call", method, json.dumps(params)),
                             node.tool("call", "--file", "-", lines=[request])):
                    assert (" is null" in done.stderr) == warns, done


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
            assert f"use {verb}-amount or" in node.tool(verb, name, "--dry-run").stderr
            for words, wanted in zip(((f"{verb}-amount", name, "0.10 EUR", *more),
                                      (f"{verb}-all", name)), sums):
                assert "warning" not in node.tool(*words).stderr
                assert await posted(node, "shop") == wanted


@case(60)
async def a_resent_hold_that_has_ended_is_no_success(run):
    async with december(run) as node:
        hold = payment("ann", "shop", 50, hold_seconds=600)
        more, other = follow("raise", hold, amount="5"), payment("ann", "shop", 1, hold_seconds=600)
        lines = [json.dumps(one) for one in (hold, more, other, follow("release", other))]
        commands = [("reserve", "hold", "ann", "shop", "0.50 EUR", "--for", "10m", "--id",
                     hold["id"]),
                    ("reserve-more", "raise", hold["id"], "0.05 EUR", "--id", more["id"])]
        for safe, _, *words in commands * 2:
            assert "already" not in node.tool(safe, *words).stderr
        assert "warning" not in node.tool("batch", "-", lines=lines).stderr
        await node.clock(JANUARY)
        await node.client.settled("payment.create", payment("ann", "shop", 1))
        for safe, old, *words in commands:
            for options in ((), ("--json",), ("--dry-run",)):
                done = node.tool(safe, *words, *options, status=REFUSED)
                assert "already expired" in done.stderr and "hold_ended" in done.stderr, done
                assert "warning: the hold is already" in node.tool(old, *words, *options).stderr
        done = node.tool("batch", "-", "--json", lines=lines)
        assert json.loads(done.stdout)["holds_ended"] == 3 and "warning: 3 of" in done.stderr, done
        assert "has ended" in node.tool("batch", "-", "--dry-run", lines=lines).stderr
        assert "already expired" in node.tool("call", "payment.create", lines[0]).stderr
        assert "has ended" in node.tool("call", "payment.batch", json.dumps(
            {"mode": "atomic", "items": [hold]})).stderr
