"""Matches one bank line with several payments, or one payment with several lines.

The whole is split into one part for each member, so that every pair still has one row of each side.
"""
from __future__ import annotations

import functools
from collections import Counter, defaultdict
from typing import List, Tuple

from .matching import NAMES_OF_ANY_AMOUNT, Matcher

Members = List[Tuple[int, int]]  # the number and the amount of each row
CANDIDATES_MAX = 16  # among more, some combination would fit almost any amount
RUN_DAYS_MAX = 7
WHOLES_MAX = 10_000  # with more unmatched rows, the files do not belong to the account
PASSES_MAX = 4  # each match can settle another, by taking candidates away
OTHER = {"bank": "book", "book": "bank"}
COLUMNS = {"bank": "statement, source, day, ?, reference, texts",
           "book": "source, day, ?, reference, key"}
# Unmatched rows, and those that name one member whose amount differs.
WHOLES = """
SELECT w.n, w.day, w.amount, m.n, m.amount
FROM {0} w LEFT JOIN pairs ON pairs.{0} = w.n LEFT JOIN {1} m ON m.n = pairs.{1}
WHERE coalesce(verdict, 'amount_differs') = 'amount_differs'
"""
ALL_NAMES = """
DELETE FROM names;
INSERT INTO names SELECT DISTINCT '', fold(key), key, 0 FROM book WHERE key != '';
"""
CANDIDATES = """
DROP TABLE IF EXISTS candidates;
CREATE TABLE candidates AS
    SELECT n, day, amount, CASE WHEN amount LIKE '-%' THEN -1 ELSE 1 END AS sign FROM open_{};
CREATE INDEX candidates_near ON candidates (sign, day);
"""


def split(matcher: Matcher, side: str, whole: int, members: Members, verdict: str) -> None:
    sql = matcher.sql
    sql.execute(f"DELETE FROM pairs WHERE {side} = ?", [whole])
    for member, amount in sorted(members):
        part = sql.execute(f"INSERT INTO {side} SELECT NULL, {COLUMNS[side]} FROM {side} "
                           "WHERE n = ?", (str(amount), whole)).lastrowid
        sql.execute(f"INSERT INTO pairs ({side}, {OTHER[side]}, verdict) VALUES (?, ?, ?)",
                    (part, member, verdict))
        if side == "bank":
            sql.execute("INSERT INTO parts VALUES (?, ?)", (part, whole))
    sql.execute(f"DELETE FROM {side} WHERE n = ?", [whole])


def uncontested(claims: dict[int, Members]) -> dict[int, Members]:
    counts = Counter(member for members in claims.values() for member in members)
    return {whole: members for whole, members in claims.items()
            if all(counts[member] == 1 for member in members)}


def match_named(matcher: Matcher) -> None:
    """Matches each line whose texts name payments that add up to it."""
    sql, claims = matcher.sql, {}
    if not matcher.exists("open_bank WHERE texts != ''"):
        return
    sql.executescript(f"DELETE FROM names; {NAMES_OF_ANY_AMOUNT};"
                      "CREATE INDEX book_key ON book (key)")

    @functools.lru_cache(maxsize=64)
    def named(key: str) -> Members:
        return [(n, int(amount)) for n, amount in sql.execute(
            "SELECT n, amount FROM open_book WHERE key = ?", [key])]

    for n, amount, texts in sql.execute("SELECT n, amount, texts FROM open_bank LIMIT ?",
                                        [WHOLES_MAX]):
        keys = {key for text in texts.split("\n") for key in matcher.inside("", text)}
        members = [member for key in keys for member in named(key)]
        if len(members) > 1 and sum(part for _, part in members) == int(amount):
            claims[n] = members
    for whole, members in uncontested(claims).items():
        split(matcher, "bank", whole, members, "matched")


def subsets(rows: Members) -> dict[int, list[Members]]:
    """Up to two subsets for each sum. Two already are too many."""
    found: dict[int, list[Members]] = {0: [[]]}
    for row in rows:
        for total, ways in list(found.items()):
            more = [[*way, row] for way in ways]
            found[total + row[1]] = (found.get(total + row[1], []) + more)[:2]
    return found


class Candidates:
    """The unmatched rows of one side. A sign of 0 selects both directions."""

    def __init__(self, matcher: Matcher, side: str, days: int) -> None:
        self.sql, self.days = matcher.sql, days
        self.sql.executescript(CANDIDATES.format(side))
        self.sums: dict[tuple[int, int], int] = defaultdict(int)
        for day, sign, amount in self.sql.execute("SELECT day, sign, amount FROM candidates"):
            self.sums[day, sign] += int(amount)
            self.sums[day, 0] += int(amount)

    def rows(self, first: int, last: int, sign: int, limit: int = -1) -> Members:
        return sorted((n, int(amount)) for n, amount in self.sql.execute(
            "SELECT n, amount FROM candidates WHERE sign IN (?, ?) AND day BETWEEN ? AND ? LIMIT ?",
            (sign or 1, sign or -1, first, last, limit)))

    def ways(self, day: int, amount: int, sign: int) -> list[Members]:
        """Tries all combinations of a few candidates, and otherwise only whole days."""
        first, last = day - self.days, day + self.days
        if len(rows := self.rows(first, last, sign, CANDIDATES_MAX + 1)) <= CANDIDATES_MAX:
            left, right = subsets(rows[::2]), subsets(rows[1::2])
            return [one + other for total, ways in left.items() for one in ways
                    for other in right.get(amount - total, [])]
        days = [one for one in range(first, last + 1) if (one, sign) in self.sums]
        found = []
        for at, start in enumerate(days):
            total = 0
            for end in days[at:at + RUN_DAYS_MAX]:
                total += self.sums[end, sign]
                if total == amount:
                    found.append((start, end))
        return [self.rows(start, end, sign) for start, end in found[:2]]

    def only_way(self, day: int, amount: int) -> Members:
        """Amounts in both directions are netted only if those in one direction do not fit."""
        ways = self.ways(day, amount, 1 if amount > 0 else -1) or self.ways(day, amount, 0)
        return ways[0] if len(ways) == 1 else []


def names_outsider(matcher: Matcher, side: str, whole: int, members: Members) -> bool:
    """Whether a line names only payments outside its group. The bank may have booked them twice."""
    rows = {side: [whole], OTHER[side]: [n for n, _ in members]}

    def values(column: str, table: str) -> set[str]:
        return {matcher.sql.execute(f"SELECT {column} FROM {table} WHERE n = ?", [n]).fetchone()[0]
                for n in rows[table]}

    own = values("key", "book")
    for texts in values("texts", "bank"):
        named = {key for text in texts.split("\n") for key in matcher.inside("", text)}
        if named and named.isdisjoint(own):
            return True
    return False


def claims_by_sum(matcher: Matcher, side: str, days: int) -> dict[int, Members]:
    wholes = matcher.sql.execute(WHOLES.format(side, OTHER[side]) + "LIMIT ?",
                                 [WHOLES_MAX + 1]).fetchall()
    if not 0 < len(wholes) <= WHOLES_MAX:
        return {}
    candidates, claims = Candidates(matcher, OTHER[side], days), {}
    for n, day, amount, named, named_amount in wholes:
        rest = int(amount) - int(named_amount or 0)
        if rest and (members := candidates.only_way(day, rest)):
            claims[n] = members + ([] if named is None else [(named, int(named_amount))])
    claims = {n: members for n, members in uncontested(claims).items() if len(members) > 1}
    if claims:
        matcher.sql.executescript(ALL_NAMES)
    return {n: members for n, members in claims.items()
            if not names_outsider(matcher, side, n, members)}


def match_sums(matcher: Matcher, days: int, certain: range | None) -> int:
    """Matches by amounts alone, and returns the number of groups. A payment outside the `certain`
    days may be on another statement, so its group is only possible."""
    count = 0
    for side in OTHER:
        for _ in range(PASSES_MAX):
            if not (claims := claims_by_sum(matcher, side, days)):
                break
            count += len(claims)
            for whole, members in claims.items():
                payments = [n for n, _ in members] if side == "bank" else [whole]
                sure = certain is None or all(matcher.sql.execute(
                    "SELECT day FROM book WHERE n = ?", [n]).fetchone()[0] in certain
                    for n in payments)
                split(matcher, side, whole, members, "matched" if sure else "possible")
    return count
