"""A file that `batch --name` of an earlier release has sent is not paid again."""
import hashlib
import json
import pathlib
import struct
import unicodedata
import uuid

from command_line import HEAD, Batch
from exit_statuses import DONE, REFUSED, USAGE
from harness import case

# The ids that release beb403e3 gave to the lines of SECOND_ROWS, and to a second attempt.
SECOND_ROWS = [("1500.50", "caf\u00e9, alice"), ("20.00", ""), ("20.00", ""),
               ("2300.00", "alice 2")]
SECOND_IDS = ["b3562795-2e48-8bd2-96eb-306dd0da73d5", "b3562795-2e48-8606-bac1-da0d90f4aeaa",
              "b3562795-2e48-80f5-b4d6-a387e5b57b4f", "b3562795-2e48-882d-9f58-2aa86cacbe9d"]
SECOND_ATTEMPTS = ["2bd806c9-7f0e-824a-9790-1d320373e904", "2bd806c9-7f0e-8cdc-9ef9-2b7ecea6df93"]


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


def is_stopped(batch, *options, key=None):
    done = batch.cluster.tool("batch", batch.path, "--name", batch.name, *options, *batch.options,
                              check=False, env={"PAYLEDGER_KEY": key} if key else {})
    return done.returncode == USAGE and "Finish the file with payledger 0.6.3" in done.stderr


@case()
async def a_partly_paid_file_is_not_sent(run):
    batch = Batch(await run.common(nodes=1)).setup()
    rows = [batch.row("1.00")] * 150
    batch.write(*(row + "\r" for row in rows))
    send_old(batch, rows[:1])
    for options in ((), ("--as-new", "--again"), ("--atomic",), ("--dry-run",), ("--json",)):
        assert is_stopped(batch, *options), options
    assert batch.posted(batch.alice) == 100


@case()
async def a_refused_first_line_does_not_hide_the_others(run):
    """The ledger recorded the first refusal, but not that of the malformed line."""
    batch = Batch(await run.common(nodes=1)).setup()
    pays = {"debit": batch.bank, "credit": batch.alice, "amount": "100"}
    for number, fault in enumerate(({"debit": "nobody"}, {"amount": "0"})):
        batch.name += str(number)
        lines = [json.dumps({**pays, **fault}), json.dumps(pays)]
        send_old(batch, lines, first=1)
        for first in (lines[0], json.dumps({**pays, "amount": "7"})):
            batch.write(first, lines[1], head=None)
            assert is_stopped(batch), first
    assert batch.posted(batch.alice) == 200


@case()
async def what_that_release_accepted_gets_no_advice_to_edit(run):
    """An edit would change the ids of the paid lines."""
    batch = Batch(await run.common(nodes=1)).setup()
    pays = {"debit": batch.bank, "credit": batch.alice, "amount": "100"}
    lines = [json.dumps({**pays, **more}) for more in
             ({"id": str(uuid.uuid4())}, {"metadata": {"n": 1}}, {"metadata": {"n": 2}})]
    for name, head, rows in ((" zu\u0308rich \u2764\ufe0f", HEAD, [batch.row("5.00")]),
                             ("", HEAD, [batch.row("5")]), ("-json", " ", lines)):
        batch.name = batch.alice + name
        batch.write(*rows, head=head)
        assert "0.6.3" not in batch.run("batch", batch.path, "--name", batch.name,
                                        status=USAGE).stderr
        send_old(batch, rows)
        assert is_stopped(batch) and is_stopped(batch, "--major-units"), name
    assert batch.posted(batch.alice) == 1300


@case()
async def a_key_looks_up_the_first_payment_that_it_sees(run):
    batch = Batch(await run.started(nodes=1)).setup()
    for account in ("own", "payee"):
        batch.run("account", "open", account, batch.currency, "--overdraft", "unlimited")
    key = batch.json("user", "create", "bot", "--role", "pay", "--accounts", "own")["key"]
    rows = [batch.row("1.00")] * 50 + [batch.row("2.00", debit="own", credit="payee")]
    batch.write(*rows)
    send_old(batch, rows)
    assert is_stopped(batch, key=key)
    assert batch.posted("payee") == 200


@case(60)
async def the_lookups_do_not_grow_with_the_file(run):
    batch = Batch(await run.started(nodes=1)).setup()
    batch.write(*(batch.row(f"{units}.00") for units in range(1, 20001)))
    before = await batch.cluster.metric_sum("payledger_requests_total")
    assert batch.send() == (20000, 0, 0, 0)
    requests = await batch.cluster.metric_sum("payledger_requests_total") - before
    assert requests < 100, requests


@case(60)
async def what_the_second_release_paid_is_not_paid_again_in_any_form(run):
    batch = Batch(await run.started(nodes=1))
    bank, alice, code = batch.bank, batch.alice, batch.currency = "bank", "alice", "EUR"
    batch.setup().name = "salaries z\u00fcrich"
    rows = SECOND_ROWS
    head = "debit,credit,amount,currency,reference"

    def saved(separator=",", amounts=None, end="\n", head=head, currency=code):
        cells = [(bank, alice, amount, currency, f'"{text}"' if text else "")
                 for amount, (_, text) in zip(amounts or [row[0] for row in rows], rows)]
        return "".join(separator.join(row) + end for row in [head.split(","), *cells])

    def send_second(payment_id, line, status=DONE):
        batch.run("call", "payment.create",
                  json.dumps({"id": payment_id, "currency": code, **line}), status=status)
    file = pathlib.Path(batch.path)
    lines = [{"debit": bank, "credit": alice, "amount": amount.replace(".", ""),
              **({"reference": text} if text else {})} for amount, text in rows]
    for payment_id, line in zip(SECOND_IDS, lines, strict=True):
        send_second(payment_id, line)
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
    line = {"debit": alice, "credit": bank, "amount": "400000"}
    send_second(SECOND_ATTEMPTS[0], line, status=REFUSED)
    batch.run("pay", bank, alice, f"9000.00 {code}")
    send_second(SECOND_ATTEMPTS[1], line)
    assert batch.send() == batch.send("--again") == (0, 1, 0, 0)
