"""Reads a bank statement in camt.053, versions 02 to 08, as a stream."""
from __future__ import annotations

import re
from datetime import date, timedelta
from typing import Any, BinaryIO, Callable
from xml.sax import ContentHandler, SAXParseException

from defusedxml import DefusedXmlException  # type: ignore[import]
from defusedxml.expatreader import create_parser  # type: ignore[import]
from payledger import format_amount

from .bank_values import Line, minor_units, read_date
from .text import quoted

DEPTH_MAX = 32
TEXT_LENGTH_MAX = 4096  # of one value; the format allows 2,048
DETAILS_MAX = 100_000  # of one entry
CHUNK_BYTES = 64 << 10
STATEMENT = "/Document/BkToCstmrStmt/Stmt"
BALANCE, ENTRY = f"{STATEMENT}/Bal", f"{STATEMENT}/Ntry"
DETAIL = f"{ENTRY}/NtryDtls/TxDtls"
# For each kind of record, the elements that are read and the field that each of them fills.
RECORDS = {
    STATEMENT: {"Acct/Id/IBAN": "account", "Acct/Id/Othr/Id": "account", "FrToDt/FrDtTm": "date"},
    BALANCE: {"Tp/CdOrPrtry/Cd": "type", "Amt": "Amt", "CdtDbtInd": "side", "Dt/Dt": "date",
              "Dt/DtTm": "date"},
    ENTRY: {"Amt": "Amt", "CdtDbtInd": "side", "Sts": "status", "Sts/Cd": "status",
            "BookgDt/Dt": "date", "BookgDt/DtTm": "date", "ValDt/Dt": "value_date",
            "ValDt/DtTm": "value_date", "AcctSvcrRef": "bank"},
    DETAIL: {"Amt": "Amt", "AmtDtls/TxAmt/Amt": "TxAmt", "CdtDbtInd": "side",
             "Refs/EndToEndId": "end_to_end", "RmtInf/Strd/CdtrRefInf/Ref": "creditor",
             "RmtInf/Ustrd": "text", "Refs/AcctSvcrRef": "bank"},
}
FIELDS = {f"{record}/{path}": (record, field)
          for record, paths in RECORDS.items() for path, field in paths.items()}


class Reader(ContentHandler):
    """Passes each booking to `add`, and collects the first and last day in `period`."""

    def __init__(self, currency: str, scale: int, add: Callable[[Line], None]) -> None:
        super().__init__()
        self.currency, self.scale, self.add = currency, scale, add
        self.parser = create_parser(namespaceHandling=1, forbid_dtd=True)
        self.parser.setContentHandler(self)
        self.paths, self.text, self.unit, self.total = [""], "", "", 0
        self.records: dict[str, dict[str, str]] = {}
        self.details: list[tuple[int, int | None, str]] = []  # line, amount, reference
        self.balances: dict[str, tuple[int, date]] = {}
        self.account: str | None = None
        self.period: list[date] = []

    def read(self, file: BinaryIO) -> None:
        try:
            while chunk := file.read(CHUNK_BYTES):
                self.parser.feed(chunk)
            self.parser.close()
        except SAXParseException as error:
            raise ValueError(f"line {error.getLineNumber()}: the XML is invalid or truncated: "
                             f"{error.getMessage()}") from None
        except DefusedXmlException:
            raise ValueError("a camt.053 file must not have a DOCTYPE") from None
        except (ValueError, LookupError) as error:  # the latter for an unknown encoding
            raise ValueError(f"line {self.parser.getLineNumber()}: {error}") from None
        if not self.period:
            raise ValueError("the file has no statement (Stmt)")

    def startElementNS(self, name: tuple[str | None, str], _: object, attributes: Any) -> None:
        if len(self.paths) == 1 and not re.search(r"camt\.053\.001\.0[2-8]", name[0] or ""):
            raise ValueError("this is not camt.053.001.02 to 08: the namespace is "
                             + quoted((name[0] or "").rpartition("xsd:")[2]))
        if len(self.paths) > DEPTH_MAX:
            raise ValueError(f"elements are nested more than {DEPTH_MAX} deep")
        self.paths.append(path := f"{self.paths[-1]}/{name[1]}")
        self.text = ""
        if path in RECORDS:
            self.records[path] = {"line": str(self.parser.getLineNumber())}
        elif name[1] == "Amt":
            self.unit = attributes.get((None, "Ccy"), "").strip().upper()

    def characters(self, content: str) -> None:
        if self.paths[-1] in FIELDS:
            self.text += content
            if len(self.text) > TEXT_LENGTH_MAX:
                raise ValueError(f"a value has more than {TEXT_LENGTH_MAX} characters")

    def endElementNS(self, *_: object) -> None:
        path, text, self.text = self.paths.pop(), self.text.strip(), ""
        if path in FIELDS and text:
            record, field = self.records[FIELDS[path][0]], FIELDS[path][1]
            if field in record:  # remittance information can be repeated
                text = f"{record[field]} {text}"[:TEXT_LENGTH_MAX]
            record[field] = text
            if field.endswith("Amt"):
                record[f"{field} currency"] = self.unit
        elif path in RECORDS:
            {STATEMENT: self.end_statement, BALANCE: self.end_balance, ENTRY: self.end_entry,
             DETAIL: self.end_detail}[path](self.records.pop(path))

    def amount(self, record: dict[str, str], field: str = "Amt") -> int:
        text, unit = record.get(field, ""), record.get(f"{field} currency", "")
        found = re.fullmatch(r"\+?(?=\.?[0-9])([0-9]*)\.?([0-9]*)", text)
        try:
            if not found:
                raise ValueError("it is not a number like 19.99")
            if unit != self.currency:
                raise ValueError(f"it is in {quoted(unit)}, but the account has {self.currency}")
            if record.get("side") not in ("CRDT", "DBIT"):
                raise ValueError("its CdtDbtInd is neither CRDT nor DBIT")
            amount = minor_units(found[1], found[2], self.scale)
        except ValueError as error:
            raise ValueError(f"amount {quoted(text)}: {error}") from None
        return amount if record["side"] == "CRDT" else -amount

    def end_balance(self, balance: dict[str, str]) -> None:
        if balance.get("type") in ("OPBD", "PRCD", "CLBD"):
            day = read_date(balance.get("date", "")[:10], "ymd")
            day += timedelta(balance["type"] == "PRCD")  # the closing of the day before
            self.balances[balance["type"]] = self.amount(balance), day

    def end_detail(self, detail: dict[str, str]) -> None:
        if len(self.details) == DETAILS_MAX:
            raise ValueError(f"an entry has more than {DETAILS_MAX} transactions")
        detail.setdefault("side", self.records[ENTRY].get("side", ""))
        amounts = [self.amount(detail, field) for field in ("Amt", "TxAmt")
                   if detail.get(f"{field} currency") == self.currency]
        if detail.get("end_to_end", "").upper() == "NOTPROVIDED":
            del detail["end_to_end"]
        reference = next((detail[field] for field in ("end_to_end", "creditor", "text", "bank")
                          if field in detail), "")
        self.details.append((int(detail["line"]), amounts[0] if amounts else None, reference))

    def end_entry(self, entry: dict[str, str]) -> None:
        details, self.details = self.details, []
        if entry.get("status") != "BOOK":
            return
        rest, reference = self.amount(entry), entry.get("bank", "")
        day = read_date(entry.get("date", entry.get("value_date", ""))[:10], "ymd")
        self.total += rest
        if len(details) == 1:
            reference = details[0][2] or reference
        else:
            for number, amount, own_reference in details:
                if amount is not None:
                    self.add(Line(number, day, amount, own_reference or reference))
                    rest -= amount
        self.add(Line(int(entry["line"]), day, rest, reference))  # zero if details explain it all

    def end_statement(self, statement: dict[str, str]) -> None:
        if self.period and statement.get("account") != self.account:
            raise ValueError("the file has statements of several accounts. Export only one")
        opening = self.balances.get("OPBD", self.balances.get("PRCD"))
        if opening is None or (closing := self.balances.get("CLBD")) is None:
            raise ValueError("the statement lacks its opening (OPBD or PRCD) or closing (CLBD) "
                             "balance")
        if opening[0] + self.total != closing[0]:
            raise ValueError("the statement does not add up: its opening balance and booked "
                             f"entries give {format_amount(opening[0] + self.total, self.scale)}, "
                             f"but it closes with {format_amount(closing[0], self.scale)}")
        first = read_date(statement["date"][:10], "ymd") if "date" in statement else opening[1]
        days = [*self.period, min(first, closing[1]), closing[1]]
        self.period, self.account = [min(days), max(days)], statement.get("account")
        self.balances, self.total = {}, 0
