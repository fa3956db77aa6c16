"""Reads the amounts and dates of a bank's file. Ambiguous values raise ValueError."""
from __future__ import annotations

import contextlib
import functools
import re
from datetime import date
from typing import NamedTuple

from payledger import format_amount

from .text import quoted
from .zones import YEAR_MAX, YEAR_MIN

AMOUNT_LIMIT = 1 << 126
AMOUNT_LENGTH_MAX = 127
SYMBOLS = {"EUR": "€", "GBP": "£", "JPY": "¥", "INR": "₹", "PLN": "zł", "CZK": "Kč", "BRL": "R$",
           **dict.fromkeys(("USD", "CAD", "AUD", "NZD", "SGD", "HKD", "MXN"), "$"),
           **dict.fromkeys(("SEK", "NOK", "DKK"), "kr")}
TEXTS_MAX = 64  # of one booking; further ones are not tried
CUT_LENGTHS = (35, 70, 140)  # at which banks cut or wrap a text
DATE_ORDERS = ("dmy", "mdy", "ymd")
MONTHS = ("january february march april may june july august september october november "
          "december").split()
# Digits are in groups of three. In South Asia, only the last group has three and the others two.
_WHOLE = re.compile(r"[0-9]+|[1-9][0-9]{0,2}([ \u00a0\u2009\u202f.,'’])"
                    r"(?:(?:[0-9]{3}\1)*|(?:[0-9]{2}\1)+)[0-9]{3}")
_EITHER_MARK = re.compile("[1-9][0-9]{0,2}[.,][0-9]{3}")  # before decimals or thousands
_NUMBER = re.compile(r"(?:(?<!\w)[.,]|[0-9])(?:[0-9.,'’\s]*[0-9])?")
_SIGNED = re.compile(r"[-−](.*)|(.*)[-−]|\((.*)\)")
_DATE = re.compile(r"(\w+)([-/.]|,? |\. )(\w+)(?:[-/.]|,? |\. )([0-9]+)\.?"
                   r"(?:(?:t|,? )[0-9]{1,2}:[0-9:.]+ ?(?:[a-z]{1,4}|[-+][0-9:]+)?)?")


class Line(NamedTuple):
    """One booking. A positive amount is money that came in."""
    number: int | str  # the line of the file, with the column if bookings can share that line
    day: date
    amount: int
    texts: list[str]  # its references and texts, the most specific first
    fee: bool = False  # whether it is the fee of the next line


class Statement(NamedTuple):
    """The days that a file or a part of it covers, and the balances before and after them."""
    first: date
    last: date
    opening: int | None
    closing: int | None
    stated: bool  # the bank gave the period; otherwise it runs from the first line to the last
    sequence: int = 0  # the bank's number for it


class AmbiguousDate(ValueError):
    pass


def with_joined(parts: list[str]) -> list[str]:
    """The parts of a text that a bank has wrapped, after the ways to put them together."""
    if len(parts) < 2:
        return parts
    joined = "".join(one if len(one) in CUT_LENGTHS else one + " " for one in parts).strip()
    pieces = parts[:1]
    for before, one in zip(parts, parts[1:]):
        if len(before) in CUT_LENGTHS and (before[-1] + one[:1]).isdigit():
            pieces[-1] += one  # a wrapped number: `ch_4` and `1` must not match `ch_4`
        else:
            pieces.append(one)
    return [" ".join(pieces), joined, *pieces]


def minor_units(whole: str, decimals: str, scale: int) -> int:
    if len(decimals := decimals.rstrip("0")) > scale:
        raise ValueError(f"it has more than the currency's {scale} decimals")
    if len(whole) > AMOUNT_LENGTH_MAX or \
            (amount := int("0" + whole + decimals.ljust(scale, "0"))) >= AMOUNT_LIMIT:
        raise ValueError("it is too large")
    return amount


def read_amount(text: str, currency: str, scale: int, *, mark: str | None, usual: str | None,
                major_units: bool) -> int:
    """The rules of `payledger batch`, plus signs. `usual` is the mark that the separator hints."""
    unit = f"(?i:{currency}|{re.escape(SYMBOLS.get(currency, currency))})"
    text, units = re.subn(rf"^([-−+(]?)\s*{unit}\s*|(?<=[0-9)−-])\s*{unit}(?=[-)]?$)", r"\1", text,
                          count=1)
    signed = _SIGNED.fullmatch(text)
    text = ("".join(signed.groups("")) if signed else text.removeprefix("+")).strip()
    whole, decimals, ambiguous = text, "", False
    if found := re.fullmatch("(.*)([.,])([0-9]+)", text):
        if found[2] == mark or (mark is None and found[2] not in found[1]):
            whole, last, decimals = found.groups()
            ambiguous = mark is None and bool(_EITHER_MARK.fullmatch(text)) \
                and not (last == usual and (scale >= 3 or text[-1] != "0"))
            mark = last
    padded = not decimals and whole.startswith("0") and whole != "0"
    if padded or not (_WHOLE.fullmatch(whole) or (decimals and not whole)) or \
            (mark and mark in whole):
        point = (mark or ".") if scale else ""
        raise ValueError("a spreadsheet may have rounded it: format the column as a number"
                         if re.search("[0-9][eE][-+]?[0-9]", text) else
                         f"it is not a number of {currency} like -19{point}99")
    if ambiguous:
        raise ValueError("the separator could mark thousands or decimals: use --decimal-mark")
    amount = minor_units(re.sub("[^0-9]", "", whole), decimals, scale)
    if amount and scale and not (decimals or units or major_units):
        raise ValueError(f"it could be minor units: write {format_amount(amount, scale)} or use "
                         "--major-units")
    return -amount if signed else amount


def implied_mark(text: str) -> tuple[str | None, bool]:
    """The decimal mark of an amount, and whether it could separate thousands instead."""
    number = max(_NUMBER.findall(text), key=len, default="")
    if not (marks := re.findall("[.,]", number)):
        return None, False
    if marks.count(marks[-1]) > 1:
        return ".,".replace(marks[-1], ""), False
    return marks[-1], bool(_EITHER_MARK.fullmatch(number))


@functools.lru_cache(maxsize=64)
def read_date(text: str, order: str | None) -> date:
    """Accepts a date that has one reading. A time after it is ignored."""
    plain = re.sub(r"^([0-9]{4})([0-9]{2})([0-9]{2})(?:[0-9]{6}(?:\[.*\])?)?$", r"\1-\2-\3",
                   " ".join(text.lower().split()))
    plain = re.sub("^([0-9]{1,2})([a-z]{3})([0-9]{2,4})$", r"\1 \2 \3", plain)
    readings = set()
    if found := _DATE.fullmatch(plain):
        parts = found.group(1, 3, 4)
        if parts[0].isalpha() or len(parts[0]) == 4:
            order = "mdy" if parts[0].isalpha() else "ymd"
        elif parts[1].isalpha() or (order is None and found[2].startswith(".")):
            order = "ymd" if order == "ymd" else "dmy"
        for one in [order] if order else DATE_ORDERS:
            year, month, day = (parts[one.index(letter)] for letter in "ymd")
            named = [at for at, name in enumerate(MONTHS, 1) if name.startswith(month[:9])]
            with contextlib.suppress(ValueError, OverflowError):
                if len(year) in (2, 4) and len(day) <= 2:
                    readings.add(date(int(year if len(year) == 4 else "20" + year),
                                      named[0] if len(named) == 1 else int(month), int(day)))
    if len(readings) > 1:
        raise AmbiguousDate(
            f"date {quoted(text)} could be {' or '.join(map(str, sorted(readings)))}: "
            "use --date-order dmy, mdy or ymd")
    if not readings or not YEAR_MIN <= min(readings).year <= YEAR_MAX:
        raise ValueError(f"date {quoted(text)} is not a valid date"
                         + (f" in the order {order}" if order else " like 2026-12-31"))
    return readings.pop()
