"""Writes one month of an account's statement as camt.053.001.08."""
from __future__ import annotations

import calendar
import hashlib
import re
import shutil
import sys
import tempfile
from argparse import Namespace
from datetime import date
from html import escape
from typing import Iterator

from payledger import Client, format_amount

from . import ledger
from .text import FAILED, Failure, log, masked, quoted

DECIMALS_MAX, DIGITS_MAX, ID_LENGTH_MAX = 5, 18, 34  # the limits of the format
HEAD = """<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08">
<BkToCstmrStmt>
<GrpHdr><MsgId>{id}</MsgId><CreDtTm>{now}Z</CreDtTm></GrpHdr>
<Stmt>
<Id>{id}</Id>
<FrToDt><FrDtTm>{first}T00:00:00Z</FrDtTm><ToDtTm>{until}Z</ToDtTm></FrToDt>
<Acct><Id>{account}</Id><Ccy>{currency}</Ccy></Acct>
"""
BALANCE = "<Bal><Tp><CdOrPrtry><Cd>{}</Cd></CdOrPrtry></Tp>{}<Dt><Dt>{}</Dt></Dt></Bal>\n"
ENTRY = ("<Ntry>{amount}<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>{day}</Dt></BookgDt>"
         "<ValDt><Dt>{day}</Dt></ValDt><AcctSvcrRef>{id}</AcctSvcrRef>"
         "<BkTxCd><Prtry><Cd>{kind}</Cd></Prtry></BkTxCd>{details}</Ntry>\n")
DETAILS = "<NtryDtls><TxDtls><RmtInf><Ustrd>{}</Ustrd></RmtInf></TxDtls></NtryDtls>"


def identification(account: str, iban: str | None) -> str:
    if iban is None:
        if len(account) > ID_LENGTH_MAX:
            raise Failure(f"camt.053 cannot hold an account id of more than {ID_LENGTH_MAX} "
                          "characters. Pass --iban", FAILED)
        return f"<Othr><Id>{account}</Id></Othr>"
    iban = "".join(iban.split()).upper()
    if not re.fullmatch("[A-Z]{2}[0-9]{2}[A-Z0-9]{1,30}", iban) or \
            int("".join(str(int(one, 36)) for one in iban[4:] + iban[:4])) % 97 != 1:
        raise Failure(f"--iban {quoted(iban)} is not an IBAN, or its check digits are wrong")
    return f"<IBAN>{iban}</IBAN>"


def document(client: Client, name: str, first: date, iban: str | None) -> Iterator[str]:
    def amount(credit: int, what: str) -> str:
        if abs(credit) >= 10 ** DIGITS_MAX:
            raise Failure(f"camt.053 cannot hold {what}: it has more than {DIGITS_MAX} digits",
                          FAILED)
        return (f'<Amt Ccy="{currency}">{format_amount(abs(credit), scale)}</Amt>'
                f"<CdtDbtInd>{'DBIT' if credit < 0 else 'CRDT'}</CdtDbtInd>")

    account = client.account.get(id=name)
    currency, scale, now = account["currency"], account["scale"], account["time"][:19]
    if not re.fullmatch("[A-Z]{3}", currency) or scale > DECIMALS_MAX:
        raise Failure(f"camt.053 cannot hold {currency} with {scale} decimals: it needs a code of "
                      f"three letters and at most {DECIMALS_MAX} decimals", FAILED)
    last = first.replace(day=calendar.monthrange(first.year, first.month)[1])
    until = min(f"{last}T23:59:59", now)
    if now < str(first):
        raise Failure(f"{first:%Y-%m} has not begun: the ledger time is {now}Z")
    if until == now:
        log(f"warning: {first:%Y-%m} has not ended, so the statement ends at {now}Z")
    sign = 1 if account["normal"] == "credit" else -1
    end: int | str = account["seq"] if until == now else ledger.midnight(last, 1)
    pages = client.account.statement(id=name, from_=ledger.midnight(first), to=end).pages()
    for number, page in enumerate(pages):
        if number == 0:
            # The same statement keeps its id, so that an importer can detect a repeat.
            id_ = hashlib.sha256(f"{name} {first} {page['seq']}".encode()).hexdigest()[:32]
            yield HEAD.format(id=id_, now=now, first=first, until=until, currency=currency,
                              account=identification(name, iban))
            yield BALANCE.format("OPBD", amount(sign * page["opening"], "the opening balance"),
                                 first)
            yield BALANCE.format("CLBD", amount(sign * page["closing"], "the closing balance"),
                                 until[:10])
        for line in page["lines"]:
            reference = escape(masked(line.get("reference", "")), quote=False)
            yield ENTRY.format(
                amount=amount(line["credits"] - line["debits"], f"payment {line['payment']}"),
                day=line["time"][:10], id=line["payment"].replace("-", ""),
                kind=line.get("kind", "payment"),
                details=DETAILS.format(reference) if reference else "")
    yield "</Stmt>\n</BkToCstmrStmt>\n</Document>\n"


def run(client: Client, options: Namespace) -> int:
    found = re.fullmatch("([0-9]{4})-(0?[1-9]|1[0-2])", options.month)
    if not found or not ledger.YEAR_MIN <= int(found[1]) <= ledger.YEAR_MAX:
        raise Failure(f"--month {quoted(options.month)}: give a month like 2026-12")
    first = date(int(found[1]), int(found[2]), 1)
    # Any line can be one that the format cannot hold, and then nothing must be written.
    with tempfile.TemporaryFile("w+", encoding="utf-8") as spill:
        spill.writelines(document(client, options.account, first, options.iban))
        spill.seek(0)
        shutil.copyfileobj(spill, sys.stdout)
    return 0
