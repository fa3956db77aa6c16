"""Reads bank statements in camt.053, versions 02 to 13, as a stream."""
from __future__ import annotations

import json
import re
import tempfile
from datetime import date, timedelta
from typing import IO, Any, Callable
from xml.sax import ContentHandler, SAXParseException

from defusedxml import DefusedXmlException  # type: ignore[import]
from defusedxml.expatreader import create_parser  # type: ignore[import]
from payledger import format_amount

from .bank_values import TEXTS_MAX, Line, Statement, minor_units, read_date, with_joined
from .text import log, quoted

DEPTH_MAX = 32
TEXT_LENGTH_MAX = 4096  # of one value; the format allows 2,048
MARKUP_BYTES_MAX = 1 << 20  # of one tag or comment, which expat parses again for each chunk
CHUNK_BYTES = 64 << 10
NOT_BOOKED = ("PDNG", "INFO", "FUTR")
NAMESPACE = re.compile(r"camt\.053\.001\.(0[2-9]|1[0-3])")
STATEMENT = "/Document/BkToCstmrStmt/Stmt"
BALANCE, ENTRY = f"{STATEMENT}/Bal", f"{STATEMENT}/Ntry"
DETAIL = f"{ENTRY}/NtryDtls/TxDtls"
# After an exchange, only some of a detail's amounts are in the account's currency.
AMOUNTS = {"Amt": "Amt",
           **{f"AmtDtls/{one}/Amt": one for one in ("TxAmt", "CntrValAmt", "InstdAmt")}}
# For each kind of record, the elements that are read and the field that each of them fills.
RECORDS = {
    STATEMENT: {"Acct/Id/IBAN": "account", "Acct/Id/Othr/Id": "account", "Acct/Ccy": "currency",
                "FrToDt/FrDtTm": "date", "ElctrncSeqNb": "sequence"},
    BALANCE: {"Tp/CdOrPrtry/Cd": "type", "Amt": "Amt", "CdtDbtInd": "side", "Dt/Dt": "date",
              "Dt/DtTm": "date"},
    ENTRY: {"Amt": "Amt", "CdtDbtInd": "side", "Sts": "status", "Sts/Cd": "status",
            "Sts/Prtry": "status", "BookgDt/Dt": "date", "BookgDt/DtTm": "date",
            "ValDt/Dt": "value_date", "ValDt/DtTm": "value_date", "AcctSvcrRef": "bank",
            **dict.fromkeys(("AddtlNtryInf", "NtryRef", "NtryDtls/Btch/PmtInfId",
                             "NtryDtls/Btch/MsgId"), "other")},
    DETAIL: {**AMOUNTS, "CdtDbtInd": "side", "Refs/EndToEndId": "end_to_end",
             "RmtInf/Strd/CdtrRefInf/Ref": "creditor", "RmtInf/Ustrd": "text",
             "Refs/AcctSvcrRef": "bank",
             **dict.fromkeys((
                 "AddtlTxInf", "RmtInf/Strd/AddtlRmtInf", "RmtInf/Strd/RfrdDocInf/Nb",
                 "RltdRmtInf/RmtId", "RtrInf/AddtlInf", "Refs/Prtry/Ref", *(
                     f"Refs/{name}" for name in "InstrId PmtInfId MsgId TxId UETR MndtId ChqNb "
                     "ClrSysRef AcctOwnrTxId AcctSvcrTxId MktInfrstrctrTxId PrcgId".split())),
                 "other")},
}
FIELDS = {f"{record}/{path}": (record, field)
          for record, paths in RECORDS.items() for path, field in paths.items()}
TEXT_FIELDS = ("end_to_end", "creditor", "text", "bank", "other")  # the most specific first


class Record:
    """The values of one statement, balance, entry or detail."""

    def __init__(self, line: int | str) -> None:
        self.line = line
        self.values: dict[str, list[str]] = {}

    def __getitem__(self, field: str) -> str:
        return self.values[field][0] if field in self.values else ""

    def add(self, field: str, text: str) -> None:
        if len(values := self.values.setdefault(field, [])) < TEXTS_MAX:
            values.append(text)

    def texts(self) -> list[str]:
        return [text for field in TEXT_FIELDS if field in self.values
                for text in (with_joined(self.values[field]) if field in ("creditor", "text")
                             else self.values[field]) if text.upper() != "NOTPROVIDED"]


class Reader(ContentHandler):
    """Passes each booking to `add`, and then its statement to `finish`. It skips a statement
    unless `wanted` accepts its account and currency."""

    def __init__(self, currency: str, scale: int, wanted: Callable[[str, str], bool],
                 add: Callable[[Line], None], finish: Callable[[Statement], None]) -> None:
        super().__init__()
        self.currency, self.scale = currency, scale
        self.wanted, self.add, self.finish = wanted, add, finish
        self.parser = create_parser(namespaceHandling=1, forbid_dtd=True)
        self.parser.setContentHandler(self)
        self.paths, self.text, self.unit, self.total = [""], "", "", 0
        self.records: dict[str, Record] = {}
        self.details = tempfile.SpooledTemporaryFile(CHUNK_BYTES)  # of this entry, as JSON lines
        self.balances: dict[str, tuple[int, date]] = {}
        self.chosen: bool | None = None  # whether this statement is wanted
        self.namespace: str | None = None
        self.status_reported = False
        self.statements = self.markup_bytes = self.record_line = 0

    def read(self, file: IO[bytes]) -> None:
        try:
            while chunk := file.read(CHUNK_BYTES):
                self.markup_bytes += len(chunk)
                self.parser.feed(chunk)
                if self.markup_bytes > MARKUP_BYTES_MAX:
                    raise ValueError(f"a tag or comment has more than {MARKUP_BYTES_MAX} bytes")
            self.parser.close()
        except SAXParseException as error:
            raise ValueError(f"line {error.getLineNumber()}: the XML is invalid or truncated: "
                             f"{error.getMessage()}") from None
        except DefusedXmlException:
            raise ValueError("a camt.053 file must not have a DOCTYPE") from None
        except (ValueError, LookupError) as error:  # the latter for an unknown encoding
            raise ValueError(f"line {self.parser.getLineNumber()}: {error}") from None
        finally:
            self.details.close()
        if not self.statements:
            raise ValueError("the file has no camt.053 statement (Stmt)" if self.namespace is None
                             else "the file has no statement (Stmt)")

    def startElementNS(self, name: tuple[str | None, str], _: object, attributes: Any) -> None:
        if len(self.paths) > DEPTH_MAX:
            raise ValueError(f"elements are nested more than {DEPTH_MAX} deep")
        path = f"{self.paths[-1]}/{name[1]}"
        if name[1] == "Document" and not path.startswith("/Document/BkToCstmrStmt/"):
            path, self.namespace = "/Document", name[0] or ""  # an envelope can surround it
            if not NAMESPACE.search(self.namespace):
                raise ValueError("this is not camt.053.001.02 to 13: the namespace is "
                                 + quoted(self.namespace.rpartition("xsd:")[2]))
        self.paths.append(path)
        self.text, self.markup_bytes = "", 0
        if path in RECORDS:
            self.records[path] = Record(self.place())
        elif name[1] == "Amt":
            self.unit = attributes.get((None, "Ccy"), "").strip().upper()

    def place(self) -> int | str:
        """Where a record starts. No two get the same, because equal places mark a group."""
        previous, self.record_line = self.record_line, self.parser.getLineNumber()
        return self.record_line if self.record_line != previous else \
            f"{self.record_line} col {self.parser.getColumnNumber() + 1}"

    def characters(self, content: str) -> None:
        self.markup_bytes = 0
        if self.paths[-1] in FIELDS:
            self.text += content
            if len(self.text) > TEXT_LENGTH_MAX:
                raise ValueError(f"a value has more than {TEXT_LENGTH_MAX} characters")

    def endElementNS(self, *_: object) -> None:
        path, text, self.text = self.paths.pop(), self.text.strip(), ""
        if path in FIELDS and text:
            record, field = self.records[FIELDS[path][0]], FIELDS[path][1]
            record.add(field, text)
            if field.endswith("Amt"):
                record.add(f"{field} currency", self.unit)
        elif path in RECORDS:
            if self.chosen is None:
                statement = self.records[STATEMENT]
                self.chosen = self.wanted(statement["account"], statement["currency"].upper()
                                          or self.records[path]["Amt currency"] or self.currency)
            if self.chosen:
                {STATEMENT: self.end_statement, BALANCE: self.end_balance, ENTRY: self.end_entry,
                 DETAIL: self.end_detail}[path](self.records[path])
            if path == STATEMENT:
                self.chosen, self.balances, self.total = None, {}, 0
                self.statements += 1

    def amount(self, record: Record, field: str = "Amt") -> int:
        text, unit = record[field], record[f"{field} currency"]
        found = re.fullmatch(r"\+?(?=\.?[0-9])([0-9]*)\.?([0-9]*)", text)
        try:
            if not found:
                raise ValueError("it is not a number like 19.99")
            if len(record.values[field]) > 1:
                raise ValueError("its element is repeated")
            if unit != self.currency:
                raise ValueError(f"it is in {quoted(unit)}, but the account has {self.currency}")
            if record["side"] not in ("CRDT", "DBIT"):
                raise ValueError("its CdtDbtInd is neither CRDT nor DBIT")
            amount = minor_units(found[1], found[2], self.scale)
        except ValueError as error:
            raise ValueError(f"amount {quoted(text)}: {error}") from None
        return amount if record["side"] == "CRDT" else -amount

    def end_balance(self, balance: Record) -> None:
        if (type_ := balance["type"]) in ("OPBD", "PRCD", "CLBD", "ITBD"):
            day = read_date(balance["date"][:10], "ymd")
            day += timedelta(type_ == "PRCD")  # the closing of the day before
            if type_ == "ITBD" and not self.balances:  # a later page of a statement opens with it
                type_ = "first ITBD"
            self.balances[type_] = self.amount(balance), day

    def end_detail(self, detail: Record) -> None:
        detail.add("side", self.records[ENTRY]["side"])
        amount = next((self.amount(detail, field) for field in AMOUNTS.values()
                       if detail[f"{field} currency"] == self.currency), None)
        self.details.write(json.dumps([detail.line, amount, detail.texts()]).encode() + b"\n")
        self.records[ENTRY].add("details", "")

    def end_entry(self, entry: Record) -> None:
        self.details.seek(0)
        if entry["status"].upper() == "BOOK":
            rest, common = self.amount(entry), entry.texts()
            day = read_date((entry["date"] or entry["value_date"])[:10], "ymd")
            self.total += rest
            texts: list[str] = []
            for number, amount, own in map(json.loads, self.details):
                if amount is not None and len(entry.values["details"]) > 1:
                    self.add(Line(number, day, amount, own + common))
                    rest -= amount
                elif len(texts) < TEXTS_MAX:
                    texts += own
            self.add(Line(entry.line, day, rest, texts + common))  # zero if details explain it all
            self.details.seek(0)
        elif entry["status"].upper() not in NOT_BOOKED and not self.status_reported:
            self.status_reported = True
            log(f"warning: the entry in line {entry.line} has the unknown status "
                f"{quoted(entry['status'])}. Only entries with the status BOOK are read")
        self.details.truncate()

    def first_day(self, start: str, opened: date, closed: date) -> date:
        """Many banks open a statement when the previous one closed, on an earlier day. That day
        belongs to this statement only if it has entries, which `finish` takes into account."""
        if start:
            return read_date(start[:10], "ymd") + timedelta(start[10:13] >= "T12")
        is_previous_closing = "PRCD" in self.balances and "OPBD" not in self.balances
        whole_months = opened.day == 1 and (closed + timedelta(1)).day == 1
        return opened if is_previous_closing or whole_months else opened + timedelta(1)

    def end_statement(self, statement: Record) -> None:
        found = self.balances
        opening, closing = (next((found[one] for one in types if one in found), None)
                            for types in (("OPBD", "PRCD", "first ITBD"), ("CLBD", "ITBD")))
        if closing is None:
            raise ValueError("the statement lacks its closing balance (CLBD)")
        if opening and opening[0] + self.total != closing[0]:
            raise ValueError("the statement does not add up: its opening balance and booked "
                             f"entries give {format_amount(opening[0] + self.total, self.scale)}, "
                             f"but it closes with {format_amount(closing[0], self.scale)}")
        first = self.first_day(statement["date"], (opening or closing)[1], closing[1])
        numbered = re.fullmatch("[0-9]{1,18}", statement["sequence"])
        self.finish(Statement(min(first, closing[1]), closing[1], closing[0] - self.total,
                              closing[0], True, int(numbered[0]) if numbered else 0))
