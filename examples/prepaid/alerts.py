"""Finds customers with a low balance in the ledger's events, without reading any account."""
from collections.abc import Iterable, Iterator

from payledger.types import Event


def low_balances(events: Iterable[Event], threshold: int) -> Iterator[tuple[str, int]]:
    """Yields a customer's `label` and its credit plus cash when they fall below the threshold.

    Pass `client.follow(accounts=["customer:*", "credit:*"])`. A customer is reported again only
    after it has received money, or after a restart of this loop.
    """
    reported: set[str] = set()
    for event in events:
        if event["type"] != "payment.posted":
            continue
        last = event["legs"][-1]
        if "expiring" in event and event.get("kind") in (None, "capture", "expiry"):
            # This is a charge or an expiry, whose last leg debits the main account.
            customer = last["debit"].split(":")[1]
            balance = event["expiring"] + last["debit_balance"]
            if balance >= threshold:
                reported.discard(customer)
            elif customer not in reported:
                reported.add(customer)
                yield customer, balance
        elif (last["credit"].startswith(("customer:", "credit:"))
              and not last["debit"].startswith("credit:")):  # which only repays a debt
            reported.discard(last["credit"].split(":")[1])
