"""Matches one bank line with several payments, or one payment with several lines.

A group needs references or whole days. No other combination of amounts is ever tried. The whole is
split into one part for each member, so that every pair still has one row of each side.
"""
from __future__ import annotations

import functools
import re
from collections import Counter, defaultdict
from typing import Callable, FrozenSet, Iterator, List, NamedTuple, Tuple

from .matching import NAMES_OF_ANY_AMOUNT, Matcher

Members = List[Tuple[int, int]]  # the number and the amount of each row
Cell = Tuple[int, int, str]  # the unmatched rows that share a day, a direction and a kind
RUN_DAYS_MAX = 7
KINDS_MAX = 32  # of one day; with more, its references do not tell runs apart
WAYS_MAX = 64  # for one row; further ones are less likely
WHOLES_MAX = 10_000  # with more unmatched rows, the files do not belong to the account
OTHER = {"bank": "book", "book": "bank"}
COLUMNS = {"bank": "statement, source, day, ?, reference, texts, fee, row_texts",
           "book": "source, day, ?, reference, key, original"}
ALL_NAMES = """
DELETE FROM names;
INSERT INTO names SELECT '', fold(key), key, 0
FROM (SELECT key FROM book UNION SELECT original FROM book) WHERE key != '';
CREATE TABLE nameless (n INTEGER PRIMARY KEY);
"""
# A line that names a payment is matched by that reference or not at all.
FREE = {"bank": "open_bank WHERE n IN nameless", "book": "open_book"}
CANDIDATES = """
DROP TABLE IF EXISTS candidates;
CREATE TABLE candidates AS SELECT n, day, amount, reference, kind(reference) AS kind,
    CASE WHEN amount LIKE '-%' THEN -1 ELSE 1 END AS sign FROM {};
UPDATE candidates SET kind = '' WHERE day IN (
    SELECT day FROM candidates GROUP BY day HAVING count(DISTINCT kind) > {});
CREATE INDEX candidates_cell ON candidates (day, sign, kind);
"""
# A row's fee is the line before it.
WITH_FEES = """
SELECT a.n, a.amount, a.texts, f.amount
FROM open_bank a LEFT JOIN open_bank f ON f.n = a.n - 1 AND f.fee AND f.source = a.source
"""


class Whole(NamedTuple):
    n: int
    day: int
    amount: int
    reference: str


class Days(NamedTuple):
    """Rows that may have been booked as one sum."""
    first: int
    last: int
    cells: FrozenSet[Cell]
    thin: bool  # each day has just one row, or some rows cancel out


def kind(reference: str) -> str:
    """The first letters of a reference, such as `payout` in `Payout-17`."""
    return re.split(r"[\W\d_]", reference, maxsplit=1)[0].casefold()


def habit(whole: Whole) -> tuple[object, ...]:
    """The direction and the text of a row, apart from numbers."""
    words = re.findall(r"[^\W_]+", whole.reference.casefold())
    return whole.amount > 0, *filter(str.isalpha, words)


def split(matcher: Matcher, side: str, whole: int, members: Members, verdict: str) -> None:
    sql = matcher.sql
    for member, amount in sorted(members):
        part = sql.execute(f"INSERT INTO {side} SELECT NULL, {COLUMNS[side]} FROM {side} "
                           "WHERE n = ?", (str(amount), whole)).lastrowid
        sql.execute(f"INSERT INTO pairs ({side}, {OTHER[side]}, verdict) VALUES (?, ?, ?)",
                    (part, member, verdict))
        if side == "bank":
            sql.execute("INSERT INTO parts VALUES (?, ?)", (part, whole))
    sql.execute(f"DELETE FROM {side} WHERE n = ?", [whole])


def named_keys(matcher: Matcher, texts: str) -> set[str]:
    return {key for text in texts.split("\n") for key in matcher.inside("", text)}


def match_named(matcher: Matcher) -> None:
    """Matches a line with the payments that it names, or a payment with the lines that name it."""
    sql = matcher.sql
    if not matcher.exists("open_bank WHERE texts != ''"):
        return
    sql.executescript(f"DELETE FROM names; {NAMES_OF_ANY_AMOUNT};"
                      "CREATE INDEX IF NOT EXISTS book_key ON book (key);"
                      "DROP TABLE IF EXISTS naming;"
                      "CREATE TABLE naming (payment, amount, line, part, fee);"
                      "CREATE INDEX naming_payment ON naming (payment)")

    @functools.lru_cache(maxsize=64)
    def named(key: str) -> Members:
        return [(n, int(amount)) for n, amount in sql.execute(
            "SELECT n, amount FROM open_book WHERE key = ?", [key])]

    claims: dict[int, Members] = {}
    for n, amount, texts, fee in sql.execute(WITH_FEES):
        members = [member for key in named_keys(matcher, texts) for member in named(key)]
        if len(members) == 1:
            sql.execute("INSERT INTO naming VALUES (?, ?, ?, ?, ?)",
                        (members[0][0], str(members[0][1]), n, amount, fee))
        elif sum(part for _, part in members) == int(amount) and len(claims) < WHOLES_MAX:
            claims[n] = members
    counts = Counter(member for members in claims.values() for member in members)
    for whole, members in claims.items():
        if all(counts[member] == 1 for member in members):
            split(matcher, "bank", whole, members, "matched")
    for whole, amount in sql.execute("SELECT DISTINCT payment, amount FROM naming "
                                     "WHERE payment NOT IN (SELECT book FROM pairs)"):
        rows = sql.execute("SELECT line, part, fee FROM naming WHERE payment = ?",
                           [whole]).fetchall()
        lines = [(n, int(part)) for n, part, _ in rows]
        for members in (lines, lines + [(n - 1, int(fee)) for n, _, fee in rows if fee]):
            if len(members) > 1 and sum(part for _, part in members) == int(amount):
                split(matcher, "book", whole, members, "matched")
                break


class Candidates:
    """The unmatched rows of one side, with the sums of their whole days."""

    def __init__(self, matcher: Matcher, side: str) -> None:
        self.sql = matcher.sql
        self.sql.executescript(CANDIDATES.format(FREE[side], KINDS_MAX))
        self.counts: Counter[Cell] = Counter()
        self.sums: Counter[Cell] = Counter()
        for day, sign, name, amount in self.sql.execute(
                "SELECT day, sign, kind, amount FROM candidates"):
            self.counts[day, sign, name] += 1
            self.sums[day, sign, name] += int(amount)

    def runs(self, days: int) -> Iterator[Days]:
        """One day or several in a row: one direction, both, or either of these for one kind."""
        series: dict[tuple[int, str | None], dict[int, list[Cell]]] = defaultdict(dict)
        for cell in sorted(self.counts):
            for key in ((cell[1], None), (0, None), cell[1:], (0, cell[2])):
                series[key].setdefault(cell[0], []).append(cell)
        for by_day in series.values():
            dates = list(by_day)
            for at, first in enumerate(dates):
                cells: list[Cell] = []
                for count, last in enumerate(dates[at:at + RUN_DAYS_MAX], 1):
                    cells += by_day[last]
                    if last - first <= 2 * days:
                        yield Days(first, last, frozenset(cells),
                                   sum(self.counts[one] for one in cells) == count)

    def cancels(self, run: Days, total: int) -> bool:
        """Whether two rows cancel out, or all but one, so that the sum says nothing about them.
        A row and its reversal under the same reference leave nothing to prove."""
        if len({sign for _, sign, _ in run.cells}) == 1:
            return False
        rows: Counter[tuple[str | int, int]] = Counter()
        for cell in run.cells:
            rows.update((reference or n, int(amount)) for n, reference, amount in self.sql.execute(
                "SELECT n, reference, amount FROM candidates WHERE (day, sign, kind) = (?, ?, ?)",
                cell))
        amounts = {amount for (name, amount), count in rows.items() if count > rows[name, -amount]}
        return total in amounts or any(-amount in amounts for amount in amounts)

    def ways(self, wholes: list[Whole], days: int) -> dict[Whole, list[Days]]:
        """The runs that add up to each row and lie near it."""
        by_sum: dict[int, set[Days]] = {whole.amount: set() for whole in wholes}
        for run in self.runs(days):
            if (amount := sum(self.sums[cell] for cell in run.cells)) in by_sum:
                by_sum[amount].add(run._replace(thin=run.thin or self.cancels(run, amount)))
        return {whole: near for whole in wholes if (near := [
            run for run in by_sum[whole.amount]
            if whole.day - days <= run.first and run.last <= whole.day + days])}

    def members(self, run: Days) -> Members:
        return [(n, int(amount)) for cell in run.cells for n, amount in self.sql.execute(
            "SELECT n, amount FROM candidates WHERE (day, sign, kind) = (?, ?, ?)", cell)]


def assign(ways: dict[Whole, list[Days]], taken: set[Cell]) -> dict[Whole, Days]:
    """Gives each row a run of its own. Rows without a choice go first. Equal sums are then paired
    from the newest back, so that the day left over is the one that becomes overdue first."""
    chosen: dict[Whole, Days] = {}
    left = {whole: sorted(runs, key=lambda run: (
        run.thin, run.last > whole.day, abs(run.last - whole.day), -run.first, len(run.cells),
        sorted(run.cells)))[:WAYS_MAX] for whole, runs in ways.items()}
    while left := {whole: free for whole, runs in left.items() if whole not in chosen
                   and (free := [run for run in runs if taken.isdisjoint(run.cells)])}:
        for whole in [one for one in left if len(left[one]) == 1] or [
                max(left, key=lambda one: (one.day, one.n))]:
            if taken.isdisjoint((run := left[whole][0]).cells):
                chosen[whole] = run
                taken |= run.cells
    return chosen


class WholeDays:
    """Matches a row that no reference identifies with whole days of the other side."""

    def __init__(self, matcher: Matcher, bounds: dict[str, int], balances: bool,
                 allow_in_transit: bool) -> None:
        self.matcher, self.days, self.balances = matcher, bounds["days"], balances
        self.start = bounds["start"]
        self.due = bounds["end"] - self.days  # the bank had to book a payment up to this day
        self.allow_in_transit = allow_in_transit and balances

    def covered(self, side: str, whole: Whole, run: Days) -> bool:
        """Whether the payments belong to these statements. Only the balances can show that for
        earlier ones. A payment that is newer than the line may be on the next statement."""
        first, last, booked = (run.first, run.last, whole.day) if side == "bank" else \
            (whole.day, whole.day, run.last)
        return (self.balances or first >= self.start) and last <= max(booked, self.due)

    def unusual(self, side: str, chosen: dict[Whole, Days]) -> set[Whole]:
        """The rows at the ends of the files that have a second reading, if no sum in between has
        their text. Recent payments could still be in transit. Earlier ones could be on the previous
        statement, while one other payment explains the balance."""
        sql = self.matcher.sql
        days = {whole: run.first if side == "bank" else whole.day for whole, run in chosen.items()}
        habits = {habit(whole) for whole, day in days.items() if self.start <= day <= self.due}
        known = {direction for direction, in sql.execute(
            "SELECT DISTINCT amount NOT LIKE '-%' FROM book WHERE day BETWEEN ? AND ?",
            (self.start, self.due))}

        def has_rival(whole: Whole) -> bool:
            return side == "bank" and sql.execute(
                "SELECT 1 FROM candidates WHERE day < ? AND amount = ?",
                (self.start, str(whole.amount))).fetchone() is not None

        return {whole for whole, day in days.items()
                if (whole.amount > 0) in known and habit(whole) not in habits
                and (has_rival(whole) if day < self.start
                     else day > self.due and self.allow_in_transit)}

    def match_side(self, side: str) -> int:
        wholes = [Whole(n, day, int(amount), reference) for n, day, amount, reference in
                  self.matcher.sql.execute(f"SELECT n, day, amount, reference FROM {FREE[side]} "
                                           "LIMIT ?", [WHOLES_MAX + 1])]
        if not 0 < len(wholes) <= WHOLES_MAX:
            return 0
        candidates, taken = Candidates(self.matcher, OTHER[side]), set[Cell]()
        ways = candidates.ways(wholes, self.days)
        # A thin run proves nothing, unless sums of such rows have this text on other days.
        sums = assign({whole: [run for run in runs if not run.thin]
                       for whole, runs in ways.items()}, set())
        usual = {(habit(whole), cell[1:]) for whole, run in sums.items() for cell in run.cells}
        ways = {whole: [run for run in runs if not run.thin
                        or all((habit(whole), cell[1:]) in usual for cell in run.cells)]
                for whole, runs in ways.items()}
        chosen = assign({whole: [run for run in runs if self.covered(side, whole, run)]
                         for whole, runs in ways.items()}, taken)
        doubtful = self.unusual(side, chosen)
        # If a line that is left over fits as well, the bank may have booked the sum twice. Payments
        # are always left over at the ends of the files, and the balances account for those.
        wanted = {cell for whole in ways.keys() - chosen.keys() for run in ways[whole]
                  for cell in run.cells if side == "bank" or not self.balances}
        proven = {whole for whole, run in chosen.items() if wanted.isdisjoint(run.cells)} - doubtful
        if side == "bank":
            chosen |= assign({whole: ways[whole] for whole in ways if whole not in chosen}, taken)
        for whole, run in sorted(chosen.items()):
            split(self.matcher, side, whole.n, candidates.members(run),
                  "matched" if whole in proven else "possible")
        return len(chosen)

    def match(self, is_reference: Callable[[str], bool]) -> int:
        """Returns the number of groups. `is_reference` knows the payments of other days."""
        matcher = self.matcher
        if not (matcher.exists("open_bank") and matcher.exists("open_book")):
            return 0
        matcher.sql.create_function("kind", 1, kind, deterministic=True)
        matcher.sql.executescript(ALL_NAMES)
        matcher.sql.executemany("INSERT INTO nameless VALUES (?)", (
            [n] for n, text, texts in matcher.sql.execute(
                "SELECT n, reference, texts FROM open_bank")
            if not named_keys(matcher, texts) and not is_reference(text)))
        # The lookups are limited, so the other texts come after all references.
        matcher.sql.executemany("DELETE FROM nameless WHERE n = ?", [
            [n] for n, texts in matcher.sql.execute("SELECT n, texts FROM bank WHERE n IN nameless")
            if any(map(is_reference, texts.split("\n")))])
        return sum(map(self.match_side, OTHER))
