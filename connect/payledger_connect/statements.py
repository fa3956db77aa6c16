"""Reads the bank's files, and checks that their statements follow each other."""
from __future__ import annotations

import contextlib
import os
import re
import shutil
import sys
import tempfile
from argparse import Namespace
from collections import Counter
from datetime import date, timedelta
from typing import Iterator

from payledger import format_amount

from . import bank_csv
from .bank_values import Line, Statement
from .csv_rows import NOT_TEXT
from .matching import Matcher
from .text import Failure, log, quoted

STATEMENTS_MAX = 20_000
HEAD_BYTES = 4096
ACCOUNTS_SHOWN_MAX = 20
DAY = timedelta(1)
# How the formats start that banks also offer. A SWIFT message can follow a few lines of routing.
OTHER_FORMATS = {
    "OFX": r"(?i)\A(?:OFXHEADER\s*:|(?:<[?!][^>]*>\s*)*(?:<\?OFX|<OFX>))",
    "MT942": r"(?ms)^:20:.*^:34F:",
    "MT940": r"(?ms)(?:^|\{4:|@@):20:.*:(?:25P?|28C?|60[FM]):",
    "BAI2": r"\A01,[^,\n]*,[^,\n]*,[0-9]{6},[0-9]*,",
    "QIF": r"(?i)\A!(?:Type:|Account\b|Option:)",
    "CODA": r"\A00000[0-9]{9}05[ D] {7}",
    "CFONB 120": r"\A01[0-9]{5}.{4}[0-9]{5}[A-Z]{3}[0-9].{100}(?:\n|0[47])",
    "Norma 43": r"(?m)^11[0-9]{30}[12][0-9]{17}",
    "JSON": r'\A(?:\[\s*)?\{\s*"',
    "HTML": r"(?i)\A(?:<[?!][^>]*>\s*)*<(?:html|table)\b",
    "an XML spreadsheet": r"\A(?:<[?!][^>]*>\s*)*<Workbook\b",
}
# The lines that an overlapping statement repeats. Equal lines within one statement all count.
REPEATED = """
SELECT n, statement FROM (
    SELECT n, statement, row_number() OVER (PARTITION BY day, amount, texts, copy ORDER BY place)
        AS seen FROM (
        SELECT n, statement, place, day, amount, texts,
            row_number() OVER (PARTITION BY statement, day, amount, texts) AS copy
        FROM bank JOIN places USING (statement)))
WHERE seen > 1 AND statement IN (SELECT statement FROM places WHERE overlaps)
"""


def days_text(first: date, last: date) -> str:
    return str(first) if first == last else f"{first} to {last}"


def account_key(account: str) -> str:
    return "".join(account.split()).upper()


@contextlib.contextmanager
def regular_file(name: str) -> Iterator[str]:
    """The path of a file, or of a copy if it is a pipe. A CSV file is read more than once."""
    if name != "-" and os.path.isfile(name):
        yield name
        return
    with open(sys.stdin.fileno() if name == "-" else name, "rb", closefd=name != "-") as source, \
            tempfile.NamedTemporaryFile() as copy:
        shutil.copyfileobj(source, copy)
        copy.flush()
        yield copy.name


class Statements:
    def __init__(self, matcher: Matcher, options: Namespace, currency: str, scale: int) -> None:
        self.matcher, self.options, self.currency, self.scale = matcher, options, currency, scale
        self.all: list[Statement] = []
        self.files: list[str] = []  # the file of each statement
        self.days: list[date] = []  # the first and last day of the lines of the current statement
        self.account = account_key(options.bank_account or "")
        self.accounts: dict[str, None] = {}  # those seen in camt.053 files, with their currency
        self.other_account = False
        self.csv_name: str | None = None  # of the last CSV file
        for self.name in options.files:
            try:
                with regular_file(self.name) as path:
                    self.read(path)
            except UnicodeError:
                raise Failure(f"{self.name}: the file is {NOT_TEXT}") from None
            except (OSError, ValueError) as error:
                raise Failure(f"{self.name}: {getattr(error, 'strerror', error)}") from None
        self.order = sorted(range(len(self.all)), key=lambda at: (
            self.all[at].first, self.all[at].last, self.all[at].sequence))

    def money(self, amount: int) -> str:
        return f"{format_amount(amount, self.scale)} {self.currency}"

    def add(self, line: Line) -> None:
        self.matcher.add_line(len(self.all), line)
        self.days = [min([line.day, *self.days]), max([line.day, *self.days])]

    def finish(self, statement: Statement) -> None:
        if len(self.all) == STATEMENTS_MAX:
            raise ValueError(f"the files have more than {STATEMENTS_MAX} statements")
        days, self.days = [*self.days, statement.first, statement.last], []
        self.all.append(statement._replace(first=min(days), last=max(days)))
        self.files.append(self.name)

    def wanted(self, account: str, currency: str) -> bool:
        """Selects the account in --bank-account, or else the only one in the ledger's currency."""
        if len(self.accounts) < ACCOUNTS_SHOWN_MAX:
            self.accounts[f"{quoted(account)} in {quoted(currency)}"] = None
        if currency != self.currency:
            return False
        self.account = self.account or account_key(account)
        self.other_account |= account_key(account) != self.account
        return account_key(account) == self.account

    def read(self, path: str) -> None:
        with open(path, "rb") as file:
            # The formats show in ASCII, which UTF-16 only pads with zeros.
            head = file.read(HEAD_BYTES).replace(b"\0", b"")
            start = head.decode("utf-8", "replace").lstrip("\ufeff\ufffd \t\r\n")
            for name, pattern in OTHER_FORMATS.items():
                if re.search(pattern, re.sub("\r\n?", "\n", start)):
                    raise ValueError(f"the file is {name}, which this command does not read. "
                                     "Download the statement as camt.053 or CSV")
            if not start.startswith("<"):
                if self.options.bank_account:
                    raise ValueError("--bank-account is for camt.053. Select the rows of a CSV "
                                     "file with --where NAME=VALUE")
                self.csv_name = self.name
                bank_csv.Reader(self.name, path, self.options, self.currency, self.scale).read(
                    self.add, self.finish)
                return
            from . import bank_camt  # only this format needs defusedxml
            before = len(self.all)
            file.seek(0)
            bank_camt.Reader(self.currency, self.scale, self.wanted, self.add,
                             self.finish).read(file)
        found = ", ".join(self.accounts)
        if self.other_account and not self.options.bank_account:
            raise ValueError(f"there are statements of several accounts: {found}. Choose one with "
                             "--bank-account")
        if len(self.all) == before:
            raise ValueError(f"no statement is in {self.currency}" + (
                f" and for {quoted(self.account)}" if self.options.bank_account else "")
                + f". The accounts are {found}")

    def check_gap(self, before: int, after: int) -> bool:
        """Reports what lies between two statements. Returns False if one is missing."""
        one, other = self.all[before], self.all[after]
        text = f"gap between {self.files[before]} and {self.files[after]}: "
        apart = other.first > one.last + DAY
        text += f"no statement covers {days_text(one.last + DAY, other.first - DAY)}" if apart \
            else f"after {one.last}"
        if one.closing is None or other.opening is None:
            complete, text = True, f"{text}. Without balances, a missing line cannot be noticed"
        elif one.closing != other.opening:
            complete, text = False, (f"{text}, and the balance jumps from {self.money(one.closing)}"
                                     f" to {self.money(other.opening)}. A statement is missing")
        elif apart and one.sequence and other.sequence > one.sequence + 1:
            complete, text = False, f"{text}, and statement number {one.sequence + 1} is missing"
        else:
            complete, text = True, f"{text}, but the balance is unchanged"
        if apart or not complete:
            log(text)
        return complete

    def check_sequence(self, first: date, last: date) -> bool:
        """Reports the gaps and overlaps in a period, and removes repeated lines. Returns whether
        no statement is missing and none overlaps another."""
        overlaps: dict[int, int] = {}
        sound, before = True, None
        for after in self.order:
            other = self.all[after]
            if before is not None:
                one = self.all[before]
                # A statement can open on the day on which the previous one closed.
                follows = one.closing is not None and one.closing == other.opening and one != other
                if other.first <= one.last and not follows:
                    overlaps[after] = before
                elif one.last < last and other.first >= first:
                    sound &= self.check_gap(before, after)
            if before is None or other.last >= self.all[before].last:
                before = after
        repeated = self.remove_repeated(overlaps) if overlaps else Counter()
        for after, earlier in overlaps.items():
            start, end = self.all[after].first, min(self.all[after].last, self.all[earlier].last)
            if start <= last and end >= first:
                sound = False
                log(f"overlap: {self.files[earlier]} and {self.files[after]} both cover "
                    f"{days_text(start, end)}. {repeated[after]} repeated lines are counted once")
        return sound

    def remove_repeated(self, overlaps: dict[int, int]) -> Counter[int]:
        sql = self.matcher.sql
        sql.execute("CREATE TABLE places (statement INTEGER PRIMARY KEY, place, overlaps)")
        sql.executemany("INSERT INTO places VALUES (?, ?, ?)",
                        ((at, place, at in overlaps) for place, at in enumerate(self.order)))
        sql.execute(f"CREATE TABLE repeated AS {REPEATED}")
        sql.execute("DELETE FROM bank WHERE n IN (SELECT n FROM repeated)")
        return Counter(at for at, in sql.execute("SELECT statement FROM repeated"))

    def check_ends(self, first: date, last: date) -> bool:
        """Reports the days at either end of a period that no statement covers. A CSV file does not
        say where it ends, but a bank's statement does: returns False if that is too early."""
        if not self.all:
            return True
        start, final = self.all[self.order[0]].first, max(self.all, key=lambda one: one.last)
        if start > last or final.last < first:
            raise Failure(f"the files cover {days_text(start, final.last)}, which is outside the "
                          f"period {days_text(first, last)}")
        if start > first:
            log(f"gap: the files have nothing for {days_text(first, start - DAY)}")
        if final.last < last:
            log(f"gap: the files have nothing for {days_text(final.last + DAY, last)}" + (
                f". Add the later statements, or pass --to {final.last}" if final.stated else ""))
        return final.last >= last or not final.stated

    def closing(self, day: date) -> int | None:
        """The bank's balance at the end of a day, from the nearest statement that has one."""
        known = [at for at in self.order if self.all[at].closing is not None]
        if not known:
            return None
        anchor = max(reversed([at for at in known if self.all[at].first <= day] or known[:1]),
                     key=lambda at: self.all[at].last)
        included = set(self.order[:self.order.index(anchor) + 1])
        balance = self.all[anchor].closing or 0
        for statement, by_then, amount in self.matcher.sql.execute(
                "SELECT statement, day <= ?, amount FROM bank", [day.toordinal()]):
            balance += int(amount) * (by_then - (statement in included))
        return balance
