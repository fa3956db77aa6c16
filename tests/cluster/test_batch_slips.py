"""`payledger batch` pays nothing on a guess, and reports no hold that reserves nothing."""
import json

from client import leg, legs_payment, payment
from dev_node import JANUARY, december, follow, temporary
from exit_statuses import REFUSED, USAGE
from harness import case

MODES = ((), ("--atomic",), ("--dry-run",), ("--atomic", "--dry-run"))


async def posted(node, account):
    return int((await node.call("account.get", {"id": account}))["posted"])


def send(node, lines, *options, status=0):
    return node.tool("batch", "-", *options, status=status, lines=map(json.dumps, lines))


@case(60)
async def a_null_that_would_move_more_rejects_the_file_even_for_an_old_node(run):
    async with temporary(run) as node:
        await node.start("old", release="c0f4f108")
        await node.call("currency.create", {"code": "EUR", "scale": 2})
        for name in ("ann", "shop"):
            await node.call("account.open",
                            {"id": name, "currency": "EUR", "overdraft": "unlimited"})
        sale, hold = payment("ann", "shop", 100), payment("ann", "shop", 50, hold_seconds=600)
        await node.pay(sale, hold)
        one = leg("ann", "shop", 9)
        for line, field in (
                *((follow(kind, original, **{field: None}), field)
                  for kind, original in (("refund", sale), ("capture", hold))
                  for field in ("amount", "amounts")),
                *((payment("ann", "shop", 9, **{field: None}), field) for field in (
                    "hold_seconds", "use_expiring", "up_to", "conditions", "valid_until")),
                (payment("ann", "shop", 9, up_to=True, total=None), "total"),
                (legs_payment({**one, "up_to": True}, total=None), "total"),
                (legs_payment({**one, "up_to": None}), "legs[0].up_to"),
                *((payment("ann", "shop", 9, conditions=[
                    {"account": "ann", "min": "-900", "max": "900", field: None}]),
                   f"conditions[0].{field}") for field in ("min", "max", "entries"))):
            for options in MODES:
                done = send(node, [payment("ann", "shop", 1), line], *options, status=USAGE)
                assert f"line 2: {field}" in done.stderr and "null" in done.stderr, (line, done)
        for field, empty in (("amount", ""), ("amounts", []), ("amounts", [None])):
            for line in (follow("refund", sale), follow("capture", hold)):
                assert field in send(node, [line | {field: empty}], status=USAGE).stderr
        done = send(node, [{**one, "valid_until": None}], "--name", "x", status=USAGE)
        assert "line 1: valid_until" in done.stderr, done
        assert await posted(node, "shop") == 100

        absent = dict.fromkeys("refund capture total reference metadata effective_at".split())
        assert send(node, [payment("ann", "shop", 1) | absent]).stderr == ""
        assert await posted(node, "shop") == 101


@case(60)
async def a_missing_name_does_not_swallow_the_dry_run(run):
    async with december(run) as node:
        lines = "debit,credit,amount,currency", "ann,shop,1.00,EUR"
        done = node.tool("batch", "-", "--name", "--dry-run", lines=lines, status=USAGE)
        assert "--name needs a value" in done.stderr, done
        assert await posted(node, "shop") == 0
        node.tool("batch", "-", "--name=--dry-run", lines=lines)
        assert await posted(node, "shop") == 100


@case(60)
async def an_empty_deadline_rejects_the_file(run):
    async with december(run) as node:
        head, command = "debit,credit,amount,currency", ("batch", "-", "--name", "x")
        for end in (",", ""):
            lines = (f"{head},valid_until", f"ann,shop,1.00,EUR,{JANUARY}",
                     f"ann,shop,2.00,EUR{end}")
            done = node.tool(*command, lines=lines, status=USAGE)
            assert "line 3: valid_until is empty" in done.stderr, done
        for field in ("valid_until", "effective_at", "reference"):
            done = node.tool(*command, "--set", f"{field}=", lines=(head, "ann,shop,1.00,EUR"),
                             status=USAGE)
            assert "the value is empty" in done.stderr, done
        assert await posted(node, "shop") == 0
        node.tool(*command, "--ignore", "valid_until", lines=lines)
        assert await posted(node, "shop") == 300


@case(60)
async def a_resent_hold_that_has_ended_fails_its_line(run):
    async with december(run) as node:
        expired = payment("ann", "shop", 50, hold_seconds=600)
        released, captured, held = (payment("ann", "shop", 1, hold_seconds=10 ** 6)
                                    for _ in range(3))
        ending = [expired, follow("raise", expired, amount="5"), released, captured]
        lasting = [held, follow("raise", held, amount="5"), payment("ann", "shop", 10)]
        for options in ((), *MODES):
            send(node, ending + lasting, *options)
        await node.pay(follow("release", released), follow("capture", captured))
        await node.clock(JANUARY)
        await node.client.settled("payment.create", payment("ann", "shop", 1))

        for options in MODES:
            send(node, lasting, *options)
            for line, status in zip(ending, ("expired", "expired", "released", "captured")):
                done = send(node, [*lasting, line], *options, status=REFUSED)
                assert f"already {status}" in done.stdout and "hold_ended" in done.stdout, done
                assert " 1 refused" in done.stdout and "a new one" not in done.stderr, done
        rows = json.loads(send(node, ending + lasting, "--json", status=REFUSED).stdout)["payments"]
        assert [row["status"] for row in rows] == ["refused"] * 4 + ["held", "raised", "posted"]
        assert {row["error"]["data"]["code"] for row in rows[:4]} == {"hold_ended"}

        before, new = await posted(node, "shop"), payment("ann", "shop", 7)
        for line in ending:
            done = send(node, [new, *lasting, line], "--atomic", status=REFUSED)
            assert "0 posted, 1 posted before, 2 refused" in done.stdout, done
        assert await posted(node, "shop") == before
        send(node, [new, expired], status=REFUSED)
        assert await posted(node, "shop") == before + 7


@case(60)
async def a_file_that_contradicts_its_usual_decimal_mark_pays_nothing(run):
    async with december(run) as node:
        await node.call("currency.create", {"code": "KWD", "scale": 3})
        for name in ("kuwait", "payee"):
            await node.call("account.open",
                            {"id": name, "currency": "KWD", "overdraft": "unlimited"})

        def pay(separator, rows, *options, status=0):
            head = ("debit", "credit", "currency", "amount", "fee")
            lines = [separator.join(f'"{cell}"' for cell in row) for row in (head, *rows)]
            return node.tool("batch", "-", "--name", separator, "--ignore", "fee", "--as-new",
                             *options, lines=lines, status=status).stderr

        def dinars(amount, fee=""):
            return "kuwait", "payee", "KWD", amount, fee

        for separator, swap in ((";", {}), (",", str.maketrans(",.", ".,"))):
            unclear = dinars("1,500".translate(swap))
            for row in (dinars("1,250.750"), dinars("12.5"), dinars("KWD 0.500"),
                        dinars("1,250,750 KWD"), dinars("1,0", "-3.25"), dinars("1,0", "(3.25)"),
                        ("ann", "shop", "EUR", "2.50", "")):
                row = [cell.translate(swap) for cell in row]
                for rows, first, second in (([row, unclear], 3, 2), ([unclear, row], 2, 3)):
                    said = pay(separator, rows, status=USAGE)
                    assert f"amount of line {first} could" in said, said
                    assert f"because line {second} is" in said and "--decimal-mark" in said, said
        titled = "Total;2,750.750", "debit;credit;amount;currency", "kuwait;payee;1,500;KWD"
        said = node.tool("batch", "-", "--name", "titled", lines=titled, status=USAGE).stderr
        assert "amount of line 3 could" in said and "because line 1 is" in said, said
        assert await posted(node, "payee") == 0

        pay(";", [dinars("1,250.750"), dinars("1,500")], "--decimal-mark", ".", "--major-units")
        assert await posted(node, "payee") == 2_750_750
        pay(";", [dinars("1.000,250", "31.12.2100"), dinars("2,500")])
        assert await posted(node, "payee") == 2_750_750 + 1_002_750

        cut = node.folder / "cut.csv"  # of 1,250.00
        cut.write_text("debit;credit;currency;amount\nbank;shop;EUR;2,000.00\nbank;shop;EUR;1,25")
        assert "truncated" in node.tool("batch", cut, "--name", "cut", status=USAGE).stderr
