"""Matches fees that the ledger books as payments of their own, such as `ch_1 fee` for `ch_1`."""
from __future__ import annotations

import itertools
import re
from typing import Iterator

from .bank_columns import FEE_WORDS, plain
from .groups import Members, named_keys, split
from .matching import Matcher, fold

TAX_WORDS = {"vat", "tax", "gst", "mwst", "ust", "btw", "tva", "iva"}
PAYMENTS_MAX = 64  # for one reference; further ones are not tried
# `subjects` has each unmatched payment under its reference, and a fee also under what it is for.
TABLES = """
CREATE TABLE known (folded PRIMARY KEY) WITHOUT ROWID;
INSERT OR IGNORE INTO known SELECT fold(key) FROM book;
CREATE TABLE subjects AS
    SELECT n, day, amount, fold(key) AS subject, 0 AS fee FROM open_book WHERE key != '';
CREATE INDEX subjects_subject ON subjects (subject, day);
CREATE TABLE waiting AS SELECT n, day, amount, fee, texts || row_texts AS texts FROM open_bank;
DELETE FROM names;
"""
NEAR = """
SELECT n, amount, fee FROM (
    SELECT * FROM subjects WHERE subject = :subject AND n NOT IN (SELECT book FROM pairs)
        AND (fee OR day BETWEEN :day - :days AND :day + :days) LIMIT :limit)
ORDER BY abs(day - :day), n
"""
DIFFERING = """
INSERT OR IGNORE INTO pairs SELECT line, payment, 'amount_differs' FROM wrong_fees
WHERE line IN (SELECT n FROM bank) AND payment IN (SELECT n FROM book)
"""


def subjects_of(key: str) -> Iterator[str]:
    """What is left of a reference without words at one end, of which one names a fee."""
    words = list(re.finditer(r"[^\W_]+", key))
    for ordered in (words, words[::-1]):
        is_fee = False
        for word, following in zip(ordered, ordered[1:]):
            if not word[0].isalpha() or (word.start(), word[0]) == (0, "charge"):  # that is a sale
                break
            is_fee = is_fee or word[0] in TAX_WORDS or bool(FEE_WORDS.search(plain(word[0])))
            if is_fee and ordered is words:
                yield from (key[word.end():].strip(" :"), key[following.start():words[-1].end()])
            elif is_fee:
                yield from (key[:word.start()].strip(), key[:following.end()])


def is_reference(matcher: Matcher, folded: str) -> bool:
    return bool(matcher.sql.execute("SELECT 1 FROM known WHERE folded = ?", [folded]).fetchone())


def subject_of(matcher: Matcher, key: str) -> str | None:
    """The reference that a fee is for. If no payment has it, it needs a digit to be distinctive."""
    found = sorted(subjects_of(fold(key)), key=len, reverse=True)
    return next(itertools.chain(
        (one for one in found if is_reference(matcher, one)),
        (one for one in found if re.search("[0-9]", one) and (one[0] + one[-1]).isalnum())), None)


def readings(fees: Members, named: Members, is_fee: bool) -> Iterator[Members]:
    """A line can be all fees of the payments that it names, one of them, or the net amount."""
    yield fees
    yield from ([one] for one in fees)
    if is_fee:
        yield from ([one] for one in named)
    elif fees:
        yield list({*named, *fees})


def match(matcher: Matcher, days: int) -> None:
    sql = matcher.sql
    sql.execute("CREATE TABLE wrong_fees (line, payment)")
    if not (matcher.exists("open_bank") and matcher.exists("open_book")):
        return
    sql.executescript(TABLES)
    sql.executemany("INSERT INTO subjects VALUES (?, ?, ?, ?, 1)", (
        (*row, subject) for key, *row in sql.execute("SELECT key, n, day, amount FROM open_book")
        if (subject := subject_of(matcher, key))))
    sql.execute("INSERT INTO names SELECT DISTINCT '', subject, subject, 1 FROM subjects")
    for line, day, amount, is_fee, texts in sql.execute(
            "SELECT * FROM waiting WHERE fee OR ? ORDER BY fee DESC, n",
            [matcher.exists("subjects WHERE fee")]):
        fees: Members = []
        named: Members = []
        subjects = [one for one in named_keys(matcher, texts)
                    if is_fee or is_reference(matcher, one)]
        for subject in sorted(subjects, key=lambda one: (-len(one), one)):
            for n, part, fee in sql.execute(NEAR, {"subject": subject, "day": day, "days": days,
                                                   "limit": PAYMENTS_MAX}):
                (fees if fee else named).append((n, int(part)))
        members = next((one for one in readings(fees, named, is_fee)
                        if sum(part for _, part in one) == int(amount)), None)
        if members:
            split(matcher, "bank", line, members, "matched")
        elif is_fee and len(fees) == 1:
            sql.execute("INSERT INTO wrong_fees VALUES (?, ?)", (line, fees[0][0]))


def pair_differing(matcher: Matcher) -> None:
    """Pairs the fees of which only the reference matched, unless a whole day has taken them."""
    matcher.sql.execute(DIFFERING)
