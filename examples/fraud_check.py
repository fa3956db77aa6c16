#!/usr/bin/python3
"""Approves each payment that waits for PAYLEDGER_KEY's user, unless it pays a blocked account.

The program stores nothing, because the ledger knows what is pending and a repeated decision is
harmless. It can be killed at any moment, and several copies can run at once. While none runs,
payments wait until their rule's time is up and are then refused.
"""
import argparse
import codecs
import csv
import math
import os
import re
import sys
from pathlib import Path

from payledger import Client, LedgerError, Refused
from payledger.types import Payment, PaymentEvent

ACCOUNT_OR_PATTERN = re.compile(r"[\w:.-]{1,64}|([\w:.-]{0,62}[:._-])?\*", re.ASCII)


class BadList(Exception):
    """A line of the list could mean an account that the program would not block."""


def read_lines(path: Path) -> list[str]:
    """Ids are ASCII, so an unknown encoding either leaves them intact or makes them invalid."""
    data = path.read_bytes()
    encoding = ("utf-32" if data.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)) else
                "utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else
                "utf-8-sig")
    return data.decode(encoding, errors="replace").splitlines()


def account_in(cells: list[str]) -> str:
    """Almost any word can be an id, so not even a header proves which column has the accounts."""
    if len(cells) > 1:
        raise BadList("cannot tell which cell is the account. Save only the column of the accounts")
    if not ACCOUNT_OR_PATTERN.fullmatch(cells[0]) or cells[0].endswith(":"):
        raise BadList(f"{cells[0][:80]!a} is neither an account id nor a pattern such as mule:*")
    return cells[0]


def read_blocked(path: Path) -> list[str]:
    """Returns the ids and patterns of the list, or raises BadList."""
    lines = read_lines(path)
    separator = re.search("[,;\t]", "".join(lines))
    blocked: list[str] = []
    for number, line in enumerate(lines, 1):
        try:
            # Each line is parsed alone, so that a stray quote cannot hide the following lines.
            row = next(csv.reader([line], delimiter=separator[0] if separator else ",",
                                  skipinitialspace=True, strict=True))
            cells = [cell.strip() for cell in row if cell.strip()]
            if cells and [cell.lower() for cell in cells] != ["account id"]:
                blocked.append(account_in(cells))
        except csv.Error as error:
            raise BadList(f"{path}, line {number}: check the quotes ({error})") from None
        except BadList as error:
            raise BadList(f"{path}, line {number}: {error}") from None
    return blocked


def is_fraud(payment: Payment | PaymentEvent, blocked: Path) -> bool:
    """Put your own check here. The payment has its legs, reference and metadata."""
    accounts = {one.lower() for one in read_blocked(blocked)}  # spreadsheets capitalize cells
    prefixes = tuple(one[:-1] for one in accounts if one.endswith("*"))
    payees = [leg["credit"].lower() for leg in payment["legs"]]
    return any(payee in accounts or payee.startswith(prefixes) for payee in payees)


def decide(client: Client, payment: Payment | PaymentEvent, blocked: Path) -> None:
    decision = client.payment.reject if is_fraud(payment, blocked) else client.payment.approve
    try:
        print(payment["id"], decision(id=payment["id"])["status"], flush=True)
    except Refused as error:  # it is too late, or the payment waits for another approver
        print(f"{payment['id']}: {error}", file=sys.stderr)


def serve(client: Client, blocked: Path) -> None:
    # The events start where the list was first read, so that no payment is missed.
    start = None
    for page in client.payment.list(status="pending").pages():
        start = page["seq"] if start is None else start
        for payment in page["payments"]:
            decide(client, payment, blocked)
    for event in client.follow(from_=start, types=["payment.pending"]):
        if event["type"] == "payment.pending":
            decide(client, event, blocked)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("blocked", type=Path, help="a file of account ids or patterns, one a line")
    parser.add_argument("nodes", nargs="*", help="default: PAYLEDGER_NODES")
    args = parser.parse_args()
    if not os.environ.get("PAYLEDGER_KEY"):
        parser.error("set PAYLEDGER_KEY to the key of an approver")
    with Client(args.nodes or None, timeout=math.inf) as client:  # wait out any outage
        try:
            read_blocked(args.blocked)  # report a bad list before a payment depends on it
            serve(client, args.blocked)
        except (BadList, LedgerError, OSError) as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
