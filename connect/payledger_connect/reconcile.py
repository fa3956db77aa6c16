"""Compares an account with a bank's statements: line by line, and by the closing balance."""
from __future__ import annotations

import sys
from argparse import Namespace
from collections import Counter
from datetime import date, timedelta
from typing import Iterable

from payledger import Client, LedgerError, format_amount
from payledger.types import PaymentGetResult

from . import fees, groups, transit
from .bank_values import read_amount, read_date
from .ledger import report_time
from .matching import Matcher, key_of
from .statements import Statements
from .text import FAILED, Failure, log, quoted, text_cell, write_row
from .transit import ITEMS_SHOWN_MAX
from .zones import UTC, local, midnight, parse_month

DAYS_MAX = 366
LOOKUPS_MAX = 1000
REFERENCE_BYTES_MAX = 128
VERDICTS = ("matched", "amount_differs", "possible", "bank_only", "ledger_only")
REPORT = """
SELECT coalesce(verdict, 'bank_only'), a.source, a.day, a.amount, a.reference,
    b.source, b.day, b.amount, b.reference, a.statement, 0
FROM bank a LEFT JOIN pairs ON pairs.bank = a.n LEFT JOIN book b ON b.n = pairs.book
WHERE (a.day BETWEEN :first AND :last OR b.day BETWEEN :first AND :last OR a.n IN rivals)
    AND verdict IS NOT 'assumed'
ORDER BY coalesce((SELECT whole FROM parts WHERE n = a.n), a.n), a.n
""", """
SELECT 'ledger_only', NULL, NULL, NULL, NULL, source, day, amount, reference, NULL,
    day >= :recent OR verdict IS 'assumed'
FROM (SELECT * FROM book LEFT JOIN pairs ON pairs.book = n
    WHERE coalesce(verdict, 'assumed') = 'assumed')
WHERE day BETWEEN :first AND :last OR day BETWEEN :excused AND min(:first, :recent) - 1 ORDER BY n
"""
UNMATCHED_REFERENCES = """
SELECT DISTINCT reference FROM bank
WHERE day BETWEEN :first AND :last AND reference != '' AND n NOT IN (SELECT bank FROM pairs)
    AND reference NOT IN (SELECT reference FROM book)
"""
# Payments that the bank booked after the period, or can still book after its last statement.
NOT_YET_AT_BANK = """
SELECT b.day, b.amount, b.reference
FROM book b LEFT JOIN pairs ON pairs.book = b.n LEFT JOIN bank a ON a.n = pairs.bank
WHERE b.day <= :last AND coalesce(a.day > :last, b.day >= :recent) ORDER BY b.n
"""
NOT_YET_IN_LEDGER = """
SELECT b.day, b.amount, b.reference
FROM pairs JOIN book b ON b.n = pairs.book JOIN bank a ON a.n = pairs.bank
WHERE a.day <= :last AND b.day > :last
"""
# Payments from before the period that the bank booked within it or later, and the reverse.
IN_TRANSIT_AT_START = """
SELECT b.amount, (b.day < :first) - coalesce(a.day < :first, b.day < :recent)
FROM book b LEFT JOIN pairs ON pairs.book = b.n LEFT JOIN bank a ON a.n = pairs.bank
WHERE b.day < :first OR a.day < :first
"""


def total(rows: Iterable[tuple[str, int]]) -> int:
    return sum(int(amount) * factor for amount, factor in rows)


def given_period(options: Namespace) -> tuple[date | None, date | None]:
    def day(option: str, text: str | None) -> date | None:
        try:
            return None if text is None else read_date(text, options.date_order)
        except ValueError as error:
            raise Failure(f"{option}: {error}") from None

    if options.month is None:
        return day("--from", options.start), day("--to", options.end)
    if options.start or options.end:
        raise Failure("give either --month, or --from and --to")
    return parse_month(options.month)


def given_amount(options: Namespace, name: str, currency: str, scale: int) -> int | None:
    if (text := getattr(options, name)) is None:
        return None
    try:
        return read_amount(text.strip(), currency, scale, mark=None, usual=".", major_units=True)
    except ValueError as error:
        example = format_amount(1500 * 10 ** scale, scale)
        cause = str(error).replace("use --decimal-mark", f"write it like {example}")
        raise Failure(f"--{name.replace('_', '-')} {quoted(text)}: {cause}") from None


class Reconciliation:
    def __init__(self, options: Namespace, currency: str, scale: int) -> None:
        self.options, self.currency, self.scale = options, currency, scale
        first, last = given_period(options)
        opening, closing, self.known_difference = (
            given_amount(options, name, currency, scale)
            for name in ("opening_balance", "closing_balance", "opening_difference"))
        self.matcher = Matcher()
        self.bank = Statements(self.matcher, options, currency, scale)
        self.money = self.bank.money
        days = [day for one in self.bank.all for day in (one.first, one.last)]
        if self.bank.csv_name is not None and not (first and last):
            raise Failure(f"{self.bank.csv_name}: a CSV file does not state its period. Give "
                          "--month YYYY-MM, or both --from DATE and --to DATE")
        self.first, self.last = first or min(days), last or max(days)
        if self.first > self.last:
            raise Failure(f"the period starts on {self.first}, after its end on {self.last}")
        self.covered = min([self.first, *days]), max([self.last, *days])
        self.complete = self.bank.check_ends(self.first, self.last)
        self.complete &= self.bank.check_sequence(self.first, self.last)
        # The bank can still book a payment from `recent` on. It may have booked one from before
        # the files on an earlier statement, so only the opening balance can tell about that one.
        recent = max(self.covered[0], self.covered[1] - timedelta(options.days - 1))
        # The previous run may have accepted a payment from `excused` on as in transit. Report it
        # once it is overdue, because the balances miss two such payments that cancel out.
        excused = max(self.covered[0],
                      self.first - timedelta(options.days if options.allow_in_transit else 0))
        self.bounds = {"first": self.first.toordinal(), "last": self.last.toordinal(),
                       "recent": recent.toordinal(), "excused": excused.toordinal(),
                       "start": self.covered[0].toordinal(), "end": self.covered[1].toordinal(),
                       "days": options.days}
        self.bank_change = total(self.matcher.sql.execute(
            "SELECT amount, 1 FROM bank WHERE day BETWEEN :first AND :last", self.bounds))
        self.bank_closing = self.closing_balance(opening, closing)
        self.ledger_opening = self.ledger_closing = 0
        self.found: dict[str, PaymentGetResult | None] = {}  # by reference

    def closing_balance(self, opening: int | None, closing: int | None) -> int | None:
        """The bank's balance after the period. All sources of it must agree."""
        sources = {source: value for source, value in (
            ("the files give", self.bank.closing(self.last)),
            ("--opening-balance and the lines give",
             None if opening is None else opening + self.bank_change),
            ("--closing-balance is", closing)) if value is not None}
        if len(set(sources.values())) > 1:
            raise Failure(f"the bank's balance on {self.last} is unclear: " + ", but ".join(
                f"{source} {self.money(value)}" for source, value in sources.items()))
        if not sources and self.known_difference is not None:
            raise Failure("--opening-difference needs the bank's balances: pass --closing-balance")
        return next(iter(sources.values()), None)

    def read_ledger(self, client: Client, seq: int, now: str) -> None:
        def point(day: date, days_later: int) -> int | str:
            moment = midnight(day, zone, days_later)
            return moment if moment[:19] <= now[:19] else seq

        zone, days = self.options.tz or UTC, self.options.days
        if point(self.last, 1) == seq:
            log(f"warning: {self.last} has not ended in the ledger, so the result can change")
        (first, last), name = self.covered, self.options.account
        if self.options.effective:
            statement = client.account.statement(
                id=name, at=seq, effective_from=midnight(first, zone, -days),
                effective_before=midnight(last, zone, days + 1))
        else:
            statement = client.account.statement(id=name, from_=point(first, -days),
                                                 to=point(last, days + 1))
        for number, page in enumerate(statement.pages()):
            if number == 0:
                self.ledger_opening = self.ledger_closing = page["opening"]
            for line in page["lines"]:
                day = date.fromisoformat(local(line.get("effective_at", line["time"]), zone)[:10])
                amount = line["debits"] - line["credits"]
                self.ledger_opening += amount * (day < self.first)
                self.ledger_closing += amount * (day <= self.last)
                self.matcher.add_payment(line["payment"], day, amount, line.get("reference", ""),
                                         line.get("original_reference", ""))

    def opening_difference(self) -> int:
        """What the bank had more than the ledger before the period, apart from items in transit."""
        return 0 if self.bank_closing is None or not self.complete else (
            self.bank_closing - self.bank_change - self.ledger_opening
            - (self.known_difference or 0)
            + total(self.matcher.sql.execute(IN_TRANSIT_AT_START, self.bounds)))

    def match(self, client: Client) -> bool:
        """Returns False if a payment is in transit for too long."""
        matcher, days, bounds = self.matcher, self.options.days, self.bounds
        matcher.pair(days)
        groups.match_named(matcher)
        fees.match(matcher, days)
        if has_originals := matcher.exists("open_book WHERE original != ''"):
            with matcher.by_originals():
                matcher.pair(days)
                groups.match_named(matcher)
        matcher.pair_differing(days)
        if has_originals:
            with matcher.by_originals():
                matcher.pair_differing(days)
        whole_days = groups.WholeDays(matcher, bounds, self.bank_closing is not None,
                                      self.options.allow_in_transit)
        if count := whole_days.match(lambda text: self.look_up(client, text) is not None):
            log(f"groups paired by their sum, without references: {count}. The rows of a group "
                "have the same bank_line or payment")
        fees.pair_differing(matcher)
        matcher.pair_possible(days)
        in_time = transit.unpair_overdue(matcher.sql, bounds, self.money)
        matcher.find_rivals(self.first)
        if self.bank_closing is None:
            transit.doubt_edges(matcher.sql, bounds, self.bank.all)
        difference = self.opening_difference()
        if in_time and difference and (count := transit.assume(matcher.sql, bounds, difference)):
            log(f"payments taken to be in transit before {self.first}, because they add up to the "
                f"opening difference of {self.money(difference)}: {count}. Add the earlier "
                "statements to confirm it")
        return in_time

    def write_rows(self) -> bool:
        """Returns whether no row needs attention."""
        def cells(source: object, day: int, amount: str, reference: str) -> tuple[object, ...]:
            return ("",) * 4 if source is None else (
                source, date.fromordinal(day), format_amount(int(amount), self.scale),
                text_cell(reference))

        several = len(self.options.files) > 1
        print("verdict,currency,bank_line,bank_date,bank_amount,bank_reference,"
              "payment,ledger_date,ledger_amount,ledger_reference" + ",bank_file" * several)
        counts: Counter[str] = Counter()
        allowed = 0
        for query in REPORT:
            for row in self.matcher.sql.execute(query, self.bounds):
                counts[row[0]] += 1
                allowed += row[10]
                file = [text_cell("" if row[9] is None else self.bank.files[row[9]])
                        ] if several else []
                write_row((row[0], self.currency, *cells(*row[1:5]), *cells(*row[5:9]), *file))
        sys.stdout.flush()
        log(f"{self.first} to {self.last}: "
            + ", ".join(f"{counts[one]} {one}" for one in VERDICTS))
        if not self.options.allow_in_transit or self.bank_closing is None:
            allowed = 0
        return sum(counts.values()) == counts["matched"] + allowed

    def look_up(self, client: Client, reference: str) -> PaymentGetResult | None:
        """The account's payment with this reference, on any day."""
        key = key_of(reference)
        if key not in self.found and len(self.found) < LOOKUPS_MAX and \
                0 < len(key.encode()) <= REFERENCE_BYTES_MAX:
            self.found[key] = None
            try:
                payment = client.payment.get(reference=key)
            except LedgerError as error:
                if error.code not in ("not_found", "invalid_params", "field_invalid"):
                    raise
                return None
            if payment["status"] == "posted" and any(
                    self.options.account in (leg["debit"], leg["credit"])
                    for leg in payment["legs"]):
                self.found[key] = payment
        return self.found.get(key)

    def note_misdated(self, client: Client) -> None:
        """Names payments outside the searched days that have the reference of an unmatched line."""
        for reference, in self.matcher.sql.execute(UNMATCHED_REFERENCES, self.bounds):
            if payment := self.look_up(client, reference):
                time = payment.get("effective_at") if self.options.effective else None
                log(f"do not book a bank_only line twice: the ledger has the reference "
                    f"{quoted(reference)}: payment {payment['id']}, dated "
                    f"{local(time or payment['time'], self.options.tz or UTC)[:10]}")

    def in_transit(self, query: str, what: str) -> int:
        """Lists the first items of one kind, and returns the sum of all."""
        count = sum_ = 0
        for day, amount, reference in self.matcher.sql.execute(query, self.bounds):
            count, sum_ = count + 1, sum_ + int(amount)
            if count <= ITEMS_SHOWN_MAX:
                log(f"in transit, {what}: {self.money(int(amount))} {quoted(reference)}, in the "
                    f"ledger on {date.fromordinal(day)}")
        if count > ITEMS_SHOWN_MAX:
            log(f"in transit, {what}: {count - ITEMS_SHOWN_MAX} more")
        return sum_

    def compare_balances(self) -> bool:
        """Returns False if a difference is unexplained."""
        if self.bank_closing is None:
            log("the balances were not compared. The ledger closes with "
                f"{self.money(self.ledger_closing)}. Give the bank's balance with --column "
                "balance=NAME or --closing-balance")
            return True
        log(f"closing balance on {self.last}: bank {self.money(self.bank_closing)}, "
            f"ledger {self.money(self.ledger_closing)}")
        at_bank = self.in_transit(NOT_YET_AT_BANK, "not yet at the bank")
        in_ledger = self.in_transit(NOT_YET_IN_LEDGER, "not yet in the ledger")
        log(f"total in transit: {self.money(at_bank)} not yet at the bank, "
            f"{self.money(in_ledger)} not yet in the ledger")
        known = self.known_difference or 0
        if known:
            log(f"known opening difference: {self.money(known)}")
        unexplained = self.bank_closing + at_bank - in_ledger - self.ledger_closing - known
        log(f"unexplained difference: {self.money(unexplained)}")
        if unexplained and self.bank_closing - known == self.ledger_closing:
            log("the closing balances are equal, so the bank may have booked the items in transit "
                "already, under other references or as one sum")
        if earlier := self.opening_difference():
            log(f"a difference of {self.money(earlier)} comes from before {self.first}. Add the "
                "earlier statements to find a payment that was booked twice, or is in transit. "
                "State a known difference with --opening-difference")
        return unexplained == 0


def run(client: Client, options: Namespace) -> int:
    if not 0 <= options.days <= DAYS_MAX:
        raise Failure(f"--days must be from 0 to {DAYS_MAX}")
    try:
        "".encode(options.encoding or "utf-8")
    except LookupError:
        raise Failure(f"--encoding {quoted(options.encoding)} is unknown") from None
    account = client.account.get(id=options.account)
    if account["normal"] != "debit":
        raise Failure(f"{options.account} is credit-normal. Name the debit-normal account that "
                      "mirrors the bank account")
    reconciliation = Reconciliation(options, account["currency"], account["scale"])
    reconciliation.read_ledger(client, account["seq"], account["time"])
    in_time = reconciliation.match(client)
    clean = in_time & reconciliation.write_rows() & reconciliation.compare_balances()
    reconciliation.note_misdated(client)
    zone = options.tz or UTC
    report_time(client, options.effective, midnight(reconciliation.first, zone),
                midnight(reconciliation.last, zone, 1), options.account)
    return 0 if clean and reconciliation.complete else FAILED
