"""Card disputes. The processor takes the money when a dispute opens, and returns it if you win.

The seller pays as much as it has, and the platform's account `reserve` pays the rest. A lost
dispute needs no further payment. Each call is safe to repeat.
"""
from uuid import UUID

from payledger import Client, id_from


def open_dispute(client: Client, namespace: UUID, case: str, seller: str, cents: int,
                 attempt: int = 1) -> int:
    """Returns the part that the reserve paid. After `Refused`, use the next `attempt`."""
    name = f"dispute {case}"
    paid = client.pay(id=id_from(namespace, f"{name}:{attempt}"), reference=name, total=cents,
                      legs=[{"debit": payer, "credit": "bank", "amount": cents, "up_to": True}
                            for payer in (seller, "reserve")])
    return paid["legs"][1]["amount"]


def win_dispute(client: Client, namespace: UUID, case: str, attempt: int = 1) -> None:
    """A refund returns to the seller and to the reserve exactly what each paid, at most once."""
    name = f"dispute {case} won"
    client.refund_all(id=id_from(namespace, f"{name}:{attempt}"), reference=name,
                      refund=client.payment.get(reference=f"dispute {case}")["id"])
