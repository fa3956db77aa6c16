"""Daily payouts from your own timer, which notice a missed run.

A run pays each seller's balance as of the last midnight in UTC into the account `payouts`. The
amount and the id depend only on the seller and the day, so a run may be repeated or overlap with
another. The last finished day is in the metadata of `payouts`, so the job needs no database.
"""
from datetime import date, datetime, time, timedelta, timezone
from uuid import UUID

from payledger import Client, Pending, Refused, id_from


def set_up(client: Client, first_day: date) -> None:
    client.account.open(id="payouts", currency="EUR",
                        metadata={"done": str(first_day - timedelta(days=1))})


def days_due(client: Client) -> list[date]:
    """The days without a finished run, up to today in ledger time. Alert if there are two."""
    account = client.account.get(id="payouts")
    done = date.fromisoformat(account["metadata"]["done"])
    today = date.fromisoformat(account["time"][:10])
    return [done + timedelta(days=number + 1) for number in range((today - done).days)]


def run(client: Client, namespace: UUID) -> list[str]:
    """Returns what needs attention. One payout covers the missed days too."""
    seen = client.account.get(id="payouts")["metadata_seq"]
    if not (due := days_due(client)):
        return []
    notes = [f"the run of {day} was missed" for day in due[:-1]]
    midnight = datetime.combine(due[-1], time(), timezone.utc)
    for seller in client.account.list(prefix="seller:", at=midnight, final=True):
        if seller["posted"] <= 0:
            continue
        name = f"payout {seller['id']} {due[-1]}"
        try:  # with up_to, a refund since midnight lowers the payout
            client.pay(id=id_from(namespace, name), reference=name, debit=seller["id"],
                       credit="payouts", amount=seller["posted"], up_to=True)
        except (Refused, Pending) as error:  # after a refusal, the next day includes this money
            notes.append(f"{name}: {error.code}")
    try:
        client.account.update(id="payouts", metadata={"done": str(due[-1])}, if_seq=seen)
    except Refused as error:
        if error.code != "changed_meanwhile":  # a later day's run has finished first
            raise
    return notes
