"""Pairs bank lines with ledger payments. Both are held in a temporary SQLite file.

Each round chooses at most one ledger reference for each open bank line, and then pairs the lines
and payments that have the same one. A line costs a few index lookups for each of its words.
Captures and refunds that stay open get further rounds under the reference of their original.
"""
from __future__ import annotations

import contextlib
import re
import sqlite3
import unicodedata
from datetime import date
from typing import Callable, Iterator, List, Optional

from .bank_values import CUT_LENGTHS, TEXTS_MAX, Line

Choice = Callable[[str, List[str]], Optional[str]]  # from an amount and texts to a reference
# Amounts are text, because SQLite's integers have only 64 bits. Days are ordinals. A key is a
# reference in the form of `key_of`, and `texts` has a line's keys, one a line. A fee has no
# texts, so that it can be part of a whole day. Those of its row are in `row_texts`. `original`
# is the second key of a capture or refund that has a reference of its own.
TABLES = """
CREATE TABLE bank (n INTEGER PRIMARY KEY, statement, source, day, amount, reference, texts, fee,
    row_texts);
CREATE TABLE book (n INTEGER PRIMARY KEY, source, day, amount, reference, key, original);
CREATE TABLE pairs (bank INTEGER PRIMARY KEY, book INTEGER UNIQUE, verdict);
CREATE TABLE aside (n INTEGER PRIMARY KEY);
CREATE VIEW open_bank AS SELECT * FROM bank
    WHERE n NOT IN (SELECT bank FROM pairs) AND n NOT IN aside;
CREATE VIEW open_book AS SELECT * FROM book WHERE n NOT IN (SELECT book FROM pairs);
CREATE TABLE names (amount, folded, key, open, PRIMARY KEY (amount, folded, key)) WITHOUT ROWID;
CREATE TABLE chosen (n INTEGER PRIMARY KEY, day, amount, key);
CREATE TABLE parts (n INTEGER PRIMARY KEY, whole);
CREATE TABLE rivals (n INTEGER PRIMARY KEY);
"""
# The references that a line can choose, with the number of their unmatched payments.
NAMES_BY_AMOUNT = """
INSERT INTO names SELECT amount, fold(key), key, sum(n NOT IN (SELECT book FROM pairs)) FROM book
WHERE key != '' AND amount IN (SELECT amount FROM open_bank) GROUP BY 1, 2, 3
"""
NAMES_OF_ANY_AMOUNT = """
INSERT INTO names SELECT '', fold(key), key, count(*) FROM open_book WHERE key != '' GROUP BY 2, 3
"""
NAMES_MATCHED_SINCE = """
INSERT OR IGNORE INTO names SELECT b.amount, fold({0}), {0}, 0
FROM pairs JOIN book b ON b.n = pairs.book JOIN bank a ON a.n = pairs.bank
WHERE verdict = 'matched' AND a.day >= ? AND {0} != ''
"""
NAMES_WITH_ORIGINALS = """
DELETE FROM names;
INSERT INTO names SELECT DISTINCT '', fold(key), key, 0 FROM book WHERE original != '';
"""
UNMATCHED_BEFORE = """
bank WHERE day < {} AND n NOT IN (SELECT bank FROM pairs WHERE verdict = 'matched')
"""
# A loose match does not count if more lines claim a reference than it has payments.
CONTESTED = """
DELETE FROM chosen WHERE (amount, key) IN (
    SELECT amount, key FROM chosen c GROUP BY amount, key HAVING count(*) > 1 AND count(*) > (
        SELECT open FROM names WHERE amount = c.amount AND folded = fold(c.key) AND key = c.key))
"""
# Pairs the open lines that agree in some columns: the first with the first, and so on.
PAIR = """
WITH ranked AS (
    SELECT *, row_number() OVER (PARTITION BY {0}, side ORDER BY day, n) AS rank FROM (
        SELECT 0 AS side, n, day - :lag AS day, key, amount FROM chosen
        WHERE {2} AND n NOT IN (SELECT bank FROM pairs) UNION ALL
        SELECT 1, n, day, key, amount FROM open_book WHERE {2}))
INSERT INTO pairs SELECT max(n * (1 - side)), max(n * side), '{1}' FROM ranked
GROUP BY {0}, rank HAVING count(*) = 2
"""
# The captures and refunds of one payment share its reference.
SHARED = """
DROP TABLE IF EXISTS shared;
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
# A reference inside a text must consist of whole words. Punctuation next to a digit can be part
# of a word, so `ch_4` is not in `ch_4-1`. Chinese and Japanese have no spaces between words.
_WORD = re.compile(r"(?:[^\W\u2e80-\u9fff]|(?<=\d)[-.](?=\w)|(?<=\w)[-.](?=\d)|"
                   r"(?<=\d)[/,:](?=\d))+|\S")
# German banks join the fields of a SEPA payment without spaces: EREF+oneSVWZ+two.
_SEPA_TAG = re.compile(r"(?:EREF|KREF|MREF|CRED|DEBT|SVWZ|ABWA|ABWE)\+")


def key_of(reference: str) -> str:
    """Like the ledger, ignores invisible characters, kinds of space and Unicode normal forms."""
    if not (reference.isascii() and reference.isprintable()):
        reference = unicodedata.normalize("NFC", "".join(
            " " if kind[0] == "Z" or kind == "Cc" else one for one in reference
            if (kind := unicodedata.category(one)) != "Cf"))
    return reference.strip()


def fold(key: str) -> str:
    return " ".join(key.casefold().split())


class Matcher:
    def __init__(self) -> None:
        self.sql = sqlite3.connect("")
        self.sql.create_function("fold", 1, fold, deterministic=True)
        self.sql.create_function("key_of", 1, key_of, deterministic=True)
        self.sql.executescript(TABLES)

    def add_line(self, statement: int, line: Line) -> None:
        if line.amount:
            texts = line.texts[:TEXTS_MAX]
            texts += [part for text in texts if "+" in text for part in _SEPA_TAG.split(text)]
            keys = "\n".join(filter(None, dict.fromkeys(map(key_of, texts))))
            shown = texts[0] if texts else ""
            self.sql.execute("INSERT INTO bank VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?)", (
                statement, line.number, line.day.toordinal(), str(line.amount),
                *(("", "", True, keys) if line.fee else (shown, keys, False, ""))))

    def add_payment(self, id_: str, day: date, amount: int, reference: str,
                    original: str = "") -> None:
        if amount:
            self.sql.execute("INSERT INTO book VALUES (NULL, ?, ?, ?, ?, ?, ?)", (
                id_, day.toordinal(), str(amount), reference or original,
                key_of(reference or original), key_of(original) if reference else ""))

    def equal(self, amount: str, texts: list[str]) -> list[str]:
        """The texts that are the reference of an unmatched payment."""
        return [text for text in texts if self.sql.execute(
            "SELECT 1 FROM names WHERE amount = ? AND folded = ? AND key = ? AND open",
            (amount, fold(text), text)).fetchone()]

    def only_equal(self, amount: str, texts: list[str]) -> str | None:
        found = texts if len(texts) == 1 else self.equal(amount, texts)
        return found[0] if len(found) == 1 else None

    def first_equal(self, amount: str, texts: list[str]) -> str | None:
        return next(iter(self.equal(amount, texts)), None)

    def starting_with(self, amount: str, start: str) -> list[tuple[str, str]]:
        """Up to two references that start with a folded text. Two already are too many."""
        return self.sql.execute(
            "SELECT folded, key FROM names WHERE amount = ? AND folded BETWEEN ? AND ? LIMIT 2",
            (amount, start, start + "\U0010ffff")).fetchall()

    def inside(self, amount: str, text: str) -> Iterator[str]:
        """The references that a text contains, and those that it may have held before a cut."""
        cut = len(text) in CUT_LENGTHS or len(text) + 1 in CUT_LENGTHS
        ending = "" if len(text) in CUT_LENGTHS else " "  # a space at the end was trimmed
        folded = fold(text)
        words = [word.span() for word in _WORD.finditer(folded)]
        for first, (start, _) in enumerate(words):
            for last in range(first, len(words)):
                piece = folded[start:words[last][1]]
                if not (found := self.starting_with(amount, piece)):
                    break
                yield from (key for name, key in found if name == piece)
                if cut and last == len(words) - 1 and (first == 0 or found[0][0] == piece):
                    yield from (key for _, key in self.starting_with(amount, piece + ending))

    def only_inside(self, amount: str, texts: list[str]) -> str | None:
        """A payment that is already matched is a rival too: the bank may have booked it twice."""
        found = None
        for text in texts if self.starting_with(amount, "") else []:
            for key in self.inside(amount, text):
                if found not in (None, key):
                    return None
                found = key
        return found

    def exists(self, rows: str) -> bool:
        return self.sql.execute(f"SELECT 1 FROM {rows}").fetchone() is not None

    def round(self, choose: Choice, verdict: str, days: int) -> None:
        sql, by_amount = self.sql, verdict == "matched"
        if not (self.exists("open_bank WHERE texts != ''")
                and self.exists("open_book WHERE key != ''")):
            return
        sql.executescript("DELETE FROM names; DELETE FROM chosen")
        sql.execute(NAMES_BY_AMOUNT if by_amount else NAMES_OF_ANY_AMOUNT)
        lines = sql.execute("SELECT n, day, CASE WHEN ? THEN amount ELSE '' END, texts "
                            "FROM open_bank WHERE texts != ''", [by_amount])
        sql.executemany("INSERT INTO chosen VALUES (?, ?, ?, ?)", (
            (n, day, amount, key) for n, day, amount, texts in lines
            if (key := choose(amount, texts.split("\n")))))
        if choose == self.only_inside:
            sql.execute(CONTESTED)
        if by_amount and self.exists("chosen WHERE key IN shared"):
            # The nearest day first, or a line of the previous statement would be matched again.
            for lag in sorted(range(days, -days - 1, -1), key=abs):
                sql.execute(PAIR.format("key, amount, day", verdict, "key IN shared"), {"lag": lag})
        sql.execute(PAIR.format("key, amount" if by_amount else "key", verdict, "key != ''"),
                    {"lag": 0})

    def pair(self, days: int) -> None:
        self.sql.executescript(SHARED)
        for choose in (self.only_equal, self.first_equal, self.only_inside):
            self.round(choose, "matched", days)

    @contextlib.contextmanager
    def by_originals(self) -> Iterator[None]:
        """Gives the open captures and refunds the keys of their originals. A line that names one
        of them by its own reference is set aside, because it must not match another one."""
        sql = self.sql
        sql.executescript(NAMES_WITH_ORIGINALS)
        sql.executemany("INSERT INTO aside VALUES (?)", [
            [n] for n, texts in sql.execute("SELECT n, texts FROM open_bank")
            if any(key for text in texts.split("\n") for key in self.inside("", text))])
        sql.execute("UPDATE book SET key = original "
                    "WHERE original != '' AND n NOT IN (SELECT book FROM pairs)")
        yield
        sql.executescript("UPDATE book SET key = key_of(reference) WHERE original != '';"
                          "DELETE FROM aside")

    def pair_differing(self, days: int) -> None:
        for choose in (self.first_equal, self.only_inside):
            self.round(choose, "amount_differs", days)

    def pair_possible(self, days: int) -> None:
        self.sql.executescript(POSSIBLE.format(days))

    def find_rivals(self, first: date) -> None:
        """Notes the unmatched lines before a day that name a payment matched on it or later. An
        earlier run may have matched such a line, before a better one took its payment."""
        sql, lines = self.sql, UNMATCHED_BEFORE.format(first.toordinal())
        if self.exists(lines):
            sql.execute("DELETE FROM names")
            for column in ("key", "original"):
                sql.execute(NAMES_MATCHED_SINCE.format(column), [first.toordinal()])
            sql.executemany("INSERT INTO rivals VALUES (?)", (
                [n] for n, amount, texts in sql.execute(f"SELECT n, amount, texts FROM {lines}")
                if any(key for text in texts.split("\n") for key in self.inside(amount, text))))
