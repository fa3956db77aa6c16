"""The users, mandates and rules of the loads under limits. No load reaches their limits."""

import hashlib
from collections.abc import Sequence

Call = tuple[str, dict[str, object]]  # a method and its parameters
# The key of the paying user. The ledgers that know it are temporary and listen on loopback.
KEY = "plk1_" + "A" * 43
HIGH = str(10 ** 18)


def user(name: str, accounts: Sequence[str], **more: object) -> Call:
    return "user.create", {"id": name, "role": "pay", "accounts": accounts,
                           "fingerprint": hashlib.sha256(KEY.encode()).hexdigest(), **more}


def limit(name: str, debit: str, credit: str, per: str = "day", **more: object
          ) -> dict[str, object]:
    return {"id": name, "debit": debit, "credit": credit, "currency": "EUR", "max": HIGH,
            "per": per, **more}


def rule(name: str, debit: str, credit: str, per: str = "day", **more: object) -> Call:
    return "rule.create", limit(name, debit, credit, per, **more)


def mandate(name: str, holder: str, debit: str, credit: str) -> Call:
    return "mandate.create", limit(name, debit, credit, holder=holder)


def guide(customers: str = "customer:*", sellers: str = "seller:*") -> list[Call]:
    """As in docs/guides/limits-and-approvals.md, without `check`, plus two tiers' limits."""
    return [
        user("app", sorted({customers, sellers, "fees", "vat"}), may=["close", "force", "tier"]),
        ("user.create", {"id": "bot", "role": "pay"}),
        ("user.create", {"id": "till", "role": "pay"}),
        ("user.create", {"id": "ann", "role": "read", "accounts": ["*"]}),
        mandate("top-ups", "app", "bank", customers),
        mandate("payouts", "app", sellers, "bank"),
        mandate("bot-daily", "bot", "customer:7", "seller:9"),
        mandate("till", "till", customers, "seller:9"),
        mandate("goodwill", "ann", sellers, customers),
        mandate("chargebacks", "app", customers, "bank"),
        rule("cap", customers, sellers),
        rule("large", sellers, "bank", "payment", approvers=["ann"]),
        *(rule(tier or "basic", customers, "*", "month", tier=tier, restores=True,
               exempt_forced=True, counts_all_tiers=True) for tier in ("", "verified"))]


def cards() -> list[Call]:
    """As in examples/cards/programme.go."""
    return [
        user("issuer", ["card:*", "network", "suspense", "corrections", "messages:received",
                        "messages:handled"], may=["force_pay", "freeze", "tier"]),
        *(rule(tier, "card:*", "network", "month", tier=tier, restores=True, counts_forced=True,
               counts_all_tiers=True) for tier in ("basic", "verified")),
        *(rule(f"from-{source.removesuffix(':*')}", source, "card:*")
          for source in ("network", "suspense", "corrections", "card:*"))]
