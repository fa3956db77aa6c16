#!/usr/bin/python3
"""Keeps a copy of all balances in a SQLite file, from the ledger's events alone.

    examples/balances.py balances.db 127.0.0.1:2346 127.0.0.1:2347 127.0.0.1:2348

The cursor is written in the same transaction as what was made of the event. So this may be killed at
any moment, or begun again on another node: it goes on where it was, and misses nothing. With a key
in PAYLEDGER_KEY it keeps the balances that this key sees.
"""
import http.client
import json
import os
import sqlite3
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

SILENCE_S = 60  # then the connection may be dead: the next one begins where this one ended
KEY = os.environ.get("PAYLEDGER_KEY")  # a closed cluster wants one
LOGIN = {} if KEY is None else {"Authorization": "Bearer " + KEY}


def events(node, cursor):
    """Yields the events behind the cursor as they come; None: from the beginning."""
    fields = {"from": 0} if cursor is None else {"cursor": cursor}
    url = f"http://{node}/v1/events?{urllib.parse.urlencode(fields)}"
    request = urllib.request.Request(url, headers=LOGIN)
    with urllib.request.urlopen(request, timeout=SILENCE_S) as answer:
        for line in answer:
            if line.endswith(b"\n"):  # else the stream has ended before the line did
                yield json.loads(line)


def keep(database, event):
    """Balances have up to 38 digits: they are kept as text, never as floating-point numbers."""
    with database:  # one transaction
        if event["type"] == "payment.posted":  # no other event moves money
            for leg in event["legs"]:
                for side in ("debit", "credit"):
                    if f"{side}_balance" in leg:  # else the key does not see this account
                        database.execute("REPLACE INTO balances VALUES (?, ?, ?)",
                                         (leg[side], leg[f"{side}_balance"], leg["currency"]))
        database.execute("REPLACE INTO cursors VALUES (1, ?)", (event["cursor"],))


def main(path, *nodes):
    database = sqlite3.connect(path)
    database.execute("CREATE TABLE IF NOT EXISTS balances (account PRIMARY KEY, posted, currency)")
    database.execute("CREATE TABLE IF NOT EXISTS cursors (id PRIMARY KEY, cursor)")
    while True:
        for node in nodes:
            row = database.execute("SELECT cursor FROM cursors").fetchone()
            try:
                for event in events(node, row and row[0]):
                    keep(database, event)
            except urllib.error.HTTPError as error:
                if error.code < 500:  # a wrong key, or another ledger's cursor: somebody must look
                    sys.exit(f"{node}: {error.read().decode()}")
            except (OSError, http.client.HTTPException):
                pass  # the node ended, or was silent: the next one knows as much
            time.sleep(0.2)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
