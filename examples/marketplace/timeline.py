"""Builds the timeline of each order in SQLite from the ledger's events.

A page of events and its cursor are stored in one transaction. The process can therefore stop at
any moment, and no line is lost or written twice.
"""
import re
import sqlite3

from payledger import Client, is_final_refusal
from payledger.types import Event

SCHEMA = """
CREATE TABLE IF NOT EXISTS timeline (seq INTEGER, order_number INTEGER, text TEXT);
CREATE TABLE IF NOT EXISTS cursors (id PRIMARY KEY, cursor TEXT);
"""


def describe(event: Event) -> tuple[int, str] | None:
    """The order number and its new line, or None if the event does not belong in a timeline."""
    if event["type"] == "payment.posted":
        kind = event.get("kind", "payment")
        text = {"payment": "paid", "capture": "paid", "refund": "refunded"}.get(kind, kind)
    elif event["type"] == "payment.held":
        text = "reserved"
    elif event["type"] == "payment.expired":
        text = "expired"
    elif event["type"] == "payment.refused" and is_final_refusal(event):
        text = f"declined: {event['error']['data']['code']}"
    else:
        return None
    order = re.match(r"order (\d+)", event.get("reference", event.get("original_reference", "")))
    return (int(order[1]), text) if order else None


class Timeline:
    def __init__(self, client: Client, database: sqlite3.Connection) -> None:
        self._client = client
        self._database = database
        database.executescript(SCHEMA)

    def update(self, forever: bool = False) -> None:
        """Applies all new events. With `forever`, it follows them until the client is closed."""
        (saved,) = self._database.execute("SELECT cursor FROM cursors").fetchone() or (None,)
        events = (self._client.follow(from_=0, cursor=saved) if forever
                  else self._client.event.list(from_=0, cursor=saved))
        for page in events.pages():
            with self._database:  # one transaction
                for event in page["events"]:
                    if line := describe(event):
                        self._database.execute("INSERT INTO timeline VALUES (?, ?, ?)",
                                               (event["seq"], *line))
                self._database.execute("REPLACE INTO cursors VALUES (1, ?)", (page["cursor"],))

    def of(self, number: int) -> list[str]:
        rows = self._database.execute(
            "SELECT text FROM timeline WHERE order_number = ? ORDER BY seq", (number,))
        return [text for (text,) in rows]
