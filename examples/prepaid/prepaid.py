"""The money of a service that sells usage: credit with an end date, requests and team budgets.

The ledger picks the credit that pays for a request, and expires the rest, so this module has
neither a database nor a timer. Payment ids are derived from names that the caller already has.
Any worker can repeat any call: after a crash, `OutcomeUnknown` or `Unavailable`, and also after
`Refused`, once the cause is gone. docs/guides/prepaid-credit.md explains the policies.
"""
import hashlib
import json
import math
import re
from datetime import datetime, timedelta, timezone
from typing import Any
from uuid import UUID

from payledger import Client, Refused, id_from, new_id, new_key
from payledger.types import Account, Leg, PaymentGetResult

CURRENCY, SCALE = "USD", 2
ZONE = timezone.utc  # that of the books, so that credit ends with one of their months
USAGE, UNUSED, PROMOTIONS = "revenue:usage", "revenue:unused", "promotions"
CHARGEBACKS = "chargebacks"  # what the card processor takes back from the bank account
REQUEST_SECONDS_MAX = 600
RECEIPTS_CENTS_MAX = 10_000_000  # a day; it caps the damage if the service's key leaks
TEAM_RATE = 100  # requests a second
EXACT_PROMOTIONS_MAX = 12  # further ones end with a month, to leave accounts for purchases
RACES_MAX = 100  # each lost race means that another worker has made progress
RACE_CODES = ("condition_failed", "insufficient_funds", "account_expired")

# A name that is unique in the service, or a pair of a customer and the customer's own name for it.
Request = str | tuple[str, str]
Attempt = tuple[PaymentGetResult | None, str]


def set_up(admin: Client) -> str:
    """Creates the books and the service's user, and returns a new API key of that user."""
    admin.currency.create(code=CURRENCY, scale=SCALE)
    admin.period.set(date_expiries=True)
    for name in ("bank", PROMOTIONS):
        admin.account.open(id=name, currency=CURRENCY, normal="debit")
    for name in (USAGE, UNUSED, CHARGEBACKS):
        admin.account.open(id=name, currency=CURRENCY)
    admin.user.create(id="service", role="pay", may=["expire", "force_pay", "rate"], accounts=[
        "customer:*", "credit:*", "team:*", "revenue:*", PROMOTIONS, CHARGEBACKS])
    admin.mandate.create(id="receipts", holder="service", debit="bank", credit="*",
                         currency=CURRENCY, max=RECEIPTS_CENTS_MAX, per="day")
    key, fingerprint = new_key()
    admin.key.create(user="service", fingerprint=fingerprint)
    return key


def label(name: str, length_max: int = 36) -> str:
    """Stands for a name in the ledger's ids: the name itself if that is safe, or else its hash."""
    name = str(name)
    if len(name) <= length_max and re.fullmatch(r"[A-Za-z0-9_-][A-Za-z0-9._-]*", name):
        return name
    return "." + hashlib.sha256(name.encode()).hexdigest()[:length_max - 1]


def main_account(customer: str) -> str:
    return f"customer:{label(customer)}"


def _team_id(customer: str, team: str) -> str:
    return f"team:{label(customer)}:{label(team, 22)}"


def _seconds(time: datetime) -> int:
    if time.tzinfo is None:
        raise ValueError(f"{time} needs a time zone")
    return math.ceil(time.timestamp())


def _month_end(time: datetime) -> datetime:
    """Rounds up to midnight on the first of a month."""
    last = datetime.fromtimestamp(_seconds(time) - 1, ZONE)
    return datetime(last.year + last.month // 12, last.month % 12 + 1, 1, tzinfo=ZONE)


def _take(cents: int, sources: list[tuple[str, int]], payee: str) -> list[Leg]:
    """Takes up to `cents` from the accounts in order, and from each at most the given amount."""
    legs: list[Leg] = []
    for account, most in sources:
        if (amount := min(cents, most)) > 0:
            legs.append({"debit": account, "credit": payee, "amount": amount})
            cents -= amount
    return legs


class Prepaid:
    """Amounts are in cents. A name can be any text."""

    def __init__(self, client: Client, namespace: UUID) -> None:
        """`namespace` is a random UUID from your configuration. Keep it secret and unchanged."""
        self._client = client
        self._namespace = namespace

    def add_customer(self, customer: str) -> None:
        self._client.account.open(id=main_account(customer), currency=CURRENCY)

    def top_up(self, customer: str, charge: str, cents: int) -> None:
        """Adds cash, which never expires. It pays when all credit is spent or reserved."""
        self._client.pay(id=self._id("top-up", customer, charge), debit="bank",
                         credit=main_account(customer), amount=cents)

    def renew_plan(self, customer: str, year: int, month: int, cents: int) -> None:
        """Call it when the month's subscription is paid. The credit ends with the month.

        A second call for a month gives no credit: it counts as a retry, or is refused if its
        amount differs. Book an upgrade, or a payment after a chargeback, with `sell_pack` under
        the id of its own charge.
        """
        self._sell("plan", customer, f"{year}-{month:02}", cents,
                   datetime(year, month, 2, tzinfo=ZONE))

    def sell_pack(self, customer: str, charge: str, cents: int, until: datetime) -> None:
        """The end is rounded up to a month, so that the packs of a month share an account."""
        self._sell("pack", customer, charge, cents, until)

    def promote(self, customer: str, code: str, cents: int, until: datetime) -> None:
        running = len(self._credit(main_account(customer), "promotion"))
        self._grant("promotion", customer, code, cents,
                    until if running < EXACT_PROMOTIONS_MAX else _month_end(until))

    def add_team(self, customer: str, team: str, fingerprint: str, monthly_cents: int) -> None:
        """The team's key, from `new_key`, can only reserve and pay within this budget."""
        name = _team_id(customer, team)
        self._client.user.create(id=name, role="read", fingerprint=fingerprint, rate=TEAM_RATE)
        self._client.mandate.create(id=name, holder=name, debit=main_account(customer),
                                    credit=USAGE, currency=CURRENCY, max=monthly_cents,
                                    per="month", restores=True)

    def set_budget(self, customer: str, team: str, monthly_cents: int) -> None:
        """What the team has spent this month stays counted."""
        self._client.mandate.update(id=_team_id(customer, team), max=monthly_cents)

    def reserve(self, customer: str, request: Request, estimate: int,
                team: Client | None = None) -> None:
        """Raises `Refused` if the request must not run. `team` is a client with a team's key."""
        main = main_account(customer)
        hold, hold_id = self._hold(request)
        if hold and hold["legs"][-1]["debit"] != main:
            raise Refused(f"another customer has the request {request!r}: name each request with "
                          "a pair (customer, name)", "idempotency_mismatch")
        if hold and hold["status"] == "expired" and not self._find("settle", request)[0]:
            hold = None  # its worker has died, so the request starts again
        if not hold and (debt := self._repay(main)):
            raise Refused(f"{main} owes {debt} cents", "insufficient_funds")
        # This catches a debt that arises just now. A team's key may not test the balance.
        guard: dict[str, Any] = {} if team else {"conditions": [{"account": main, "min": 0}]}
        (team or self._client).reserve(
            id=hold["id"] if hold else hold_id, debit=main, credit=USAGE, amount=estimate or 1,
            use_expiring=True, hold_seconds=REQUEST_SECONDS_MAX, **guard)

    def settle(self, request: Request, cost: int, used_at: datetime | None = None) -> None:
        """The work is done, so its cost is charged even above the estimate or after a timeout.

        `used_at` dates the revenue, unless that period is closed. It revives no expired credit.
        """
        if cost == 0:
            self.cancel(request)
            return
        hold = self._get("reserve", request)
        done, charge_id = self._find("settle", request)
        try:
            self._client.capture_amount(
                id=charge_id, amount=cost, force=True,
                capture=done["original"] if done else hold["id"],
                effective_at=done.get("effective_at") if done else used_at)
        except Refused as refusal:
            if refusal.code != "period_closed" or not used_at:
                raise
            self.settle(request, cost)
        self._repay(hold["legs"][-1]["debit"])

    def cancel(self, request: Request) -> None:
        """Ends a request that has cost nothing."""
        hold = self._get("reserve", request)
        try:
            self._client.release(id=self._id("cancel", hold["id"]), release=hold["id"])
        except Refused as refusal:
            if refusal.code != "hold_ended" or self._find("settle", request)[0]:
                raise
        self._repay(hold["legs"][-1]["debit"])

    def refund(self, request: Request, ticket: str, cents: int) -> None:
        """Returns cash first, and then credit. Credit that has ended expires again at once."""
        if cents != 0:
            charge = self._get("settle", request)
            self._client.refund_amount(id=self._id("refund", request, ticket), amount=cents,
                                       refund=charge["id"])
            self._repay(charge["legs"][-1]["debit"])

    def charge_back(self, customer: str, charge: str, cents: int, kind: str = "pack") -> None:
        """Takes a purchase back, once. What was used of it comes from cash, or becomes a debt.

        `kind` can also be "top-up", or "plan" with a month such as "2100-01" as `charge`.
        """
        main, bought = main_account(customer), self._get(kind, customer, charge)["legs"][0]
        if not 0 < cents <= bought["amount"]:
            raise ValueError(f"cannot charge back {cents} of {bought['amount']} cents")
        for races_left in reversed(range(RACES_MAX)):
            entries = self._client.account.get(id=CHARGEBACKS)["entries"]
            done, unused_id = self._find("chargeback", kind, customer, charge)
            if done:
                if sum(leg["amount"] for leg in done["legs"]) != cents:
                    raise Refused(f"{charge!r} has another chargeback", "idempotency_mismatch")
                break
            sources = [] if kind == "top-up" else [self._unused(bought["credit"])]
            try:
                self._client.pay(id=unused_id, force=True,
                                 reference=f"chargeback {bought['credit']} {unused_id}",
                                 legs=_take(cents, [*sources, (main, cents)], CHARGEBACKS),
                                 conditions=[{"account": CHARGEBACKS, "entries": entries}])
                break
            except Refused as refusal:
                if refusal.code not in (*RACE_CODES, "idempotency_mismatch") or not races_left:
                    raise
        self._repay(main)

    def balance(self, customer: str) -> tuple[int, int]:
        """The customer's unreserved credit and cash. Negative cash is a debt."""
        account = self._client.account.get(id=main_account(customer))
        return account.get("expiring", 0), account["posted"] - account["held"]

    def _attempt(self, name: tuple[Request, ...], number: int) -> Attempt:
        payment_id = id_from(self._namespace, json.dumps([*name, number], default=str))
        try:
            return self._client.payment.get(id=payment_id), payment_id
        except Refused as refusal:
            if refusal.code != "not_found":
                raise
            return None, payment_id

    def _find(self, *name: Request) -> Attempt:
        """The accepted payment of this name and its id, or None and the id for a new attempt.

        A refused id stays refused, so attempts are numbered. All workers arrive at the same id.
        A client can repeat a refused call without end, so this searches in steps that double.
        """
        refused, unused, unused_id = -1, 0, ""
        while not unused_id or refused + 1 < unused:
            number = (refused + unused) // 2 if unused_id else 2 * refused + 2
            payment, payment_id = self._attempt(name, number)
            if not payment:
                unused, unused_id = number, payment_id
            elif payment["status"] == "refused":
                refused = number
            else:
                return payment, payment_id
        return None, unused_id

    def _hold(self, request: Request) -> Attempt:
        """The request's newest hold and its id. After a timeout, the id is that of the next one."""
        hold, hold_id = self._find("reserve", request)
        while hold and hold["status"] == "expired":
            later, hold_id = self._find("restart", hold["id"])
            if not later:
                break
            hold = later
        return hold, hold_id

    def _id(self, *name: Request) -> str:
        return self._find(*name)[1]

    def _get(self, *name: Request) -> PaymentGetResult:
        if done := (self._hold(name[1]) if name[0] == "reserve" else self._find(*name))[0]:
            return done
        raise Refused(f"the ledger has accepted no {name[0]} for {name[-1]!r}", "payment_not_found")

    def _grant(self, kind: str, customer: str, name: str, cents: int, until: datetime) -> None:
        if cents == 0:
            return
        paid, end = kind != "promotion", _seconds(until)
        # The id is outside `customer:`, where a customer's key could open an ordinary account.
        account = f"credit:{label(customer)}:{kind}:{until.date() if paid else end}"
        done, grant_id = self._find(kind, customer, name)
        if not done:
            self._client.account.open(
                id=account, currency=CURRENCY, main=main_account(customer), pays=USAGE,
                expires_at=datetime.fromtimestamp(end, timezone.utc),
                expires_to=UNUSED if paid else PROMOTIONS)
        self._client.pay(id=grant_id, debit="bank" if paid else PROMOTIONS,
                         credit=done["legs"][0]["credit"] if done else account, amount=cents)

    def _sell(self, kind: str, customer: str, name: str, cents: int, until: datetime) -> None:
        try:
            self._grant(kind, customer, name, cents, _month_end(until))
        except Refused as refusal:
            if refusal.code != "account_expired":
                raise
            # The customer has paid, so credit that arrives after its end gets the current month.
            now = datetime.fromisoformat(refusal.data["time"]).astimezone(ZONE)
            self._grant(kind, customer, name, cents, _month_end(now.replace(day=2)))
        self._repay(main_account(customer))

    def _repay(self, main: str) -> int:
        """Repays a debt from purchased credit, and returns the debt that remains.

        A promotion must not repay it: a refund of the request would then turn it into cash.
        """
        for _ in range(RACES_MAX):
            cash = self._client.account.get(id=main)
            debt = cash["held"] - cash["posted"]
            if debt <= 0 or not cash.get("expiring"):
                return max(debt, 0)
            credit = sorted(self._credit(main, "plan") + self._credit(main, "pack"),
                            key=lambda one: (one["expires_at"], one["opened_seq"]))
            legs = _take(debt, [(one["id"], one["available"] or 0) for one in credit
                                if one["state"] == "open"], main)
            if not legs and self._client.account.get(id=main)["entries"] == cash["entries"]:
                break
            try:
                if legs:  # The condition, not the id, stops two workers from repaying twice.
                    self._client.pay(id=new_id(), legs=legs,
                                     conditions=[{"account": main, "entries": cash["entries"]}])
            except Refused as refusal:
                if refusal.code not in RACE_CODES:
                    raise
        return debt

    def _credit(self, main: str, kind: str) -> list[Account]:
        """The unexpired accounts of a kind. Plans and packs each add at most 12 accounts a year."""
        prefix = f"credit:{main.removeprefix('customer:')}:{kind}:"
        return [one for page in self._client.account.list(prefix=prefix, limit=1000).pages()
                for one in page["accounts"]
                if one.get("main") == main and one["expires_at"] > page["time"]]

    def _unused(self, account: str) -> tuple[str, int]:
        """Where the unused credit of an account is now, and how much of it."""
        credit = self._client.account.get(id=account)
        if credit["expires_at"] > credit["time"]:
            return account, credit["available"] or 0
        before_end = datetime.fromisoformat(credit["expires_at"]) - timedelta(seconds=1)
        later = self._client.payment.list(account=account, from_=before_end, to=credit["seq"])
        lapsed = sum(one["legs"][0]["amount"] for one in later if one.get("kind") == "expiry")
        taken = sum(one["legs"][0]["amount"]
                    for one in self._client.payment.list(reference_prefix=f"chargeback {account} ")
                    if one["legs"][0]["debit"] == UNUSED)
        return UNUSED, credit["posted"] - credit["held"] + lapsed - taken
