"""Reads the bookings and balances of a bank statement in CSV."""
from __future__ import annotations

import contextlib
import re
from argparse import Namespace
from datetime import date
from typing import Callable

from .bank_columns import MONEY, Columns
from .bank_status import BOOKED, Statuses, status_word
from .bank_values import (DATE_ORDERS, SYMBOLS, TEXTS_MAX, AmbiguousDate, Line, Statement,
                          implied_mark, read_amount, read_date, with_joined)
from .csv_rows import SEPARATORS, TextFile, cells_or_none, split
from .text import Failure, log, quoted

ERRORS_MAX = 20
DIRECTIONS = {
    **dict.fromkeys("in inflow + c cr crdt credit crédit h haben gutschrift bij".split(), 1),
    **dict.fromkeys("out outflow - d dr db dbit debit débit debet s soll belastung af".split(),
                    -1)}
NO_REFERENCE = {"-", "n/a", "none", "nonref", "notprovided"}
# A text of only these words gives the type of a booking.
TYPE_WORDS = {*DIRECTIONS, *(
    "ach atm bacs card check cheque dd deposit direct dslip eft faster incoming online "
    "outgoing payment pos purchase sepa standing order transfer wire withdrawal basislastschrift "
    "dauerauftrag folgelastschrift kartenzahlung lastschrift ueberweisung überweisung carte "
    "prélèvement prelevement virement incasso overboeking bank bgc chq deb fpi fpo so tfr").split()}
_WORD = re.compile(r"[^\W_]+")
_SUFFIX = re.compile(r"(.*[0-9]) ?(cr|dr|db|[cdsh])\.?", re.IGNORECASE)
_LETTER = re.compile(r"[^\W\d_]")
_NUMBER = re.compile(r"\W*(?:[^\W\d]{1,3}\W*)?[0-9][\W0-9]*(?:[^\W\d]{1,3}\W*)?")


def is_type(text: str) -> bool:
    return text.casefold() in NO_REFERENCE or TYPE_WORDS.issuperset(_WORD.findall(text.casefold()))


def describes(text: str) -> bool:
    return not is_type(text) and status_word(text) not in BOOKED


class Unclear(ValueError):
    """A question about a column, which one line is enough to raise."""


class RunningBalance:
    """Derives the opening balance from a balance column. The rows can be in either order."""

    def __init__(self) -> None:
        self.total = 0
        self.oldest_first: int | None = None  # the opening balance in that order
        self.newest_first: int | None = None  # the closing balance in that order
        self.broken: dict[str, int] = {}  # for each order, the first line that contradicts it

    def add(self, number: int, amount: int, balance: int | None) -> None:
        before, self.total = self.total, self.total + amount
        if balance is None:
            return
        if self.oldest_first is None:
            self.oldest_first, self.newest_first = balance - self.total, balance + before
        if self.oldest_first != balance - self.total:
            self.broken.setdefault("oldest", number)
        if self.newest_first != balance + before:
            self.broken.setdefault("newest", number)

    def opening(self, first_row: date, last_row: date) -> int | None:
        if self.oldest_first is None or self.newest_first is None:
            return None
        possible = {order: value for order, value in (
            ("oldest", self.oldest_first), ("newest", self.newest_first - self.total))
            if order not in self.broken}
        if not possible:
            raise ValueError(f"line {max(self.broken.values())}: the balance does not follow from "
                             "the other lines. A line may be missing, or a fee needs --column "
                             "fee=NAME")
        if len(set(possible.values())) == 1:
            return possible.popitem()[1]
        if first_row == last_row:
            raise ValueError("the balances fit both orders of the lines")
        return possible["oldest" if first_row < last_row else "newest"]


class Reader:
    def __init__(self, name: str, path: str, options: Namespace, currency: str, scale: int) -> None:
        self.name, self.options, self.currency, self.scale = name, options, currency, scale
        self.file = TextFile(path, options.encoding)
        self.columns = Columns(self.file, options, currency)
        self.statuses = Statuses(self.columns)
        self.order: str | None = options.date_order
        self.scanned = False  # whether the file was searched for its date order
        self.usual_mark = {",": ".", ";": ","}.get(self.columns.separator)
        self.directions = dict(DIRECTIONS)
        for word, _, meaning in (one.rpartition("=") for one in options.direction):
            if meaning not in ("in", "out"):
                raise Failure("--direction takes WORD=in or WORD=out")
            self.directions[word.strip().casefold()] = DIRECTIONS[meaning]
        self.out_signs: dict[str, bool] = {}  # by field: whether money out is written negative
        self.balance = RunningBalance()
        self.has_negative, self.direction_hint = False, ""
        self.skipped, self.first_skipped = 0, 0
        self.fee_question = ""  # raised at the end, if the balance column stays empty

    def date(self, text: str) -> date:
        try:
            return read_date(text, self.order)
        except AmbiguousDate:
            if not self.scanned:
                self.scanned, self.order = True, self.date_order()
            return read_date(text, self.order)

    def date_order(self) -> str | None:
        """The only order in which all dates of the file are valid, if there is one."""
        orders = set(DATE_ORDERS)
        for _, text in self.file.rows(self.columns.separator, self.columns.line):
            cell = self.columns.values(cells_or_none(text, self.columns.separator)).get("date", "")
            valid = set()
            for order in orders:
                with contextlib.suppress(ValueError):
                    read_date(cell, order)
                    valid.add(order)
            if len(orders := valid or orders) == 1:
                log(f"{self.name}: dates are in the order {min(orders)}, as {quoted(cell)} shows")
                return orders.pop()
        return None

    def check_mark(self) -> None:
        """The separator only suggests that 1,500 has decimals. Any other row can refute that."""
        columns = self.columns
        places = [*columns.fees, *(at for field, at in columns.at.items()
                                   if field in (*MONEY, "balance"))]
        relying = refuting = ""
        for number, text in self.file.rows(columns.separator, columns.line):
            cells = cells_or_none(text, columns.separator)
            for cell in (cells[at] for at in places if at < len(cells)):
                mark, unsure = implied_mark(cell)
                if mark == self.usual_mark and unsure and columns.selects(cells):
                    relying = relying or f"line {number}: amount {quoted(cell)}"
                elif mark not in (None, self.usual_mark) and _NUMBER.fullmatch(cell):
                    refuting = refuting or f"line {number} has {quoted(cell)}"
            if relying and refuting:
                raise ValueError(f"{relying}: the separator could mark thousands or decimals, "
                                 f"because {refuting}. Use --decimal-mark")

    def number(self, field: str, text: str) -> int:
        """An amount with its sign. A mark such as DR after it counts as one."""
        marked = _SUFFIX.fullmatch(text) if field in ("amount", "balance") else None
        try:
            amount = read_amount(marked[1] if marked else text, self.currency, self.scale,
                                 mark=self.options.decimal_mark, usual=self.usual_mark,
                                 major_units=self.options.major_units)
            if marked and amount < 0:
                raise ValueError("it has two signs")
        except ValueError as error:
            raise ValueError(f"{'balance' if field == 'balance' else 'amount'} {quoted(text)}: "
                             f"{error}") from None
        return amount * self.directions[marked[2].lower()] if marked else amount

    def money_out(self, field: str, text: str) -> int:
        """Banks write money out with or without a minus, but each file keeps to one way."""
        amount = self.number(field, text) if text not in ("", "-") else 0
        if self.options.out_sign:
            return amount if self.options.out_sign == "-" else -amount
        if amount and self.out_signs.setdefault(field, amount < 0) != (amount < 0):
            raise ValueError(f"amount {quoted(text)}: money out has both signs in this file. Give "
                             "the usual one with --out-sign, and the other marks a reversal")
        return -abs(amount)

    def amount(self, values: dict[str, str]) -> int:
        if "amount" not in values:
            money_in = self.number("in", values["in"]) if values["in"] not in ("", "-") else 0
            money_out = self.money_out("out", values["out"])
            if money_in and money_out:
                raise ValueError("it has money both in and out. Check --column in= and out=")
            return money_in + money_out
        if "direction" not in values:
            return self.number("amount", values["amount"])
        if (sign := self.directions.get(values["direction"].casefold())) is None:
            raise ValueError(f"direction {quoted(values['direction'])} is unknown. Give its "
                             "meaning with --direction WORD=in or WORD=out")
        if sign < 0:
            return self.money_out("amount", values["amount"])
        if (amount := self.number("amount", values["amount"])) < 0 and not self.options.out_sign:
            raise ValueError(f"amount {quoted(values['amount'])}: money in is negative. If that "
                             "marks a reversal, give the usual sign of money out with --out-sign")
        return amount

    def texts(self, cells: list[str]) -> list[str]:
        """The reference columns, and then the other cells that have a letter, the longest first.
        The first text is shown, so it should say more than the type or status of the booking."""
        columns = self.columns
        if "reference" in columns.fixed:
            return [columns.fixed["reference"]]
        named = [cells[at] for at in columns.references if at < len(cells) and cells[at]]
        others = [cells[at] for at in columns.others
                  if at < len(cells) and _LETTER.search(cells[at])]
        others.sort(key=len, reverse=True)
        texts = named[:1] + with_joined(named) + others
        if not named or ("reference" not in dict(columns.mapped) and (
                is_type(named[0]) if columns.vague else named[0].casefold() in NO_REFERENCE)):
            described = [cells[at] for at in columns.descriptions if at < len(cells)]
            fallback = [text for text in named[1:]
                        if columns.details_first and text.casefold() not in NO_REFERENCE]
            texts[:0] = [*filter(describes, named + described), *fallback,
                         *filter(describes, others)][:1]
        elif columns.details_first and named[0].isalpha() and not is_type(named[-1]):
            texts.insert(0, named[-1])
        for text in texts:  # a stray quote must not swallow the next bookings
            if "\n" in text and any(map(columns.resembles_booking,
                                        text.replace('"', "").split("\n")[1:])):
                raise ValueError("a cell has a line break, and then what looks like a booking. "
                                 "Check its quotes")
        return texts

    def check_other_cells(self, cells: list[str]) -> None:
        """An unused column can change the meaning of a row."""
        columns = self.columns
        for at, cell in enumerate(cells):
            if cell and at not in columns.known:
                raise ValueError(f"field {at + 1}, {quoted(cell)}, has no name in the header. A "
                                 f"cell that contains the separator needs quotes. Otherwise pass "
                                 f"--ignore {at + 1}")
        for at in columns.others:
            word = cells[at].casefold() if at < len(cells) else ""
            if word != "-" and self.directions.get(word) == -1:
                self.direction_hint = columns.name(at)

    def check_fees(self, cells: list[str], amount: int, fee: int) -> None:
        """Without a balance, only an unused column can show that the account moved by another
        amount: by its name, or because it is the amount minus another unused column."""
        columns, numbers = self.columns, {}
        if self.options.closing_balance is not None or columns.at.get("amount") in columns.nets:
            return
        for at in columns.others:
            if at < len(cells) and _NUMBER.fullmatch(cells[at]):
                with contextlib.suppress(ValueError):
                    numbers[at] = abs(read_amount(
                        cells[at], self.currency, self.scale, mark=self.options.decimal_mark,
                        usual=self.usual_mark, major_units=self.options.major_units))
        if any(numbers.get(at) == abs(amount + fee) for at in columns.nets):
            return
        found = [at for at in columns.unused_fees
                 if at < len(cells) and re.search("[1-9]", cells[at])
                 and _NUMBER.fullmatch(cells[at])]
        found += [at for at, value in numbers.items() if value and any(
            rest == abs(amount + fee - value) for other, rest in numbers.items() if other != at)]
        for at in found[:1]:
            raise Unclear(f"column {quoted(columns.name(at))} seems to have a fee of "
                          f"{quoted(cells[at])}. If it comes on top of the amount, pass --column "
                          f"'fee={columns.name(at)}'. Otherwise pass --ignore '{columns.name(at)}'")
        for at in (at for at in columns.nets if at in columns.others and at < len(cells)
                   and _NUMBER.fullmatch(cells[at])):
            raise Unclear(f"column {quoted(columns.name(at))} has another amount, "
                          f"{quoted(cells[at])}. If the account moved by it, pass --column "
                          f"'amount={columns.name(at)}'. Otherwise pass --ignore "
                          f"'{columns.name(at)}'")

    def may_be_cut(self, text: str, cells: list[str]) -> bool:
        """Whether a row without a newline ends in a way that it cannot show to be complete."""
        fields = {at: field for field, at in self.columns.at.items()}
        fields.update(dict.fromkeys(self.columns.references, "reference"))
        mark = self.options.decimal_mark or self.usual_mark
        number = rf".*[{mark}]\d{{{self.scale}}}(?:[-)]| ?\D+)?" if mark else "(?!)"
        whole = {"reference": "(?!)", "date": r"\d{4}-\d\d-\d\d.*|.*\D\d{4}",
                 **dict.fromkeys((*MONEY, "fee", "balance"), number)
                 }.get(fields.get(len(cells) - 1, ""), ".*")
        return max(fields, default=0) >= len(cells) or not (
            text.rstrip().endswith('"') or re.fullmatch(whole, cells[-1]))

    def is_remark(self, text: str, values: dict[str, str]) -> bool:
        """Whether a row without an amount is mere text, and not a damaged booking."""
        columns = self.columns
        return not (re.match(r"\W*[0-9]|\w{3,9} [0-9]", values.get("date", ""))
                    or ("date" not in values and not text.endswith("\n"))
                    or any(columns.resembles_booking(text.replace(one, columns.separator))
                           for one in SEPARATORS))

    def bookings(self, number: int, text: str, cells: list[str]) -> list[Line]:
        """The booking of a row, and its fee. A row without a date and an amount has none."""
        columns, values = self.columns, self.columns.values(cells)
        has_money = any(values.get(field) for field in (*MONEY, "fee")) or any(
            cells[at] for at in columns.fees if at < len(cells))
        if not has_money:
            self.skipped, self.first_skipped = self.skipped + 1, self.first_skipped or number
            if self.is_remark(text, values):
                return []
        self.check_other_cells(cells)
        if has_money or not values.get("balance"):
            self.statuses.check(number, cells, bool(values.get("balance")))
        if any(at >= len(cells) for field, at in columns.at.items() if field != "balance"):
            raise ValueError(f"{len(cells)} fields, but the header has {len(columns.names)}")
        if values.get("currency", self.currency).upper() not in (
                self.currency, SYMBOLS.get(self.currency, "").upper() or None):
            raise ValueError(f"currency {quoted(values['currency'])}: the account has "
                             f"{self.currency}. Select its rows with --where NAME={self.currency}")
        texts = self.texts(cells)
        if not text.endswith("\n") and self.may_be_cut(text, cells):
            raise ValueError("the last line has no newline, so the file may be truncated. If it "
                             "is complete, add a newline at the end")
        if "date" in columns.at and not re.search("[0-9]", values["date"]):
            raise ValueError(f"date {quoted(values['date'])} is not a date. Skip such rows with "
                             f"--where '{columns.name(columns.at['date'])}!={values['date'][:40]}'")
        day, sign = self.date(values["date"]), -1 if self.options.negate else 1
        balance = sign * self.number("balance", values["balance"]) if values.get("balance") \
            else None
        amount = sign * self.amount(values) if has_money or balance is None else 0
        fee = sum(self.money_out(f"fee {at}", cells[at]) for at in columns.fees if at < len(cells))
        fee += self.money_out("fee", columns.fixed.get("fee", ""))
        try:
            if self.balance.oldest_first is None and not self.fee_question:
                self.check_fees(cells, amount, fee)
        except Unclear as error:
            if "balance" not in columns.at:
                raise
            self.fee_question = f"line {number}: {error}"
        self.has_negative |= amount * sign < 0
        self.balance.add(number, amount + fee, balance)
        line = Line(number, day, amount, texts)
        return [line._replace(amount=fee, fee=True), line] if fee else [line]

    def read_rows(self, add: Callable[[Line], None]) -> tuple[Line, Line] | None:
        """Passes on each booking. Returns the first and the last."""
        columns, errors = self.columns, []
        first = last = None
        waiting: list[Line] = []  # the lines of the last booking, which share their texts
        for number, text in self.file.rows(columns.separator, columns.line):
            try:
                cells = split(text, columns.separator)
                if not any(cells) or cells == columns.names or not columns.selects(cells):
                    continue
                lines = self.bookings(number, text, cells)
                if not lines and last and len(last.texts) < TEXTS_MAX:
                    last.texts.extend(self.texts(cells))  # a remark can continue a booking's text
                if lines:
                    for line in waiting:
                        add(line)
                    first, last, waiting = first or lines[0], lines[-1], lines
            except ValueError as error:
                errors.append(f"line {number}: {error}")
                if len(errors) == ERRORS_MAX or isinstance(error, Unclear):
                    break
        for message in errors[:-1]:
            log(f"{self.name}: {message}")
        if errors:
            raise ValueError(errors[-1])
        if not (first and last):
            return None
        for line in waiting:
            add(line)
        return first, last

    def read(self, add: Callable[[Line], None], finish: Callable[[Statement], None]) -> None:
        """Passes each booking to `add`, and then the statement to `finish`, unless it is empty."""
        columns = self.columns
        if summary := columns.summary():
            log(f"{self.name}: {summary}")
        if self.usual_mark and not self.options.decimal_mark and self.scale >= 3:
            self.check_mark()
        ends = self.read_rows(add)
        self.statuses.finish()
        if self.fee_question and self.balance.oldest_first is None:
            raise ValueError(self.fee_question)
        if self.file.legacy:
            log(f"{self.name}: read as Windows-1252. If that is wrong, pass --encoding")
        if self.skipped:
            log(f"{self.name}: {self.skipped} rows have no amount, the first in line "
                f"{self.first_skipped}")
        if self.direction_hint and not self.has_negative and "amount" in columns.at and \
                "direction" not in {*columns.at, *columns.fixed}:
            raise ValueError("no amount is negative, and a column seems to give the direction. "
                             f"Pass --column 'direction={self.direction_hint}', or --ignore "
                             f"'{self.direction_hint}'")
        if ends:
            days = ends[0].day, ends[1].day
            try:
                opening = self.balance.opening(*days)
            except ValueError as error:
                raise ValueError(f"{error}. To go on without these balances, pass --ignore "
                                 f"'{columns.name(columns.at.get('balance', 0))}', and give "
                                 "--closing-balance") from None
            closing = None if opening is None else opening + self.balance.total
            finish(Statement(min(days), max(days), opening, closing, False))
