#!/usr/bin/python3
"""Keeps a copy of all balances in a SQLite file, from the ledger's events alone.

The cursor is stored in the same transaction as the balances, so the program can be killed at any
moment and continues where it stopped. It copies the accounts that PAYLEDGER_KEY can read.
"""
import argparse
import sqlite3
import sys

from payledger import Client, LedgerError
from payledger.types import LegResult

# A balance can have 38 digits, which is too many for a SQLite integer.
SCHEMA = """
CREATE TABLE IF NOT EXISTS balances (account TEXT PRIMARY KEY, posted TEXT, currency TEXT);
CREATE TABLE IF NOT EXISTS cursors (id PRIMARY KEY, cursor TEXT);
"""


def store(database: sqlite3.Connection, leg: LegResult) -> None:
    for account, balance in ((leg["debit"], leg.get("debit_balance")),
                             (leg["credit"], leg.get("credit_balance"))):
        if balance is not None:  # None if the account is not visible to the key
            database.execute("REPLACE INTO balances VALUES (?, ?, ?)",
                             (account, str(balance), leg["currency"]))


def copy(client: Client, database: sqlite3.Connection) -> None:
    database.executescript(SCHEMA)
    (saved,) = database.execute("SELECT cursor FROM cursors").fetchone() or (None,)
    for page in client.follow(from_=0, cursor=saved).pages():
        with database:  # one transaction
            for event in page["events"]:
                if event["type"] == "payment.posted":  # no other event moves money
                    for leg in event["legs"]:
                        store(database, leg)
            database.execute("REPLACE INTO cursors VALUES (1, ?)", (page["cursor"],))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("database", help="the SQLite file")
    parser.add_argument("nodes", nargs="*", help="default: PAYLEDGER_NODES")
    args = parser.parse_args()
    with Client(args.nodes or None) as client:
        try:
            copy(client, sqlite3.connect(args.database))
        except LedgerError as error:  # a revoked key or another ledger's cursor, never an outage
            sys.exit(str(error))


if __name__ == "__main__":
    main()
