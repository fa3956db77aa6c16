"""Writes one month of an account's statement as camt.053.001.08."""
from __future__ import annotations

import hashlib
import re
import shutil
import sys
import tempfile
from argparse import Namespace
from datetime import datetime, timedelta
from html import escape
from typing import IO

from payledger import Client, format_amount

from .ledger import report_time
from .text import FAILED, Failure, log, masked, quoted
from .zones import UTC, local, midnight, parse_month

DECIMALS_MAX, DIGITS_MAX, ID_LENGTH_MAX = 5, 18, 34  # the limits of the format
HEAD = """<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08">
<BkToCstmrStmt>
<GrpHdr><MsgId>{id}</MsgId><CreDtTm>{now}</CreDtTm></GrpHdr>
<Stmt>
<Id>{id}</Id>
<FrToDt><FrDtTm>{start}</FrDtTm><ToDtTm>{until}</ToDtTm></FrToDt>
<Acct><Id>{account}</Id><Ccy>{currency}</Ccy></Acct>
"""
BALANCE = "<Bal><Tp><CdOrPrtry><Cd>{}</Cd></CdOrPrtry></Tp>{}<Dt><Dt>{}</Dt></Dt></Bal>\n"
ENTRY = ("<Ntry>{amount}<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>{day}</Dt></BookgDt>"
         "<ValDt><Dt>{value_day}</Dt></ValDt><AcctSvcrRef>{id}</AcctSvcrRef>"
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


def document(client: Client, options: Namespace, body: IO[str]) -> str:
    """Writes the entries to `body`, and returns the text that precedes them."""
    def amount(credit: int, what: str) -> str:
        if abs(credit) >= 10 ** DIGITS_MAX:
            raise Failure(f"camt.053 cannot hold {what}: it has more than {DIGITS_MAX} digits",
                          FAILED)
        return (f'<Amt Ccy="{currency}">{format_amount(abs(credit), scale)}</Amt>'
                f"<CdtDbtInd>{'DBIT' if credit < 0 else 'CRDT'}</CdtDbtInd>")

    name, zone, (first, last) = options.account, options.tz or UTC, parse_month(options.month)
    account = client.account.get(id=name)
    currency, scale, now = account["currency"], account["scale"], account["time"][:19] + "Z"
    if not re.fullmatch("[A-Z]{3}", currency) or scale > DECIMALS_MAX:
        raise Failure(f"camt.053 cannot hold {currency} with {scale} decimals: it needs a code of "
                      f"three letters and at most {DECIMALS_MAX} decimals", FAILED)
    start, next_month = midnight(first, zone), midnight(last, zone, 1)
    if now < start:
        raise Failure(f"{first:%Y-%m} has not begun: the ledger time is {now}")
    end: int | str = next_month
    last_second = datetime.fromisoformat(next_month[:-1]) - timedelta(seconds=1)
    until = local(min(f"{last_second.isoformat()}Z", now), zone)
    if options.effective:  # payments can be dated up to the end of a month that has not ended
        until = local(f"{last_second.isoformat()}Z", zone)
    elif now < next_month:
        log(f"warning: {first:%Y-%m} has not ended, so the statement ends at {until}")
        end = account["seq"]
    sign = 1 if account["normal"] == "credit" else -1
    read = client.account.statement
    statement = (read(id=name, effective_from=start, effective_before=next_month)
                 if options.effective else read(id=name, from_=start, to=end))
    # The same statement keeps its id, so that an importer can detect a repeat.
    identity, balances, closed = hashlib.sha256(), "", False
    holder = identification(name, options.iban)
    for number, page in enumerate(statement.pages()):
        if number == 0:
            version = f"effective {start} {page['seq']}" if options.effective else page["seq"]
            closed = options.effective and not page.get("provisional")
            if closed:  # its payments identify it, because it may have been reopened in between
                version = f"closed {start} {page['opening']}"
            elif options.effective:
                log(f"warning: {first:%Y-%m} is still open, so the statement can change")
            identity.update(f"{name} {first} {version}".encode())
            balances = (
                BALANCE.format("OPBD", amount(sign * page["opening"], "the opening balance"), first)
                + BALANCE.format("CLBD", amount(sign * page["closing"], "the closing balance"),
                                 until[:10]))
        for line in page["lines"]:
            if closed:
                identity.update(f" {line['payment']} {line['time']}".encode())
            fallback = line.get("original_reference", "") if options.original_reference else ""
            reference = escape(masked(line.get("reference", fallback)), quote=False)
            body.write(ENTRY.format(
                amount=amount(line["credits"] - line["debits"], f"payment {line['payment']}"),
                day=local(line["time"], zone)[:10], id=line["payment"].replace("-", ""),
                value_day=local(line.get("effective_at", line["time"]), zone)[:10],
                kind=line.get("kind", "payment"),
                details=DETAILS.format(reference) if reference else ""))
    body.write("</Stmt>\n</BkToCstmrStmt>\n</Document>\n")
    return HEAD.format(id=identity.hexdigest()[:32], now=now, start=local(start, zone), until=until,
                       currency=currency, account=holder) + balances


def run(client: Client, options: Namespace) -> int:
    # Any line can be one that the format cannot hold, and then nothing must be written.
    with tempfile.TemporaryFile("w+", encoding="utf-8") as spill:
        sys.stdout.write(document(client, options, spill))
        spill.seek(0)
        shutil.copyfileobj(spill, sys.stdout)
    zone, (first, last) = options.tz or UTC, parse_month(options.month)
    report_time(client, options.effective, midnight(first, zone), midnight(last, zone, 1),
                options.account)
    return 0
