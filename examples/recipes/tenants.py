"""Several tenants in one cluster. Each has a prefix for its accounts, and a key that owns only it.

The ledger keeps a tenant from reading or debiting another's accounts. It does not keep it from
crediting them, and references and payment ids are unique in the whole cluster. `Tenant` therefore
puts the prefix before every name. Keep the keys in your own back end.
"""
import re
from uuid import UUID

from payledger import Client, id_from, new_key


def add_tenant(admin: Client, name: str) -> str:
    """Returns the tenant's API key."""
    if not re.fullmatch("[a-z0-9-]+", name):  # with a colon, it could lie within another tenant
        raise ValueError(f"{name!r} must consist of a-z, 0-9 and -")
    key, fingerprint = new_key()
    admin.account.open(id=f"{name}:bank", currency="EUR", normal="debit")
    admin.user.create(id=name, role="pay", accounts=[f"{name}:*"], rate=1000,
                      fingerprint=fingerprint)
    return key


class Tenant:
    def __init__(self, client: Client, name: str, namespace: UUID) -> None:
        """`client` has the tenant's key."""
        self._client = client
        self._prefix = f"{name}:"
        self._namespace = namespace

    def open(self, account: str) -> None:
        self._client.account.open(id=self._prefix + account, currency="EUR")

    def pay(self, reference: str, debit: str, credit: str, cents: int, attempt: int = 1) -> None:
        name = self._prefix + reference
        self._client.pay(id=id_from(self._namespace, f"{name}:{attempt}"), reference=name,
                         debit=self._prefix + debit, credit=self._prefix + credit, amount=cents)

    def imbalance(self) -> int:
        """The tenant's trial balance: 0, unless money has crossed to or from another tenant."""
        sums = self._client.account.sum(currency="EUR", prefix=self._prefix)
        return sums["debit_normal"]["posted"] - sums["credit_normal"]["posted"]
