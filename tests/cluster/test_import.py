"""`payledgerd import` makes a backup from a dated history, or nothing at all."""
import collections
import os
import pathlib
import pty
import subprocess
import time
from decimal import Decimal

import berka
from backups import Backup, prepared, where
from client import payment
from cluster import patient
from exit_statuses import DATA_STATUS
from harness import Skip, case
from import_files import imported, line, pay, restored
from restricted_users import uid

START = [
    line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
    line("2024-01-01", "account.open", {"id": "bank", "currency": "EUR", "normal": "debit"}),
    line("2024-01-01", "account.open", {"id": "ann", "currency": "EUR", "metadata": {"no": 7}}),
    line("2024-01-01", "account.open", {"id": "shop", "currency": "EUR"}),
    pay("2024-01-31", 1, "bank", "ann", 10000)]
HISTORY = START + [
    pay("2024-02-01", 2, "ann", "shop", 9000, hold_seconds=3600),
    line("2024-03-01", "payment.batch", {"mode": "atomic", "items": [
        payment("ann", "shop", 2500, id=uid(3), reference="order 1"),
        payment("shop", "ann", 1, id=uid(4))]}),
    line("2024-04-01", "account.update", {"id": "shop", "overdraft": "5"})]
BALANCES = "id,posted\nbank,10000\nann,7501\nshop,2499\n"


@case(60)
async def a_history_keeps_its_dates_ids_and_holds(run):
    cluster = prepared(run, nodes=1)
    pathlib.Path(cluster.dir, "salt").write_text("0123456789abcdef")
    salt = "--salt", "salt"
    done = imported(cluster, HISTORY, BALANCES, *salt, check=True)
    assert done.stderr == "" and "3 accounts and 4 payments" in done.stdout, done
    windows = b"\xef\xbb\xbf" + "\r\n\r\n".join(HISTORY).encode() + b"\r\n"
    spreadsheet = ('\ufeffsep=;\r\nTrial balance\r\n\r\nName;Posted;ID\r\n"a;b";100,0;bank\r\n'
                   ';;\r\n;"75.01"; ann\r\n;2499;shop')
    again = imported(cluster, windows, spreadsheet, *salt, to="new/again/", check=True)
    piped = cluster.daemon("import", "--from", "-", "--to", "piped", *salt,
                           stdin="\n".join(HISTORY))
    assert where(done.stdout) == where(again.stdout) == where(piped.stdout)
    assert "never overwrites" in imported(cluster, START).stderr
    assert where(Backup(cluster).check("--full").stdout) == where(done.stdout)

    client = await restored(run, cluster)
    for when, posted, held in (("2024-01-31T00:00:00Z", "0", "0"),
                               ("2024-02-01T01:00:00Z", "10000", "9000"),
                               ("2024-02-01T01:00:00.000000001Z", "10000", "0"),
                               ("2024-03-02T00:00:00Z", "7501", "0")):
        ann = await client.call("account.get", {"id": "ann", "at": when})
        assert (ann["posted"], ann["held"]) == (posted, held), (when, ann)
    assert (await client.call("account.get", {"id": "ann"}))["metadata"] == {"no": 7}
    retry = await client.call("payment.create", payment("bank", "ann", 10000, id=uid(1)))
    assert (retry["replayed"], retry["term"]) == (True, 1) and retry["time"] < "2024-02", retry
    refund = await client.call("payment.create", {"id": uid(5), "refund": uid(3), "amount": "9"})
    assert refund["status"] == "posted" and refund["time"] > "2025", refund


@case(60)
async def the_default_salt_differs_for_each_import(run):
    """Otherwise anyone could compute the salt, and test a guess against an erased record's hash."""
    cluster = prepared(run, nodes=1)
    runs = [imported(cluster, START, to=to, check=True) for to in ("one", "two")]
    assert where(runs[0].stdout) != where(runs[1].stdout) and runs[0].stderr == "", runs


def batch(mode, *items):
    return line("2024-02-01", "payment.batch", {"mode": mode, "items": items})


BAD_LINES = (
    (pay("2024-02-01", 2, "ann", "shop", 10001), "insufficient_funds"),
    (pay("2024-02-01", 2, "ann", "bob", 1), "account_not_found"),
    (pay("2024-02-01", 1, "bank", "ann", 10000), "repeats an earlier payment"),
    (pay("2024-02-01", 1, "bank", "ann", 5), "idempotency_mismatch"),
    (pay("2024-01-30", 2, "ann", "shop", 1), "Sort the lines"),
    (pay("2200-01-01", 2, "ann", "shop", 1), "future"),
    (pay("yesterday", 2, "ann", "shop", 1), "time: "),
    (pay("2024-02-01", 2, "ann", "shop", "1.50"), "params.amount: "),
    (pay("2024-02-01", 2, "ann", "shop", 1, **{"\x1b[2J": 1}), "params.?[2J"),
    (START[3].replace("01-01", "02-01"), "repeats an earlier line"),
    (START[3].replace("01-01", "02-01").replace("EUR", "USD"), "already_exists"),
    (batch("atomic", payment("ann", "shop", 1), payment("shop", "ann", 2)),
     "items[1]: insufficient_funds"),
    (batch("atomic", payment("ann", "shop", 1), payment("bank", "ann", 10000, id=uid(1))),
     "repeats"),
    (batch("independent", payment("ann", "shop", 1)), "atomic"),
    (line("2024-02-01", "user.create", {"id": "eve"}), "method: must be"),
    (line("2024-02-01", "payment.create", []), "params: must be an object"),
    ('{"method":"payment.create","params":{}}', "time: "),
    (START[4][:-9], "JSON"), ("ann,shop,1", "JSON object"), ("{" + " " * 5_000_000, "longer than"))
BAD_BALANCES = (
    (BALANCES.replace("7501", "75.00"), "line 3: ann has 75.01 EUR after the history, but 75.00"),
    (BALANCES.replace("7501", "-7501"), "but -75.01 is"),
    (BALANCES.replace("7501", "75.011"), "line 3: posted"),
    (BALANCES.replace("7501", "75,01"), "line 3: it has 3 columns"),
    (BALANCES.replace("7501", "9" * 50), "line 3: posted"),
    (BALANCES.replace("ann,7501\n", ""), "without a row for ann"),
    (BALANCES + "bob,0", 'line 5: the history opens no account "bob"'),
    (BALANCES + "ann,7501", "line 5: ann is listed twice"),
    ("account,balance\n", "line 1: the header must name"), ("", "the header must name"))


@case(60)
async def a_bad_file_is_named_with_its_line_and_leaves_nothing(run):
    cluster = prepared(run, nodes=1)

    def fails(done, *texts):
        assert done.returncode == DATA_STATUS and all(one in done.stderr for one in texts), done
        assert not [name for name in os.listdir(cluster.dir) if name.startswith("backup")]
    for bad, text in BAD_LINES:
        fails(imported(cluster, [*START, "", bad, HISTORY[-1]]), "history.jsonl: line 7: ", text)
    for bad, text in BAD_BALANCES:
        fails(imported(cluster, HISTORY, bad), "balances.csv: ", text)
    fails(imported(cluster, "\n".join(START).encode("utf-16")), "line 1: ", "UTF-16")
    fails(imported(cluster, "\r".join(START).encode()), "line 1: ", "CR alone")
    fails(imported(cluster, b"\n"), "empty")
    assert cluster.daemon("import", "--from", "history.jsonl").returncode == 64
    assert "cannot read none" in cluster.daemon("import", "--from", "none", "--to", "b").stderr
    # What a killed import left is not taken for a part of the next one.
    killed = pathlib.Path(cluster.dir, "backup.importing")
    (killed / "ledger").mkdir(parents=True)
    (killed / "ledger/data.mdb").write_text("torn")
    (killed / "0000000000000001-0000000000000099.ledger").write_text("torn")
    imported(cluster, START, check=True)
    assert where(Backup(cluster).check().stdout)[0] == 5 and not killed.exists()


@case(60)
async def the_first_bad_line_ends_an_import_that_reads_ahead(run):
    cluster = prepared(run, nodes=1)
    many = [pay("2024-02-01", 10 + number, "bank", "ann", 1) for number in range(5000)]
    overdrawn = pay("2024-02-01", 2, "shop", "ann", 1)
    for rest in (["{"], [*many[2500:], "{"]):
        done = imported(cluster, [*START, *many[:2500], overdrawn, *rest])
        assert done.stderr.count("\n") == 1 and "line 2506: insufficient_funds" in done.stderr, done
    command = [os.path.join(cluster.build, "payledgerd"), "import", "--from", "-", "--to", "b"]
    with subprocess.Popen(command, cwd=cluster.dir, stdin=subprocess.PIPE, bufsize=0,
                          stderr=subprocess.DEVNULL) as process:
        process.stdin.write("\n".join([*START, overdrawn, "", "{"]).encode())
        assert process.wait(patient(20)) == DATA_STATUS, "it must not wait for the end of the pipe"


@case(60)
async def a_hold_expires_in_the_entry_of_a_line_that_was_moved_to_its_end(run):
    cluster = prepared(run, nodes=1)
    almost = "2024-02-01T00:00:00.999999999Z"
    done = imported(cluster, [*START, pay("2024-02-01", 2, "ann", "shop", 10000, hold_seconds=1),
                              pay(almost, 3, "bank", "shop", 1), pay(almost, 4, "ann", "shop", 1)])
    assert "seq 9, time 2024-02-01T00:00:01.000000000Z" in done.stdout, done


@case(60)
async def a_line_never_moves_into_another_day_unnoticed(run):
    cluster = prepared(run, nodes=1)

    def many(when, count, to):
        lines = [pay(when, 10 + number, "bank", "ann", 1) for number in range(count)]
        return imported(cluster, [*START, *lines], to=to)
    for hour, zone in ((23, "Z"), (23, "+02:00"), (23, "-03:30"), (21, "Z")):  # or in Berlin
        done = many(f"2024-03-31T{hour}:59:59.999999{zone}", 1500, "late")
        assert done.returncode == DATA_STATUS and "line 1006: time: " in done.stderr, done
        assert "next day" in done.stderr and not os.path.exists(f"{cluster.dir}/late"), done
    done = many("2024-03-31T23:59:59.999999Z", 1000, "fits")
    assert done.stderr == "", done
    assert "time 2024-03-31T23:59:59.999999999Z" in done.stdout, done


@case(60)
async def expected_balances_are_read_first_and_as_batch_reads_them(run):
    cluster = prepared(run, nodes=1)
    history = [*START[:3], line("2024-01-01", "account.update",
                                {"id": "ann", "overdraft": "unlimited"}),
               line("2024-01-01", "account.update", {"id": "bank", "overdraft": "unlimited"}),
               pay("2024-02-01", 1, "ann", "bank", 250050)]
    forms = ("-2500.5000", "-2,500.50", "-2.500,50", "-2 500,5", "-2'500.50", "-€2,500.50",
             "EUR -2500.50", "-2\u00a0500,50 eur", "-250050")
    for number, form in enumerate(forms):
        text = f'id,note,posted\nann,"two\nlines","{form}"\nbank,,-2500.50\n'
        imported(cluster, history, text, to=f"form{number}", check=True)
    for number, encoding in enumerate(("utf-16-le", "utf-16-be", "utf-8")):
        text = "\ufeffid\tposted\rann\t-2.500,50 €\rbank\t-250050".encode(encoding)
        pathlib.Path(cluster.dir, "saved.csv").write_bytes(text)
        cluster.daemon("import", "--from", "history.jsonl", "--to", f"saved{number}", "--expect",
                       "saved.csv", check=True)
    for form, fault in (("-2,500.50 USD", "currency"), ("-2,500,000", "whole or minor units"),
                        ("-2,500", "thousands or decimals")):
        done = imported(cluster, history, f'id,posted\nann,"{form}"\nbank,-250050\n')
        assert done.returncode == DATA_STATUS and fault in done.stderr, done
    for rows in ("ann,lots", "ann,1\nann,1", "ann,1,2", "a n,1"):
        done = imported(cluster, ["{"], f"id,posted\n{rows}\n")
        assert "balances.csv: line" in done.stderr and "history" not in done.stderr, done
    # A fault that depends on the account ends the import long before the history's bad last line.
    long = [*history, *(pay("2024-02-02", 2 + n, "ann", "bank", 1) for n in range(20000)), "{"]
    for row, fault in (("ann,0.001", "EUR has 2 decimals"), ("ann,1 USD", "account's currency"),
                       ("anne,1", "without a row for ann")):
        done = imported(cluster, long, f"id,posted\n{row}\nbank,0\n")
        assert done.returncode == DATA_STATUS and fault in done.stderr, done


@case(60)
async def expected_balances_must_agree_on_the_decimal_mark(run):
    cluster = prepared(run, nodes=1)
    history = [line("2024-01-01", "currency.create", {"code": "KWD", "scale": 3}),
               *(line("2024-01-01", "account.open", {"id": name, "currency": "KWD",
                                                     "overdraft": "unlimited"}) for name in "abc"),
               pay("2024-02-01", 1, "c", "a", 1500), pay("2024-02-01", 2, "c", "b", 1250750)]
    for a, b in (("1,500", "1,250.750"), ("1,500 KWD", "1250.75"), ("1.500", "1.250,750"),
                 ("1,500", "KWD 1,250,750"), ("1,500", "-1.250")):
        for rows, lines in (((f"a;{a}", f"b;{b}"), (2, 3)), ((f"b;{b}", f"a;{a}"), (3, 2))):
            done = imported(cluster, history, "\n".join(("id;posted", *rows, "c;-1252250")))
            assert done.returncode == DATA_STATUS and not os.path.exists(Backup(cluster).dir), done
            assert f'line {lines[0]}: posted "{a}"' in done.stderr, done
            assert f'line {lines[1]} has "{b}"' in done.stderr, done
    for number, (a, b) in enumerate((("1,500", "1.250,750"), ("1.500", "1,250.750"),
                                     ("1,5", "1,250.750"), ("1,500", "1250750"))):
        imported(cluster, history, f"id;posted\na;{a}\nb;{b}\nc;-1252250", to=f"fine{number}",
                 check=True)


def on_terminal(cluster, *arguments):
    """What the command draws on a terminal as its standard error."""
    ours, theirs = pty.openpty()
    with os.fdopen(ours, "rb", buffering=0) as screen, os.fdopen(theirs, "wb") as terminal:
        subprocess.run([os.path.join(cluster.build, "payledgerd"), *arguments], cwd=cluster.dir,
                       stdout=subprocess.DEVNULL, stderr=terminal, timeout=patient(30), check=True)
        os.write(theirs, b"$")
        drawn = b""
        while not drawn.endswith(b"$"):
            drawn += screen.read(4096)
    assert drawn.endswith(b"  \r$"), f"the line is not erased: {drawn}"
    return drawn.decode()


@case(60)
async def long_commands_show_progress_on_a_terminal(run):
    cluster = prepared(run, nodes=1)
    node = ("--config", cluster.config, "--node", "1")
    pathlib.Path(cluster.dir, "history.jsonl").write_text("\n".join(HISTORY))
    for arguments, labels in (
            (("import", "--from", "history.jsonl", "--to", "b"), ("importing: ", "writing the")),
            (("check", "--from", "b"), ("checking the backup: ",)),
            (("restore", *node, "--from", "b"), ("rebuilding the ledger: ",)),
            (("check", *node, "--full"), ("checking the ledger: ", "rebuilding the ledger: ")),
            (("backup", *node, "--to", "c"), ("backing up: 0%",))):
        drawn = on_terminal(cluster, *arguments)
        assert all(label in drawn for label in labels), drawn


def next_month(date):
    year, month = divmod(int(date[:4]) * 12 + int(date[5:7]), 12)
    return f"{year}-{month + 1:02}-01T00:00:00Z"


@case(240)
async def the_bank_transactions_give_every_month_end_balance(run):
    if not os.path.exists(berka.FILE):
        raise Skip(f"{berka.FILE} is not there (PAYLEDGER_DATA names its folder)")
    balances, months = collections.defaultdict(Decimal), {}
    lines = [line("1990-01-01", "currency.create", {"code": "CZK", "scale": 2})]
    for row in sorted(berka.read_rows(), key=lambda row: row["date"]):
        date = "19{}{}-{}{}-{}{}".format(*row["date"])
        for name, normal in ((berka.customer(row), "credit"), (berka.partner(row), "debit")):
            if name not in balances:
                lines.append(line(date, "account.open", {
                    "id": name, "currency": "CZK", "normal": normal, "overdraft": "unlimited"}))
            balances[name] += Decimal(row["amount"]) * (1 if row["type"] == "PRIJEM" else -1)
            months.setdefault(next_month(date), {})[name] = balances[name]
        lines.append(line(date, "payment.create", berka.as_payment(row)))
    cluster = prepared(run, nodes=1)
    expected = "id,posted\n" + "".join(f"{name},{one:.2f}\n" for name, one in balances.items())
    begin = time.monotonic()
    imported(cluster, lines, expected, check=True)
    run.note(f"{len(lines)} lines in {time.monotonic() - begin:.2f} s; {len(months)} month ends")
    client = await restored(run, cluster)
    wanted = {}
    for end, changed in months.items():
        wanted.update({name: int(one * 100) for name, one in changed.items()})
        found, page = {}, {"cursor": None}
        while not found or page["cursor"]:
            page = await client.call("account.list",
                                     {"at": end, "limit": 1000, "cursor": page["cursor"]})
            found.update({one["id"]: int(one["posted"]) for one in page["accounts"]})
        assert found == wanted, end
