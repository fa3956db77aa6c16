"""Decides which payments are in transit at the two ends of a reconciliation."""
from __future__ import annotations

import itertools
import sqlite3
from datetime import date
from typing import Callable

from .groups import Members
from .text import log, quoted

ITEMS_SHOWN_MAX = 20
COMBINATIONS_MAX = 5000  # more would explain almost any difference
FAR_APART = """
CREATE TABLE far AS
SELECT a.n, a.day AS at_bank, b.day AS in_ledger, b.amount, b.reference,
    max(a.day, b.day) > :last AS overdue
FROM pairs JOIN book b ON b.n = pairs.book JOIN bank a ON a.n = pairs.bank
WHERE abs(a.day - b.day) > :days AND min(a.day, b.day) <= :last AND max(a.day, b.day) >= :first
"""
# Payments from before the files that the bank can still book after them, and later payments that
# it can have booked before them.
UNSEEN = """
SELECT n, amount, day < :start FROM open_book
WHERE day < :start AND day > :end - :days OR day >= :first AND day < :start + :days ORDER BY day, n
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


def adding_up(rows: Members, amount: int) -> Members:
    """The likeliest rows with this sum: one alone, those after a cut-off time, or else a few."""
    rows = rows[::-1]
    if single := [row for row in rows if row[1] == amount]:
        return single[:1]
    alike = [row for row in rows if (row[1] > 0) == (amount > 0)]
    for run in (alike, rows):
        for count, total in enumerate(itertools.accumulate(part for _, part in run), 1):
            if total == amount:
                return run[:count]
    few = (some for size in range(2, len(rows)) for some in itertools.combinations(rows, size))
    return next((list(some) for some in itertools.islice(few, COMBINATIONS_MAX)
                 if sum(part for _, part in some) == amount), [])


def assume(sql: sqlite3.Connection, bounds: dict[str, int], difference: int) -> int:
    """Explains an opening difference by payments whose bank lines are outside the files. Each gets
    an assumed line on the day before or after the files. Returns their number."""
    rows = sql.execute(UNSEEN, bounds).fetchall()
    earlier = [(n, -int(amount)) for n, amount, is_earlier in rows if is_earlier]
    later = [(n, int(amount)) for n, amount, is_earlier in rows[::-1] if not is_earlier]
    found = adding_up(earlier, difference) or adding_up(later, difference) or \
        adding_up(later + earlier, difference)
    for n, _ in found:
        line = sql.execute(
            "INSERT INTO bank SELECT NULL, NULL, NULL, CASE WHEN day < :start THEN :end + 1 "
            "ELSE :start - 1 END, amount, '', '' FROM book WHERE n = :n", {**bounds, "n": n})
        sql.execute("INSERT INTO pairs VALUES (?, ?, 'assumed')", (line.lastrowid, n))
    return len(found)
