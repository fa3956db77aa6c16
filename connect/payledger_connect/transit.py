"""Decides which payments are in transit at the two ends of a reconciliation."""
from __future__ import annotations

import sqlite3
from datetime import date
from typing import Callable

from .bank_values import Statement
from .text import log, quoted

ITEMS_SHOWN_MAX = 20
FAR_APART = """
CREATE TABLE far AS
SELECT a.n, a.day AS at_bank, b.day AS in_ledger, b.amount, b.reference,
    max(a.day, b.day) > :last AS overdue
FROM pairs JOIN book b ON b.n = pairs.book JOIN bank a ON a.n = pairs.bank
WHERE abs(a.day - b.day) > :days AND min(a.day, b.day) <= :last AND max(a.day, b.day) >= :first
"""
# The payments whose lines can be outside the files: those of the period's first days, which the
# bank can have booked before the files, and those of the days before the files, which it can still
# book after them.
UNSEEN = """
SELECT n, day, amount FROM open_book
WHERE day < :start AND day > :end - :days OR day BETWEEN :first AND min(:last, :start + :days - 1)
"""
ASSUMED_LINE = """
INSERT INTO bank SELECT NULL, NULL, NULL, CASE WHEN day < :start THEN :end + 1 ELSE :start - 1 END,
    amount, '', '', 0, '' FROM book WHERE n = :n
"""
OUTSIDE_FILES = """
UPDATE pairs SET verdict = 'possible' WHERE verdict = 'matched'
    AND book IN (SELECT n FROM book WHERE day NOT BETWEEN :start AND :end)
"""
UNMATCHED_STRAYS = """
INSERT OR IGNORE INTO rivals SELECT n FROM bank WHERE statement = ? AND day = ?
    AND n NOT IN (SELECT bank FROM pairs WHERE verdict = 'matched')
"""


def unpair_overdue(sql: sqlite3.Connection, bounds: dict[str, int],
                   money: Callable[[int], str]) -> bool:
    """Reports the pairs whose dates are too far apart, and dissolves those that span the end of
    the period. Returns whether there was none of the latter."""
    sql.execute(FAR_APART, bounds)
    for _, at_bank, in_ledger, amount, reference, overdue in sql.execute(
            "SELECT * FROM far ORDER BY overdue DESC, n LIMIT ?", [ITEMS_SHOWN_MAX]):
        log(f"{'too long in transit' if overdue else 'warning: booked late'}: "
            f"{money(int(amount))} {quoted(reference)} is at the bank on "
            f"{date.fromordinal(at_bank)} and in the ledger on {date.fromordinal(in_ledger)}, more "
            f"than --days {bounds['days']} apart. Do not book it again")
    if (count := sql.execute("SELECT count(*) FROM far").fetchone()[0]) > ITEMS_SHOWN_MAX:
        log(f"{count - ITEMS_SHOWN_MAX} more pairs are too far apart")
    return not sql.execute(
        "DELETE FROM pairs WHERE bank IN (SELECT n FROM far WHERE overdue)").rowcount


def doubt_edges(sql: sqlite3.Connection, bounds: dict[str, int],
                statements: list[Statement]) -> None:
    """Reports what only balances could confirm. A payment from outside the files may be on another
    statement too. A file that was cut in another time zone strays one day beyond the period, and
    the neighboring period's file lacks those lines."""
    covered, strays = dict(bounds), []
    for number, one in enumerate(statements):
        first, last = one.first.toordinal(), one.last.toordinal()
        if first == bounds["first"] - 1 and first < last:
            strays.append((number, first))
            covered["start"] += covered["start"] == first
        if last == bounds["last"] + 1 and first < last:
            strays.append((number, last))
            covered["end"] -= covered["end"] == last
    if sql.execute(OUTSIDE_FILES, covered).rowcount:
        log("a match with a payment from outside the period is only possible, because a "
            "neighboring statement may have it too. Add that statement, or give the bank's balance")
    sql.executemany(UNMATCHED_STRAYS, strays)


def assume(sql: sqlite3.Connection, bounds: dict[str, int], difference: int) -> int:
    """Explains an opening difference by the whole days next to the start of the files. Each of
    their payments gets an assumed line just outside the files. Returns their number."""
    start, days = bounds["start"], bounds["days"]
    rows = [(n, day, int(amount)) for n, day, amount in sql.execute(UNSEEN, bounds)]
    spans = [range(start - count, start) for count in range(1, days)]
    spans += [range(start, start + count) for count in range(days, 0, -1)]
    for span in spans:
        for signs in ((True, False), (True,), (False,)):
            found = [row for row in rows if row[1] in span and (row[2] > 0) in signs]
            if sum(row[2] for row in found) == (-difference if span.start < start else difference):
                for n, _, _ in found:
                    sql.execute("INSERT INTO pairs VALUES (?, ?, 'assumed')",
                                (sql.execute(ASSUMED_LINE, {**bounds, "n": n}).lastrowid, n))
                return len(found)
    return 0
