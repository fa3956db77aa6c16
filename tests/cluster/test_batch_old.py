"""A file that `batch --name` of an earlier release has sent is not paid again."""
import hashlib
import json
import os
import pathlib
import struct
import unicodedata
import uuid

from command_line import HEAD, Batch
from exit_statuses import DONE, REFUSED, USAGE
from harness import case
from releases import SECOND, release_build


def old_id(name, number, line):
    parts = [hashlib.sha256(text.encode()).digest() for text in (name, line)]
    raw = bytearray(hashlib.sha256(b"".join(parts) + struct.pack("<Q", number)).digest()[:16])
    raw[6], raw[8] = raw[6] & 0x0f | 0x80, raw[8] & 0x3f | 0x80
    return str(uuid.UUID(bytes=bytes(raw)))


def send_old(batch, lines, first=2):
    """Sends lines of a file as that release did; `first` is the number of the first one."""
    items = []
    for number, line in enumerate(lines, first):
        if line.startswith("{"):
            item = json.loads(line)
        else:
            item = dict(zip(("debit", "credit", "amount", "currency", "reference"),
                            line.split(",")))
            units, _, cents = item["amount"].partition(".")
            item["amount"] = str(int(units + cents.ljust(2, "0")))
        items.append({"id": old_id(batch.name, number, line), **item})
    batch.cluster.tool("call", "payment.batch", json.dumps({"mode": "independent", "items": items}),
                       *batch.options, check=False)


@case()
async def the_ids_are_those_of_the_release(_run):
    assert old_id("december", 2, "bank,alice,1.00,EUR") == "6abb5a32-d1f0-887d-813a-f8117f65a4ec"


@case()
async def a_partly_paid_file_is_finished(run):
    batch = Batch(await run.common(nodes=1)).setup()
    rows = [batch.row("1.00")] * 150
    batch.write(*(row + "\r" for row in rows))
    send_old(batch, rows[:100])
    assert batch.posted(batch.alice) == 10000
    assert batch.send() == (50, 100, 0, 0)
    assert batch.send() == batch.send("--as-new", "--again") == (0, 150, 0, 0)
    assert batch.send("--atomic") == (0, 150, 0, 0)
    assert batch.posted(batch.alice) == 15000
    # Edits of the lines that were paid later are still noticed.
    batch.write(*rows[:-1], batch.row("1.01"))
    batch.run("batch", batch.path, "--name", batch.name, status=USAGE)


@case()
async def an_old_refusal_stays_until_again(run):
    batch = Batch(await run.common(nodes=1)).setup()
    rows = [batch.row("5.00", debit=batch.alice, credit=batch.bank), batch.row("9.00")]
    batch.write(*rows)
    send_old(batch, rows)
    assert batch.send(status=REFUSED) == (0, 1, 0, 1)
    assert batch.send("--again") == (1, 1, 0, 0)
    assert batch.send() == batch.send("--again") == (0, 2, 0, 0)
    assert batch.posted(batch.alice) == 400


@case()
async def a_line_that_only_the_newer_ids_paid_is_not_paid_again(run):
    batch = Batch(await run.common(nodes=1)).setup()
    rows = [batch.row("1.00"), batch.row("2.00")]
    batch.write(*rows)
    assert batch.send() == (2, 0, 0, 0)
    send_old(batch, rows[:1])
    assert batch.send() == (0, 2, 0, 0)
    assert batch.posted(batch.alice) == 400


@case()
async def what_that_release_accepted_needs_no_edit(run):
    """An edit would change the ids of the paid lines."""
    batch = Batch(await run.common(nodes=1)).setup()
    batch.name += " zu\u0308rich \u2764\ufe0f"
    rows = [batch.row("5", tail=f",cafe\u0301\t{batch.alice}"), batch.row("0.5", tail=",b")]
    batch.write(*rows, head=HEAD + ",reference")
    batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
    send_old(batch, rows[:1])
    assert batch.send() == (1, 1, 0, 0)

    batch.name = batch.alice
    pays = {"debit": batch.bank, "credit": batch.alice, "amount": "100"}
    lines = [json.dumps({**pays, **more}) for more in
             ({"id": str(uuid.uuid4())}, {"metadata": {"n": 1}}, {"metadata": {"n": 2}})]
    batch.write("", *lines, head=None)
    batch.run("batch", batch.path, "--name", batch.name, status=USAGE)
    send_old(batch, lines)
    assert batch.send() == (0, 3, 0, 0)
    assert batch.posted(batch.alice) == 850


@case()
async def a_user_with_a_rate_gets_through_the_lookups(run):
    batch = Batch(await run.started(nodes=1)).setup()
    made = batch.json("user", "create", "bot", "--role", "pay", "--accounts", batch.bank,
                      "--rate", "20")
    rows = [batch.row("1.00")] * 610  # with their lookups, more than the burst of 1,200
    batch.write(*rows)
    send_old(batch, rows[:3])
    done = batch.cluster.tool("batch", batch.path, "--name", batch.name, "--json", *batch.options,
                              env={"PAYLEDGER_KEY": made["key"]})
    assert json.loads(done.stdout)["posted"] == 607


@case(60)
async def what_the_second_release_paid_is_not_paid_again_in_any_form(run):
    program = os.path.join(release_build(SECOND), "payledger")
    batch = Batch(await run.common(nodes=1)).setup()
    batch.name += " z\u00fcrich"
    bank, alice, code = batch.bank, batch.alice, batch.currency
    texts = [f"caf\u00e9, {alice}", f"{alice} 2"]
    rows = [("1500.50", texts[0]), ("20.00", ""), ("20.00", ""), ("2300.00", texts[1])]
    head = "debit,credit,amount,currency,reference"

    def saved(separator=",", amounts=None, end="\n", head=head, currency=code):
        cells = [(bank, alice, amount, currency, f'"{text}"' if text else "")
                 for amount, (_, text) in zip(amounts or [row[0] for row in rows], rows)]
        return "".join(separator.join(row) + end for row in [head.split(","), *cells])

    def send_second(*options, status=DONE):
        done = batch.cluster.program(program, "batch", batch.path, "--name", batch.name, *options,
                                     *batch.options)
        assert done.returncode == status, done
    file = pathlib.Path(batch.path)
    file.write_text(saved(), encoding="utf-8")
    send_second()
    lines = [{"debit": bank, "credit": alice, "amount": amount.replace(".", ""),
              **({"reference": text} if text else {})} for amount, text in rows]
    for form, encoding, *options in (
            (saved(), "utf-8"), (saved(end="\r\n"), "utf-8-sig"), (saved("\t"), "utf-16"),
            (saved(", ", head=head.upper(), currency=code.lower()), "utf-8"),
            ("Payouts\n\n" + saved(end="\n,,,,\n"), "utf-8"),
            (saved(";", ("1.500,50", "20,00", "20,00", "2300,00")), "utf-8"),
            (saved(amounts=("1500.5", "20", "20", "2300")), "utf-8", "--major-units"),
            (saved(head=head.replace("credit", "Payee")), "utf-8", "--column", "credit=Payee"),
            (unicodedata.normalize("NFD", saved()), "utf-8"),
            ("\r\n".join(map(json.dumps, reversed(lines))), "utf-8-sig")):
        file.write_bytes(form.encode(encoding))
        assert batch.send(*options) == batch.send(*options, "--again") == (0, 4, 0, 0), form
    assert batch.posted(alice) == 384050

    # A line that the release paid at its second attempt.
    batch.name = alice
    batch.write(batch.row("4000.00", debit=alice, credit=bank))
    send_second(status=REFUSED)
    batch.run("pay", bank, alice, f"9000.00 {code}")
    send_second("--again")
    assert batch.send() == batch.send("--again") == (0, 1, 0, 0)
