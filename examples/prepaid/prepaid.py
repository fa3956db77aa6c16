"""The money of a service that sells usage: credit with an end date, requests and team budgets.

The ledger picks the credit that pays for a request, and expires the rest, so this module has
neither a database nor a timer. Payment ids are derived from names that the caller already has.
After a crash, `OutcomeUnknown` or `Unavailable`, repeat the call with the same arguments.
"""
from datetime import datetime, timezone
from uuid import UUID

from payledger import Client, id_from, new_key

CURRENCY, SCALE = "USD", 2
USAGE, UNUSED, PROMOTIONS = "revenue:usage", "revenue:unused", "promotions"
REQUEST_SECONDS_MAX = 600
RECEIPTS_CENTS_MAX = 10_000_000  # a day; it caps the damage if the service's key leaks


def set_up(admin: Client) -> str:
    """Creates the books and the service's user, and returns that user's API key."""
    admin.currency.create(code=CURRENCY, scale=SCALE)
    admin.account.open(id="bank", currency=CURRENCY, normal="debit")
    admin.account.open(id=PROMOTIONS, currency=CURRENCY, normal="debit")
    for name in (USAGE, UNUSED):
        admin.account.open(id=name, currency=CURRENCY)
    key, fingerprint = new_key()
    admin.user.create(id="service", role="pay", fingerprint=fingerprint,
                      accounts=["customer:*", "revenue:*", PROMOTIONS], may=["expire", "force_pay"])
    admin.mandate.create(id="receipts", holder="service", debit="bank", credit="customer:*",
                         currency=CURRENCY, max=RECEIPTS_CENTS_MAX, per="day")
    return key


class Prepaid:
    """Amounts are in cents. The names of customers and teams must not contain a colon."""

    def __init__(self, client: Client, namespace: UUID) -> None:
        """`namespace` is a random UUID from your configuration. Keep it secret and unchanged."""
        self._client = client
        self._namespace = namespace

    def _id(self, name: str) -> str:
        return id_from(self._namespace, name)

    def add_customer(self, customer: str) -> None:
        self._client.account.open(id=f"customer:{customer}", currency=CURRENCY)

    def top_up(self, customer: str, charge: str, cents: int) -> None:
        """Adds cash, which never expires, and pays only when no credit is left."""
        self._client.pay(id=self._id(f"top-up {charge}"), debit="bank",
                         credit=f"customer:{customer}", amount=cents)

    def _grant(self, customer: str, name: str, cents: int, until: datetime, paid: bool) -> None:
        account = f"customer:{customer}:{name}"
        self._client.account.open(id=account, currency=CURRENCY, main=f"customer:{customer}",
                                  pays=USAGE, expires_at=until,
                                  expires_to=UNUSED if paid else PROMOTIONS)
        self._client.pay(id=self._id(f"grant {account}"), debit="bank" if paid else PROMOTIONS,
                         credit=account, amount=cents)

    def renew_plan(self, customer: str, year: int, month: int, cents: int) -> None:
        """Call it when the month's subscription is paid. The credit ends with the month."""
        end = datetime(year + month // 12, month % 12 + 1, 1, tzinfo=timezone.utc)
        self._grant(customer, f"plan:{year}-{month:02}", cents, end, paid=True)

    def sell_pack(self, customer: str, charge: str, cents: int, until: datetime) -> None:
        self._grant(customer, f"pack:{charge}", cents, until, paid=True)

    def promote(self, customer: str, code: str, cents: int, until: datetime) -> None:
        self._grant(customer, f"promotion:{code}", cents, until, paid=False)

    def add_team(self, customer: str, team: str, fingerprint: str, monthly_cents: int) -> None:
        """The team's key, from `new_key`, can only reserve and pay within this budget."""
        name = f"customer:{customer}:team:{team}"
        self._client.user.create(id=name, role="read", fingerprint=fingerprint)
        self._client.mandate.create(id=name, holder=name, debit=f"customer:{customer}",
                                    credit=USAGE, currency=CURRENCY, max=monthly_cents,
                                    per="month", restores=True)

    def set_budget(self, customer: str, team: str, monthly_cents: int) -> None:
        """What the team has spent this month stays counted."""
        self._client.mandate.update(id=f"customer:{customer}:team:{team}", max=monthly_cents)

    def reserve(self, customer: str, request: str, estimate: int,
                team: Client | None = None) -> None:
        """Raises `Refused` if the request must not run. `team` is a client with a team's key."""
        (team or self._client).reserve(
            id=self._id(f"reserve {request}"), debit=f"customer:{customer}", credit=USAGE,
            amount=estimate, use_expiring=True, hold_seconds=REQUEST_SECONDS_MAX)

    def settle(self, request: str, cost: int) -> None:
        """The work is done, so its cost is charged even above the estimate or after a timeout."""
        self._client.capture_amount(id=self._id(f"settle {request}"), amount=cost, force=True,
                                    capture=self._id(f"reserve {request}"))

    def cancel(self, request: str) -> None:
        """Ends a request that has cost nothing."""
        self._client.release(id=self._id(f"cancel {request}"),
                             release=self._id(f"reserve {request}"))

    def refund(self, request: str, ticket: str, cents: int) -> None:
        """Returns cash first, and then credit. Credit that has ended expires again at once."""
        self._client.refund_amount(id=self._id(f"refund {ticket}"), amount=cents,
                                   refund=self._id(f"settle {request}"))

    def balance(self, customer: str) -> tuple[int, int]:
        """The customer's unreserved credit and cash."""
        account = self._client.account.get(id=f"customer:{customer}")
        return account.get("expiring", 0), account["posted"] - account["held"]
