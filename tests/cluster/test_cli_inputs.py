"""Files and arguments as people save and type them."""
import csv
import json
import os
import pty
import subprocess
import time

from book import fresh
from command_line import HEAD, Batch, Cli
from exit_statuses import REFUSED, USAGE
from harness import case


def save(batch, data):
    with open(batch.path, "wb") as file:
        file.write(data)


def rejected(batch, *options):
    return batch.run("batch", batch.path, "--name", batch.name, *options, status=USAGE).stderr


@case()
async def a_line_is_paid_once_however_it_is_saved(run):
    batch = Batch(await run.common()).setup()
    batch.write(batch.row("12.50"), batch.row("2300.00"))
    assert batch.send() == (2, 0, 0, 0)
    text = "Payouts\r\n" + "\r\n".join((HEAD.title(), batch.row("12.5"), batch.row("2300")))
    save(batch, text.lower().replace(",", "\t").replace(".", ",").encode("utf-16"))
    assert "line 4: amount '2300' could be minor units" in rejected(batch)
    assert batch.send("--major-units") == (0, 2, 0, 0)
    batch.write(f"Ann;{batch.alice};12,5", f"Ann;{batch.alice};2.300", head="Name;Payee;Amount")
    assert "unknown columns: 'Name', 'Payee'" in rejected(batch)
    assert batch.send("--column", "credit=Payee", "--ignore", "name", "--decimal-mark", ",",
                      "--set", f"debit={batch.bank}", "--set", f"currency={batch.currency}",
                      "--major-units") == (0, 2, 0, 0)
    assert batch.posted(batch.alice) == 231250


@case()
async def progress_is_shown_only_on_a_terminal(run):
    batch = Batch(await run.common()).setup()
    batch.write(batch.row("1.00"))
    words = ("batch", batch.path, "--name", batch.name)
    assert "%" not in batch.run(*words).stderr
    terminal, its_end = pty.openpty()
    with open(terminal, "rb", buffering=0) as screen:
        subprocess.run([os.path.join(run.build, "payledger"), *words, *batch.options], check=True,
                       stdout=its_end, stderr=its_end, env={"HOME": batch.cluster.dir})
        os.close(its_end)
        shown = b""
        while b"not sent" not in shown:
            shown += screen.read(4096)
    assert b"sending: 0%" in shown and b" \r0 posted" in shown, shown


@case()
async def a_bad_file_is_rejected_with_its_cause(run):
    batch = Batch(await run.common()).setup()
    start = f"{HEAD},reference\n{batch.row('1.00')},".encode()
    for data, cause in ((start + b"a\0b\n", "line 2: contains a NUL byte"),
                        (start + b"caf\xe9\n", "line 2: is not UTF-8"),
                        (start + b"x" * (5 << 20) + b"\n", "line 2: is too long"),
                        (start[:-2].replace(b",reference", b""), "may be truncated"),
                        (f"{HEAD}\na,b\x1b[2J,1.00,EUR\n".encode(), "credit 'b?[2J'"),
                        (b"PK\3\4", "is a workbook")):
        save(batch, data)
        assert cause in rejected(batch), cause
    os.truncate(batch.path, 2 << 30)
    assert "larger than" in rejected(batch)
    os.remove(batch.path)
    assert batch.posted(batch.alice) == 0


@case()
async def a_payers_text_does_not_act(run):
    cli = Batch(await run.common()).setup()
    note = "a\x9b31m\u202e"
    cli.run("pay", cli.bank, cli.alice, f"1 {cli.currency}", "--reference",
            fresh("x") + ';=1+1; "@a', "--metadata", json.dumps({"note": note}))
    for words in (("events", "--account", cli.alice), ("history", cli.alice, "--json")):
        out = cli.run(*words).stdout
        assert out.isascii() and json.dumps(note) in out, out
    cli.write(*(cli.row("1.00", tail=f",{cli.name}\u202e\x9bx{end}") for end in ("", "\u200b")),
              head=f"{HEAD},reference")
    out = cli.run("batch", cli.path, "--name", cli.name, "--json", status=REFUSED).stdout
    assert "\\u202e\\u009b" in out, out
    lines = cli.run("statement", cli.alice, "--csv").stdout.splitlines()
    for separator in ",;":
        cells = [cell for row in csv.reader(lines, delimiter=separator) for cell in row]
        assert not [cell for cell in cells if cell.lstrip(' "').startswith(("=", "@"))], cells


@case()
async def money_with_one_meaning_is_paid(run):
    cli = Cli(await run.common()).setup()
    code = cli.currency
    for words in ((f"5 {code.lower()}",), (f"{code} 5",), (code, "5,00"), (f"5{code}",),
                  (f"1,000.00 {code}",),
                  (f"1 {code}", "--leg", f"{cli.bank},{cli.alice},0,5 {code.lower()}")):
        cli.run("pay", cli.bank, cli.alice, *words)
    for words in ((f"1,000 {code}",), (f"1.000 {code}",), ("1", f"000 {code}"), (f"{code} -5",)):
        cli.run("pay", cli.bank, cli.alice, *words, status=USAGE)
    assert cli.posted(cli.alice) == 102150


@case()
async def dates_zones_and_open_periods(run):
    cli = Cli(await run.common()).setup()
    paid = cli.json("pay", cli.bank, cli.alice, f"1 {cli.currency}",
                    "--effective-at", "2026-01-01 00:30+01:00")
    assert cli.json("payment", "get", paid["id"])["effective_at"].startswith("2025-12-31T23:30:00")
    said = cli.run("statement", cli.alice, "--from", "20261201", status=USAGE).stderr
    assert "no such seq" in said and "2026-12-31" in said, said
    done = cli.run("statement", cli.alice, "--to", "2261-12-31")
    assert paid["id"] in done.stdout and "has not ended" in done.stderr, done
    assert "warning" not in cli.run("statement", cli.alice, "--month", "2020-01").stderr
    # These zones are 26 hours apart, so they never have the same date.
    shown = cli.run("statement", cli.alice, "--csv", "--tz", "Pacific/Kiritimati").stdout
    local = list(csv.DictReader(shown.splitlines()))[1]["time"]
    assert local.endswith("+14:00"), local
    for zone, count in (("+14:00", 1), ("-12:00", 0)):
        day = cli.json("statement", cli.alice, "--from", local[:10], "--to", local[:10],
                       "--tz", zone)
        assert len(day["lines"]) == count, day
    said = cli.run("statement", cli.alice, "--tz", "X/Y", status=USAGE).stderr
    assert "unknown time zone" in said, said
    later = time.strftime("%Y-%m-%dT%H:%M:%S-12:00", time.gmtime())
    assert json.loads(cli.run("call", "account.get", json.dumps({"id": cli.alice, "at": later}))
                      .stdout)["posted"] == "100"


@case()
async def empty_results_and_refusals_say_why(run):
    cli = Cli(await run.common()).setup()
    assert not cli.run("events", "--account", cli.alice).stderr
    for option, value in (("--account", "anm"), ("--account", "anm:*"), ("--user", "anm")):
        assert f"there is no {option[2:]} {value}" in cli.run("events", option, value).stderr
    assert "no account" in cli.run("account", "list", "--prefix", "anm").stderr
    cli.run("reserve", cli.bank, cli.alice, f"5 {cli.currency}")
    said = cli.run("account", "close", cli.alice, status=REFUSED).stderr
    assert f"5.00 {cli.currency} are held for this account" in said, said
    done = cli.cluster.tool("status", *cli.options, env={"PAYLEDGER_CA": "no.pem"}, check=False)
    assert done.returncode == USAGE and "no.pem" in done.stderr, done


@case()
async def a_mandate_limits_payouts_to_a_debit_normal_account(run):
    cli = Cli(await run.common()).setup()
    cash, user = fresh("cash-"), fresh("app-")
    cli.run("account", "open", cash, cli.currency.lower(), "--normal", "debit")
    cli.run("user", "create", user, "--role", "pay", "--accounts", cli.alice)
    for credit, noted in ((cash, False), (cli.bank, True)):
        said = cli.run("mandate", "create", user, "--debit", cli.alice, "--credit", credit, "--max",
                       "unlimited").stderr
        assert ("does not limit" in said) == noted, said
