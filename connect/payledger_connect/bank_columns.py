"""Finds the header of a bank's CSV file, and the column of each field."""
from __future__ import annotations

import itertools
import re
import unicodedata
from argparse import Namespace

from .bank_values import SYMBOLS
from .csv_rows import SEPARATORS, TextFile, cells_or_none
from .text import Failure, quoted

FIELDS = ("date", "amount", "in", "out", "direction", "fee", "balance", "currency", "reference")
MONEY = ("amount", "in", "out")
TITLE_LINES_MAX = 30
NAMES_SHOWN_MAX = 20
# The names that banks use, without case, accents and currency. An earlier group is preferred.
NAMES = {field: [group.split(",") for group in groups] for field, groups in {
    "date": ("date",
             "booking date,book date,posting date,post date,posted date,date posted,completed date,"
             "buchungstag,buchungsdatum,buchung,boekdatum,date de comptabilisation,date comptable,"
             "data contabile,fecha contable,bokforingsdag",
             "datum,transaction date,transactiedatum,date operation,date de l operation,fecha,"
             "data,dato,date processed"),
    "amount": ("amount", "net,net amount,transaction amount,betrag,umsatz,bedrag,montant,"
               "buchungsbetrag,nettobetrag,montant de l operation,importe,importo,valor,belopp"),
    "in": ("in,credit,credits,credit amount,money in,paid in,amount in,deposit,deposits,inflow,"
           "haben,gutschrift,eingang,bij,abono,entrate",),
    "out": ("out,debit,debits,debit amount,money out,paid out,amount out,withdrawal,withdrawals,"
            "outflow,soll,belastung,lastschrift,ausgang,af,debet,cargo,uscite",),
    "direction": ("direction,debit credit,credit debit,debit credit indicator,dr cr,cr dr,d c,c d,"
                  "credit debit indicator,soll haben,soll haben kennzeichen,s h,af bij,creditdebet,"
                  "cdtdbtind,sens",),
    "balance": ("balance", "running balance,runningbalance,running bal,balance after,saldo,"
                "kontostand,saldo nach buchung,saldo na trn,saldo na mutatie,solde"),
    "currency": ("currency", "ccy,wahrung,waehrung,munt,valutacode,devise,divisa,moneda"),
    "reference": ("reference", "payment reference,verwendungszweck,zahlungsreferenz,mededelingen,"
                  "referentie,communication,concepto,causale",
                  "description,details,memo,text,buchungstext,omschrijving,libelle"),
}.items()}
# Words in the name of a column that shows a charge, and of one that shows the amount after it.
FEE_WORDS = re.compile(r"\b(?:(?:sur)?charges?|costs?|frais|[a-z]*kosten|comision(?:es)?|spesen?|"
                       r"[ck]omm?iss?(?:ions?|ion[ei]|ionen|ao|ie|yon)|provisi(?:on|onen|e)|markup|"
                       r"interchange|tarifa|taxa|prowizja|deduct(?:ed|ions?)|withh[eo]ld(?:ing)?|"
                       r"mdr|disagio|courtage|abzug|op[lł]at[ay]|poplat(?:ek|ky))[0-9]*\b|"
                       r"(?<!cof)fee(?![dlt])|gebue?hr|entgelt|avgift|gebyr|комисси|手数料|手续费")
NET_WORDS = re.compile(r"\b(?:net|nett?o|nettobetrag|liquido)\b")
_DATE_START = re.compile(r"\W*(?:[0-9]{1,8}\b|[0-9]{1,2}[A-Za-z]|\w{3,9} [0-9])")
_UNIT = re.compile(r"(?<=\w) ?(?: in |\(|\[| )([A-Z]{3}|[€£$])[)\]]?$")


def folded(name: str) -> str:
    return re.sub("[ -]", "_", unicodedata.normalize("NFC", name).strip().casefold())


def plain(name: str) -> str:
    letters = "".join(one for one in unicodedata.normalize("NFD", name.casefold())
                      if not unicodedata.combining(one))
    return " ".join(re.findall(r"[^\W_]+", letters))


def spaced(name: str) -> str:
    """Like `plain`, but also separates the words of FeeAmount."""
    return plain(re.sub("(?<=[a-z])(?=[A-Z])", " ", name))


def assignments(option: str, values: list[str]) -> list[tuple[str, str]]:
    pairs = [value.partition("=") for value in values]
    if not all(folded(field) in FIELDS and equals for field, equals, _ in pairs):
        raise Failure(f"{option} takes FIELD=..., where FIELD is one of {', '.join(FIELDS)}")
    return [(folded(field), value.strip()) for field, _, value in pairs]


def spellings(name: str) -> set[str]:
    """A column's name as NAMES would have it, with and without a currency at its end."""
    return {plain(name), plain(_UNIT.sub("", name))}


class Columns:
    def __init__(self, file: TextFile, options: Namespace, currency: str) -> None:
        self.fixed = dict(assignments("--set", options.set))
        self.mapped = assignments("--column", options.column)
        lines = file.lines()
        top = list(itertools.islice((one for one in lines if one[1].strip()), 1))
        top += itertools.islice(lines, TITLE_LINES_MAX)
        if not top:
            raise ValueError("the file is empty")
        if options.no_header:
            at, self.line = 0, 0
            self.separator = max(SEPARATORS, key=lambda one: (
                min(len(cells_or_none(text, one)) for _, text in top if text.strip()), one != ","))
            self.names = [""] * max(len(cells_or_none(top[0][1], self.separator)), 1)
        else:
            at, self.separator = max(itertools.product(range(len(top)), SEPARATORS),
                                     key=lambda one: self.score(top[one[0]][1], one[1]))
            self.line, self.names = top[at][0], cells_or_none(top[at][1], self.separator)
        self.at: dict[str, int] = {}  # the column of each field but the reference
        self.references: list[int] = []
        self.fees: list[int] = []
        self.ignored = {one for name in options.ignore for one in self.find(name)}
        try:
            self.assign(currency)
            self.filters = [self.filter(text) for text in options.where]
        except ValueError as error:
            raise ValueError(f"line {top[at][0]}: {error}") from None
        taken = {*self.at.values(), *self.references, *self.fees, *self.ignored}
        self.others = [one for one, name in enumerate(self.names)
                       if (name or options.no_header) and one not in taken]
        self.known = taken.union(self.others)
        self.descriptions = self.recognize("reference")
        # Banks use names such as Details both for a description and for the type of a booking.
        self.vague = [at for at in self.references
                      if spellings(self.name(at)).intersection(NAMES["reference"][-1])]
        self.details_first = "reference" not in dict(self.mapped) and [
            plain(self.name(at)) for at in self.vague] == ["details", "description"]
        self.unused_fees = [at for at in self.others if FEE_WORDS.search(spaced(self.name(at)))]
        self.nets = [at for at in range(len(self.names)) if NET_WORDS.search(spaced(self.name(at)))]
        if self.line and self.resembles_booking(top[at][1]) and "date" in self.at:
            raise ValueError(f"line {self.line} looks like a booking, and not like a header. Pass "
                             "--no-header, and give the columns by number")
        for number, text in top[:at]:
            if self.resembles_booking(text):
                raise ValueError(f"line {number} looks like a booking, but is above the header. "
                                 "Move the header to the top, or delete the line")

    def score(self, text: str, separator: str) -> tuple[int, bool, int]:
        """Greater for a better header: more known columns, then no numbers, then more cells."""
        cells = cells_or_none(text, separator)
        exact, names = set(map(folded, cells)), set().union(*map(spellings, cells))
        known = {field for field, name in self.mapped if folded(name) in exact} | {
            field for field, groups in NAMES.items() if any(map(names.intersection, groups))}
        words = len(cells) > 2 and not any(re.match(r"\W*[0-9]", cell) for cell in cells)
        return len(known) if words or len(known) > 1 else 0, words, len(cells)

    def find(self, name: str) -> list[int]:
        """The columns with this name, or else the one with this number."""
        found = [at for at, one in enumerate(self.names) if one and folded(one) == folded(name)]
        return found or ([int(name) - 1] if re.fullmatch("[1-9][0-9]{0,3}", name) else [])

    def name(self, at: int) -> str:
        return self.names[at] if at < len(self.names) and self.names[at] else str(at + 1)

    def listed(self) -> str:
        return "The columns are " + ", ".join(
            quoted(self.name(at)) for at in range(min(len(self.names), NAMES_SHOWN_MAX)))

    def take(self, field: str, found: list[int]) -> None:
        if field == "reference":
            self.references += found
        elif field in self.fixed and field != "currency":
            raise ValueError(f"{field} is given twice: by --column and by --set")
        elif len(found) > 1:
            raise ValueError(f"{field} is given twice: " + ", ".join(
                f"{quoted(self.name(at))} is column {at + 1}" for at in found)
                + f". Choose one with --column {field}=NUMBER")
        else:
            self.at[field] = found[0]
            self.fees += found if field == "fee" and found[0] not in self.fees else []

    def recognize(self, field: str) -> list[int]:
        """The free columns that have a usual name for a field."""
        taken = {*self.at.values(), *self.references, *self.fees, *self.ignored}
        for group in NAMES[field]:
            if found := [at for at, name in enumerate(self.names)
                         if at not in taken and spellings(name).intersection(group)]:
                return found
        return []

    def assign(self, currency: str) -> None:
        for field, name in self.mapped:
            if not (found := self.find(name)):
                raise ValueError(f"missing in the header: {quoted(name)}. {self.listed()}")
            self.take(field, found)
        # A column still shows that a row has another currency than the one in --set.
        chosen = {*dict(self.mapped), *self.fixed.keys() - {"currency"}}
        # An amount next to these two columns often has no sign.
        two_columns = chosen & {"in", "out"} or (
            "amount" not in chosen and self.recognize("in") and self.recognize("out"))
        unwanted = {"amount", "direction"} if two_columns else {"in", "out"}
        for field in NAMES:
            if field not in chosen | unwanted and (found := self.recognize(field)):
                self.take(field, found)
        given = {*self.at, *self.fixed}
        if "date" not in given:
            raise ValueError(f"missing in the header: 'date'. {self.listed()}. Map one with "
                             "--column date=NAME. Pass --no-header if this line is a booking")
        if given.intersection(MONEY) not in ({"amount"}, {"in", "out"}):
            raise ValueError(f"missing in the header: 'amount'. {self.listed()}. Give either "
                             "--column amount=NAME, or --column in=NAME and --column out=NAME")
        if "direction" in given and "amount" not in given:
            raise ValueError("a direction goes with an amount, not with in and out")
        for name in (self.name(self.at[field]) for field in MONEY if field in self.at):
            unit = _UNIT.search(name)
            word = name.isupper() and name[-1].isalpha()  # as in PAID OUT
            if unit and not word and "currency" not in given and \
                    unit[1] not in (currency, SYMBOLS.get(currency)):
                raise ValueError(f"column {quoted(name)}: the account has {currency}. If the "
                                 f"amounts have it too, pass --set currency={currency}")

    def filter(self, text: str) -> tuple[int, bool, str]:
        """The column of a --where, whether it must have the value or not, and the value."""
        name, equals, value = text.partition("=")
        if not equals or len(found := self.find(name.removesuffix("!"))) != 1:
            raise ValueError(f"--where {quoted(text)}: give NAME=VALUE or NAME!=VALUE with one "
                             f"column. {self.listed()}")
        return found[0], not name.endswith("!"), folded(value)

    def selects(self, cells: list[str]) -> bool:
        """Several values for one column are alternatives."""
        def has(at: int, value: str) -> bool:
            return folded(cells[at] if at < len(cells) else "") == value

        return all(any(has(at, one) for other, keep, one in self.filters if other == at and keep)
                   if equal else not has(at, value) for at, equal, value in self.filters)

    def values(self, cells: list[str]) -> dict[str, str]:
        return {**self.fixed,
                **{field: cells[at] for field, at in self.at.items() if at < len(cells)}}

    def resembles_booking(self, text: str) -> bool:
        values = self.values(cells_or_none(text, self.separator))
        return bool(_DATE_START.match(values.get("date", ""))) and any(
            re.match(r"\W*(?:\w{1,3} ?)?\W*[0-9]", values.get(field, "")) for field in MONEY)

    def summary(self) -> str:
        """Names the columns that were chosen for the user. Empty if there are none."""
        pairs = [*self.at.items(), *(("reference", at) for at in self.references)]
        parts = [f"{field} is {quoted(self.name(at))}" for field, at in pairs
                 if folded(self.name(at)) != field and field not in dict(self.mapped)]
        if self.others:
            parts.append("searched only for references: " + ", ".join(
                quoted(self.name(at)) for at in self.others[:NAMES_SHOWN_MAX]))
        return ", ".join(parts)
