#!/usr/bin/python3
"""Approves each payment that waits for PAYLEDGER_KEY's user, unless it pays a blocked account.

The program stores nothing, because the ledger knows what is pending and a repeated decision is
harmless. It can be killed at any moment, and several copies can run at once. While none runs,
payments wait until their rule's time is up and are then refused.
"""
import argparse
import math
import os
import sys
from pathlib import Path

from payledger import Client, LedgerError, Refused
from payledger.types import Payment, PaymentEvent


def is_fraud(payment: Payment | PaymentEvent, blocked: Path) -> bool:
    """Put your own check here. The payment has its legs, reference and metadata."""
    accounts = blocked.read_text(encoding="utf-8").split()
    return any(leg["credit"] in accounts for leg in payment["legs"])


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
    parser.add_argument("blocked", type=Path, help="a file of account ids, one a line")
    parser.add_argument("nodes", nargs="*", help="default: PAYLEDGER_NODES")
    args = parser.parse_args()
    if not os.environ.get("PAYLEDGER_KEY"):
        parser.error("set PAYLEDGER_KEY to the key of an approver")
    with Client(args.nodes or None, timeout=math.inf) as client:  # wait out any outage
        try:
            serve(client, args.blocked)
        except (LedgerError, OSError) as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
