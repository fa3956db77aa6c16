"""The money of a marketplace: buyers' wallets, sellers' earnings, a fee, and the tax on that fee.

Every operation is safe to repeat, because its payment id is derived from a name that the caller
already has, such as the order number. After a crash, `OutcomeUnknown` or `Unavailable`, call it
again with the same arguments. A refused id stays refused, so after `Refused`, remove the cause and
call it with the next `attempt`. All attempts share one reference, so at most one of them posts.
"""
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import datetime
from uuid import UUID

from payledger import Client, Refused, format_amount, id_from, parse_amount
from payledger.types import Leg

CURRENCY, SCALE = "EUR", 2
FEE_PERCENT = 10
TAX_PERCENT = 19  # of the fee
HOLD_SECONDS = 7 * 24 * 3600
PAYOUT_CENTS_MAX = 10_000_000


@dataclass(frozen=True)
class Order:
    number: int
    buyer: str
    seller: str
    prices: Mapping[str, str]  # by item, such as {"lamp": "19.99"}

    def shares(self, items: Collection[str]) -> list[int]:
        """The seller's share, the fee and the tax of these items, in cents.

        Each item is rounded by itself, so the captures of all items add up to the hold exactly.
        """
        prices = [parse_amount(self.prices[item], SCALE) for item in set(items)]
        fees = [price * FEE_PERCENT // 100 for price in prices]
        tax = sum(fee * TAX_PERCENT // 100 for fee in fees)
        return [sum(prices) - sum(fees) - tax, sum(fees), tax]

    def legs(self) -> list[Leg]:
        payees = (f"seller:{self.seller}", "fees", "tax")
        return [{"debit": f"wallet:{self.buyer}", "credit": payee, "amount": amount}
                for payee, amount in zip(payees, self.shares(self.prices)) if amount != 0]

    def amounts(self, items: Collection[str]) -> list[int]:
        """The part of each leg that belongs to these items."""
        return self.shares(items)[:len(self.legs())]  # a cheap order has no tax, or no fee either


class Marketplace:
    def __init__(self, client: Client, namespace: UUID) -> None:
        """`namespace` is a random UUID from your configuration. Keep it secret and unchanged."""
        self._client = client
        self._namespace = namespace

    def set_up(self) -> None:
        self._client.currency.create(code=CURRENCY, scale=SCALE)
        self._client.account.open(id="bank", currency=CURRENCY, normal="debit")
        self._client.account.open(id="fees", currency=CURRENCY)
        self._client.account.open(id="tax", currency=CURRENCY)

    def add_buyer(self, buyer: str, customer_number: int) -> None:
        self._client.account.open(id=f"wallet:{buyer}", currency=CURRENCY,
                                  metadata={"customer": customer_number})

    def add_seller(self, seller: str) -> None:
        self._client.account.open(id=f"seller:{seller}", currency=CURRENCY)

    def available(self, account: str) -> str:
        cents = self._client.account.get(id=account)["available"]
        return "unlimited" if cents is None else format_amount(cents, SCALE)

    def owed_to_buyers(self, at: datetime | None = None) -> str:
        """The money in all wallets, now or at a past time such as the end of a month."""
        sums = self._client.account.sum(currency=CURRENCY, prefix="wallet:", at=at)
        return format_amount(sums["credit_normal"]["posted"], SCALE)

    def top_up(self, charge: str, buyer: str, amount: str, attempt: int = 1) -> None:
        """Credits a card charge to a wallet. `charge` is the card processor's id."""
        name = f"charge {charge}"
        self._client.pay(id=self._id(name, attempt), reference=name, debit="bank",
                         credit=f"wallet:{buyer}", amount=parse_amount(amount, SCALE))

    def sell(self, order: Order, attempt: int = 1) -> None:
        """Pays the seller, the fee and the tax at once, or none of them."""
        name = f"order {order.number}"
        self._client.pay(id=self._id(name, attempt), reference=name, legs=order.legs(),
                         metadata={"items": sorted(order.prices)})

    def reserve(self, order: Order, attempt: int = 1) -> bool:
        """Holds the price until the order ships. Returns False if that hold has since ended."""
        name = f"order {order.number} hold"
        try:
            self._client.reserve(id=self._id(name, attempt), reference=name, legs=order.legs(),
                                 hold_seconds=HOLD_SECONDS)
        except Refused as error:
            if error.code != "hold_ended":
                raise
            return False
        return True

    def ship(self, order: Order, item: str, attempt: int = 1) -> None:
        """Charges for one shipped item of a reserved order. The rest of the money stays held."""
        name = f"order {order.number} ship {item}"
        hold = self._client.payment.get(reference=f"order {order.number} hold")
        self._client.capture_amount(id=self._id(name, attempt), reference=name, capture=hold["id"],
                                    amounts=order.amounts([item]), keep=True)

    def cancel(self, order: Order, attempt: int = 1) -> None:
        """Frees the money that is still held for items that will not ship."""
        name = f"order {order.number} cancel"
        hold = self._client.payment.get(reference=f"order {order.number} hold")
        self._client.release(id=self._id(name, attempt), reference=name, release=hold["id"])

    def refund(self, order: Order, case: str, amount: str, shipped: str | None = None,
               attempt: int = 1) -> None:
        """Returns part of a sale, or of the charge for the item `shipped`.

        `case` is the id of the return or complaint. The ledger divides the amount among the
        seller, the fee and the tax, and refuses more than is left of the charge.
        """
        name = f"order {order.number} refund {case}"
        charge = f"order {order.number}" + (f" ship {shipped}" if shipped else "")
        self._client.refund_amount(id=self._id(name, attempt), reference=name,
                                   refund=self._client.payment.get(reference=charge)["id"],
                                   amount=parse_amount(amount, SCALE))

    def pay_out(self, seller: str, period: str, amount: str, attempt: int = 1) -> None:
        """Takes a payout from a seller's earnings. Send the bank transfer after this returns."""
        name = f"payout {seller} {period}"
        self._client.pay(id=self._id(name, attempt), reference=name, debit=f"seller:{seller}",
                         credit="bank", amount=parse_amount(amount, SCALE))

    def pay_out_all(self, seller: str, period: str, attempt: int = 1) -> str:
        """Takes all of a seller's earnings, up to the bank's limit, and returns the amount."""
        name = f"payout {seller} {period}"
        paid = self._client.pay(id=self._id(name, attempt), reference=name, up_to=True,
                                debit=f"seller:{seller}", credit="bank", amount=PAYOUT_CENTS_MAX)
        return format_amount(paid["legs"][0]["amount"], SCALE)

    def _id(self, name: str, attempt: int) -> str:
        return id_from(self._namespace, f"{name}:{attempt}")
