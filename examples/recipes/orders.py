"""Keeps an order table and the ledger in step, without a distributed transaction.

The order is committed with its payment id before anything is sent. `settle` then sends every
undecided order and stores the outcome. A crash at any point only delays this, because a payment
that is sent again returns its recorded outcome. Call `settle` after `place`, and from a timer.
"""
import sqlite3

from payledger import Client, OutcomeUnknown, Pending, Refused, Unavailable, new_id


class Orders:
    def __init__(self, client: Client, database: sqlite3.Connection) -> None:
        self._client = client
        self._database = database
        database.execute("""CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY,
            buyer TEXT, seller TEXT, cents INTEGER, payment TEXT, state TEXT, reason TEXT)""")

    def place(self, number: int, buyer: str, seller: str, cents: int) -> None:
        with self._database:
            self._database.execute("INSERT INTO orders VALUES (?, ?, ?, ?, ?, 'paying', NULL)",
                                   (number, buyer, seller, cents, new_id()))

    def try_again(self, number: int) -> None:
        """A refused id stays refused. Only a declined order may get a new one."""
        with self._database:
            self._database.execute("UPDATE orders SET payment = ?, state = 'paying' "
                                   "WHERE number = ? AND state = 'declined'", (new_id(), number))

    def settle(self) -> None:
        for number, buyer, seller, cents, payment in self._database.execute(
                "SELECT number, buyer, seller, cents, payment FROM orders WHERE state = 'paying'"
                ).fetchall():
            try:
                self._client.pay(id=payment, reference=f"order {number}", debit=buyer,
                                 credit=seller, amount=cents)
                state, reason = "paid", None
            except (OutcomeUnknown, Unavailable):
                return  # the next call continues
            except Pending:
                continue
            except Refused as error:
                # Without a record, an earlier attempt may have paid. So has the payment that owns
                # the reference, for example after the table was restored from a backup.
                final = error.data.get("recorded") and error.code != "reference_conflict"
                state, reason = "declined" if final else "review", error.code
            with self._database:  # a slower process must not overwrite a newer attempt
                self._database.execute(
                    "UPDATE orders SET state = ?, reason = ? WHERE number = ? AND payment = ?",
                    (state, reason, number, payment))

    def differences(self) -> set[str]:
        """The references of orders that only one side has as paid. Run it after a restore."""
        ledger = {(one["reference"], one["id"])
                  for one in self._client.payment.list(reference_prefix="order ")
                  if one["status"] == "posted"}
        table = set(self._database.execute(
            "SELECT 'order ' || number, payment FROM orders WHERE state = 'paid'"))
        return {reference for reference, _ in ledger ^ table}
