#!/usr/bin/python3
"""A client of your own, with nothing but what Python brings.

    examples/pay.py alice shop 1999 127.0.0.1:2346 127.0.0.1:2347 127.0.0.1:2348

The amount is in minor units: 1999 is 19.99 EUR. What makes it safe is three rules: the payment has its
id before it is sent for the first time; where nobody knows what became of it, the same request goes
out again, to any node; and an error that is not retryable is final. Its key is PAYLEDGER_KEY.
"""
import http.client
import json
import os
import sys
import time
import urllib.error
import urllib.request
import uuid

TIMEOUT_S = 10
KEY = os.environ.get("PAYLEDGER_KEY")  # a closed cluster wants one
LOGIN = {} if KEY is None else {"Authorization": "Bearer " + KEY}


def ask(node, method, params):
    """One request to one node: the whole reply."""
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
    request = urllib.request.Request(f"http://{node}/v1", body,
                                     {"Content-Type": "application/json", **LOGIN})
    with urllib.request.urlopen(request, timeout=TIMEOUT_S) as answer:
        return json.load(answer)


def call(nodes, method, params):
    """The result; asks again until somebody says for good what became of it."""
    while True:
        for node in nodes:
            try:
                reply = ask(node, method, params)
            except (OSError, http.client.HTTPException) as error:
                if isinstance(error, urllib.error.HTTPError) and error.code in (401, 403):
                    sys.exit(f"{node}: {error.read().decode()}")  # no waiting mends a key
                # The node is gone, perhaps after it took the payment: the next one knows.
                print(f"{node}: {error}", file=sys.stderr)
                continue
            if "result" in reply:
                return reply["result"]
            if not reply["error"]["data"]["retryable"]:
                sys.exit(reply["error"]["message"])
        time.sleep(0.2)


def main(debit, credit, amount, *nodes):
    payment = {"id": str(uuid.uuid4()), "debit": debit, "credit": credit, "amount": amount}
    print(payment["id"], flush=True)  # who is killed now can ask payment.get for it
    result = call(nodes, "payment.create", payment)
    if result["status"] == "pending":  # only under a rule with approvers
        sys.exit("not paid yet: it waits for approval")
    for row in result["balances"]:
        print(row["account"], row["posted"])


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
