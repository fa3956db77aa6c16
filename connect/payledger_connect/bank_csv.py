"""Reads a bank statement in CSV, by the rules of `payledger batch`."""
from __future__ import annotations

import contextlib
import itertools
import re
from argparse import Namespace
from typing import Iterator, TextIO

from .bank_values import Line, read_amount, read_date
from .text import Failure, log, quoted

FIELDS = ("date", "amount", "currency", "reference")
REQUIRED = FIELDS[:3]
SEPARATORS = ",;\t|"
TITLE_LINES_MAX = 30
ROW_LENGTH_MAX = 64 << 10
ERRORS_MAX = 20
IGNORED = "-"
_CELLS = {one: re.compile(r'{0}(?:"([^"]*(?:""[^"]*)*)"{0}|([^"{1}]*))([{1}]|\Z)'.format(
    " *" if one == "\t" else r"[ \t]*(?![ \t])", one)) for one in SEPARATORS}


def split(text: str, separator: str) -> list[str]:
    """The trimmed cells of a row. Python's csv module would accept stray quotes."""
    cells, at = [], 0
    while found := _CELLS[separator].match(text, at):
        cells.append((found[2] if found[1] is None else found[1].replace('""', '"')).strip())
        if not found[3]:
            return cells
        at = found.end()
    raise ValueError(f"field {len(cells) + 1} has unbalanced quotes: put the whole cell in quotes, "
                     "and double those inside it")


def folded(name: str) -> str:
    return re.sub("[ -]", "_", name.strip().casefold())


def assignments(option: str, values: list[str]) -> dict[str, str]:
    pairs = [value.partition("=") for value in values]
    if not all(folded(field) in FIELDS and equals for field, equals, _ in pairs):
        raise Failure(f"{option} takes FIELD=..., where FIELD is one of {', '.join(FIELDS)}")
    return {folded(field): value.strip() for field, _, value in pairs}


class Reader:
    def __init__(self, options: Namespace, currency: str, scale: int) -> None:
        self.options, self.currency, self.scale = options, currency, scale
        self.fixed = assignments("--set", options.set)
        self.mapped = assignments("--column", options.column)
        self.names = {**{field: field for field in FIELDS if field not in self.mapped},
                      **{folded(name): IGNORED for name in options.ignore},
                      **{folded(name): field for field, name in self.mapped.items()}}
        self.separator, self.number = ",", 0
        self.columns: list[str] = []

    def text_lines(self, file: TextIO) -> Iterator[tuple[int, str]]:
        for number, text in enumerate(iter(lambda: file.readline(ROW_LENGTH_MAX), ""), 1):
            if len(text) == ROW_LENGTH_MAX:
                raise ValueError(f"line {number} is too long: at most {ROW_LENGTH_MAX} characters")
            if re.search("[\0\udc80-\udcff]", text):
                raise ValueError(f"line {number} is not UTF-8 text. Save the file as \"CSV UTF-8\"")
            yield number, text.lstrip("\ufeff").removesuffix("\x1a")

    def score(self, text: str, separator: str) -> tuple[int, int]:
        """Greater for a better header: more known columns, and then more cells."""
        try:
            cells = split(text.rstrip("\n"), separator)
        except ValueError:
            return 0, 0
        known = {self.names.get(folded(cell)) for cell in cells}.intersection(FIELDS)
        return len(known), sum(map(bool, cells))

    def read_header(self, lines: Iterator[tuple[int, str]]) -> list[tuple[int, str]]:
        """Finds the header and the separator. Returns the lines that it read beyond them."""
        top = list(itertools.islice((one for one in lines if one[1].strip()), 1))
        top += itertools.islice(lines, TITLE_LINES_MAX)
        if not top:
            raise ValueError("the file is empty")
        at, self.separator = max(itertools.product(range(len(top)), SEPARATORS),
                                 key=lambda one: self.score(top[one[0]][1], one[1]))
        cells = split(top[at][1].rstrip("\n"), self.separator)
        self.columns = [self.names.get(folded(cell), "") for cell in cells]
        given, problems = [*self.columns, *self.fixed], []
        if unknown := [quoted(cell) for cell, field in zip(cells, self.columns)
                       if cell and not field]:
            problems.append(f"unknown columns: {', '.join(unknown[:ERRORS_MAX])}. Map a column "
                            "with --column FIELD=NAME, or skip it with --ignore NAME")
        if missing := [quoted(self.mapped.get(field, field)) for field in FIELDS
                       if field not in given and (field in REQUIRED or field in self.mapped)]:
            problems.append(f"missing in the header: {', '.join(missing)}. Map a column with "
                            "--column FIELD=NAME, or use --set FIELD=VALUE")
        problems += [f"column {field} is given twice" for field in FIELDS if given.count(field) > 1]
        if problems:
            raise ValueError(f"line {top[at][0]}: {'; '.join(problems)}")
        for number, text in top[:at]:
            if self.resembles_booking(text.rstrip("\n")):
                raise ValueError(f"line {number} looks like a booking, but is above the header. "
                                 "Move the header to the top, or delete the line")
        return top[at + 1:]

    def resembles_booking(self, text: str) -> bool:
        with contextlib.suppress(ValueError):
            values = {**dict(zip(self.columns, split(text, self.separator))), **self.fixed}
            return all(re.fullmatch(r"\W*[0-9].*|\w{3,9} [0-9].*", values.get(field, ""))
                       for field in ("date", "amount"))
        return False

    def booking(self, text: str) -> Line | None:
        cells = split(text.removesuffix("\n"), self.separator)
        if not any(cells):
            return None
        for at, (cell, field) in enumerate(itertools.zip_longest(cells, self.columns), 1):
            if cell and not field:
                raise ValueError(f"field {at}, {quoted(cell)}, has no name in the header. A cell "
                                 "that contains the separator needs quotes")
            if cell is None and field in REQUIRED:
                raise ValueError(f"{len(cells)} fields, but the header has {len(self.columns)}")
        values = {"reference": "", **dict(zip(self.columns, cells)), **self.fixed}
        if values["currency"].upper() != self.currency:
            raise ValueError(f"currency {quoted(values['currency'])}: the account has "
                             f"{self.currency}")
        if "\n" in values["reference"]:  # a stray quote must not swallow the next bookings
            raise ValueError("the reference must not contain a line break")
        mark, usual = self.options.decimal_mark, {",": ".", ";": ","}.get(self.separator)
        if not text.endswith("\n") and self.may_be_cut(text, cells, mark or usual):
            raise ValueError("the last line has no newline, so the file may be truncated. If it "
                             "is complete, add a newline at the end")
        day = read_date(values["date"], self.options.date_order)
        try:
            amount = read_amount(values["amount"], self.currency, self.scale, mark=mark,
                                 usual=usual, major_units=self.options.major_units)
        except ValueError as error:
            raise ValueError(f"amount {quoted(values['amount'])}: {error}") from None
        return Line(self.number, day, amount, values["reference"])

    def may_be_cut(self, text: str, cells: list[str], mark: str | None) -> bool:
        field, *absent = self.columns[len(cells) - 1:] or [""]
        whole = {"reference": "(?!)", "date": r"\d{4}-\d\d-\d\d.*|.*\D\d{4}",
                 "amount": rf".*[{mark}]\d{{{self.scale}}}[-)]?" if mark else "(?!)"
                 }.get(field, ".*")
        return bool(set(absent) & set(FIELDS)) or not (
            text.rstrip().endswith('"') or re.fullmatch(whole, cells[-1]))

    def read(self, file: TextIO) -> Iterator[Line]:
        lines, errors = self.text_lines(file), []
        lines = itertools.chain(self.read_header(lines), lines)
        for self.number, text in lines:
            quotes = text.count('"')
            while quotes % 2 and len(text) < ROW_LENGTH_MAX and (more := next(lines, None)):
                text, quotes = text + more[1], quotes + more[1].count('"')
            try:
                if line := self.booking(text):
                    yield line
            except ValueError as error:
                errors.append(f"line {self.number}: {error}")
                if len(errors) == ERRORS_MAX:
                    break
        for message in errors[:-1]:
            log(f"{self.options.file}: {message}")
        if errors:
            raise ValueError(errors[-1])
