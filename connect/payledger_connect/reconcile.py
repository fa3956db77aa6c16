"""Compares an account with a bank's statement. Both sides are held in a temporary SQLite file."""
from __future__ import annotations

import io
import sqlite3
import sys
import unicodedata
from argparse import Namespace
from collections import Counter
from datetime import date

from payledger import Client, format_amount

from . import bank_csv, ledger
from .bank_values import Line
from .text import FAILED, Failure, encoding_of, log, text_cell, write_row

DAYS_MAX = 366
VERDICTS = ("matched", "amount_differs", "possible", "bank_only", "ledger_only")
# Amounts are text, because SQLite's integers have only 64 bits. Days are ordinals.
TABLES = """
CREATE TABLE bank (n INTEGER PRIMARY KEY, source, day, amount, reference, key);
CREATE TABLE book (n INTEGER PRIMARY KEY, source, day, amount, reference, key);
CREATE TABLE pairs (bank INTEGER PRIMARY KEY, book INTEGER UNIQUE, verdict);
CREATE VIEW open_bank AS SELECT * FROM bank WHERE n NOT IN (SELECT bank FROM pairs);
CREATE VIEW open_book AS SELECT * FROM book WHERE n NOT IN (SELECT book FROM pairs);
"""
# Pairs the open lines that agree in some columns: the first with the first, and so on.
PAIR = """
WITH ranked AS (
    SELECT *, row_number() OVER (PARTITION BY {0}, side ORDER BY day, n) AS rank FROM (
        SELECT 0 AS side, n, day - :lag AS day, key, amount FROM open_bank WHERE {2} UNION ALL
        SELECT 1, n, day, key, amount FROM open_book WHERE {2}))
INSERT INTO pairs SELECT max(n * (1 - side)), max(n * side), '{1}' FROM ranked
GROUP BY {0}, rank HAVING count(*) = 2
"""
# The captures and refunds of one payment share its reference.
SHARED = """
CREATE TABLE shared AS SELECT key FROM book WHERE key != '' GROUP BY key HAVING count(*) > 1
"""
# Pairs open lines that are each other's only candidate by amount and day.
POSSIBLE = """
CREATE TABLE a AS SELECT n, amount, day FROM open_bank;
CREATE TABLE b AS SELECT n, amount, day FROM open_book;
CREATE INDEX a_near ON a (amount, day);
CREATE INDEX b_near ON b (amount, day);
INSERT INTO pairs SELECT a.n, b.n, 'possible' FROM a JOIN b ON b.rowid = (
    SELECT CASE count(*) WHEN 1 THEN max(id) END FROM (SELECT o.rowid AS id FROM b o
        WHERE o.amount = a.amount AND o.day BETWEEN a.day - {0} AND a.day + {0} LIMIT 2))
WHERE NOT EXISTS (SELECT 1 FROM a o
    WHERE o.amount = b.amount AND o.day BETWEEN b.day - {0} AND b.day + {0} AND o.n != a.n);
"""
REPORT = """
SELECT coalesce(verdict, 'bank_only'), a.source, a.day, a.amount, a.reference,
    b.source, b.day, b.amount, b.reference
FROM bank a LEFT JOIN pairs ON pairs.bank = a.n LEFT JOIN book b ON b.n = pairs.book ORDER BY a.n
""", """
SELECT 'ledger_only', NULL, NULL, NULL, NULL, source, day, amount, reference
FROM open_book WHERE day BETWEEN :first AND :last ORDER BY n
"""


def key_of(reference: str) -> str:
    """Like the ledger, ignores invisible characters, kinds of space and Unicode normal forms."""
    if not (reference.isascii() and reference.isprintable()):
        reference = unicodedata.normalize("NFC", "".join(
            " " if kind[0] == "Z" or kind == "Cc" else one for one in reference
            if (kind := unicodedata.category(one)) != "Cf"))
    return reference.strip()


def store(spill: sqlite3.Connection, table: str, source: object, day: date, amount: int,
          reference: str) -> None:
    if amount:
        spill.execute(f"INSERT INTO {table} VALUES (NULL, ?, ?, ?, ?, ?)",
                      (source, day.toordinal(), str(amount), reference, key_of(reference)))


def read_bank(spill: sqlite3.Connection, options: Namespace, currency: str, scale: int
              ) -> tuple[date, date]:
    """Stores the file's bookings, and returns the first and last day of its period."""
    period: list[date] = []

    def add(line: Line) -> None:
        store(spill, "bank", *line)
        period[:] = min([line.day, *period]), max([line.day, *period])

    with open(sys.stdin.fileno() if options.file == "-" else options.file, "rb") as file:
        assert isinstance(file, io.BufferedReader)
        encoding = encoding_of(head := file.peek())
        if head.decode(encoding, "replace").lstrip("\ufeff \t\r\n").startswith("<"):
            from . import bank_camt  # only this format needs defusedxml
            reader = bank_camt.Reader(currency, scale, add)
            reader.read(file)
            period += reader.period
        else:
            text = io.TextIOWrapper(file, encoding, "surrogateescape")
            for line in bank_csv.Reader(options, currency, scale).read(text):
                add(line)
    if not period:
        raise ValueError("the file has no bookings, so its period is unknown")
    return min(period), max(period)


def pair(spill: sqlite3.Connection, days: int) -> None:
    spill.execute(SHARED)
    if spill.execute("SELECT 1 FROM shared").fetchone():
        # The nearest day first, or a line of the previous statement would be matched again.
        for lag in sorted(range(days, -days - 1, -1), key=abs):
            spill.execute(PAIR.format("key, amount, day", "matched", "key IN shared"), {"lag": lag})
    for columns, verdict in (("key, amount", "matched"), ("key", "amount_differs")):
        spill.execute(PAIR.format(columns, verdict, "key != ''"), {"lag": 0})
    spill.executescript(POSSIBLE.format(days))


def run(client: Client, options: Namespace) -> int:
    if not 0 <= options.days <= DAYS_MAX:
        raise Failure(f"--days must be from 0 to {DAYS_MAX}")
    account = client.account.get(id=options.account)
    currency, scale = account["currency"], account["scale"]
    if account["normal"] != "debit":
        raise Failure(f"{options.account} is credit-normal. Name the debit-normal account that "
                      "mirrors the bank account")
    spill = sqlite3.connect("")
    spill.executescript(TABLES)
    try:
        first, last = read_bank(spill, options, currency, scale)
    except UnicodeError:
        raise Failure(f"{options.file}: the file is damaged or truncated UTF-16") from None
    except (OSError, ValueError) as error:
        raise Failure(f"{options.file}: {getattr(error, 'strerror', error)}") from None
    for line in client.account.statement(id=options.account,
                                         from_=ledger.midnight(first, -options.days),
                                         to=ledger.midnight(last, options.days + 1)):
        store(spill, "book", line["payment"], date.fromisoformat(line["time"][:10]),
              line["debits"] - line["credits"],
              line.get("reference", line.get("original_reference", "")))
    pair(spill, options.days)

    def cells(source: object, day: int, amount: str, reference: str) -> tuple[object, ...]:
        return ("",) * 4 if source is None else (
            source, date.fromordinal(day), format_amount(int(amount), scale), text_cell(reference))

    print("verdict,currency,bank_line,bank_date,bank_amount,bank_reference,"
          "payment,ledger_date,ledger_amount,ledger_reference")
    counts: Counter[str] = Counter()
    for query in REPORT:
        for row in spill.execute(query, {"first": first.toordinal(), "last": last.toordinal()}):
            counts[row[0]] += 1
            write_row((row[0], currency, *cells(*row[1:5]), *cells(*row[5:])))
    sys.stdout.flush()
    log(f"{first} to {last}: " + ", ".join(f"{counts[one]} {one}" for one in VERDICTS))
    return 0 if set(counts) <= {"matched"} else FAILED
