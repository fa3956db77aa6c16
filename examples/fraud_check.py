#!/usr/bin/python3
"""Approves each payment that waits for it, unless it goes to an account of a list.

    PAYLEDGER_KEY=plk1_... examples/fraud_check.py blocked.txt 127.0.0.1:2346 127.0.0.1:2347

It keeps nothing: the ledger knows what waits, and to say the same twice does no harm. So it may be
killed at any moment, and several may run at once. While none runs, payments wait and are then refused.
"""
import http.client
import itertools
import json
import os
import sys
import time
import urllib.error
import urllib.request

TIMEOUT_S = 10  # above the nodes' request_timeout_ms, far below the rule's time: a node may hang
PAUSE_S = 0.2


def is_fraud(payment, path):
    """Your own judgement goes here: the payment has its legs, reference and metadata."""
    try:
        with open(path, encoding="utf-8") as file:
            blocked = file.read().split()
    except OSError as error:
        sys.exit(f"{path}: {error.strerror}")  # no other node helps, and nothing is approved blindly
    return any(leg["credit"] in blocked for leg in payment["legs"])


def call(node, method, **params):
    """The result; None after an error that is final."""
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
    headers = {"Content-Type": "application/json", "Authorization": "Bearer " + os.environ["PAYLEDGER_KEY"]}
    with urllib.request.urlopen(urllib.request.Request(f"http://{node}/v1", body, headers), timeout=TIMEOUT_S) as file:
        answer = json.load(file)
    if "error" in answer:
        if answer["error"]["data"]["retryable"]:
            raise ConnectionError(answer["error"]["message"])
        print(f"{method} {params.get('id', '')}: {answer['error']['message']}", file=sys.stderr)
    return answer.get("result")


def judge(node, payments, path):
    for payment in payments:
        result = call(node, "payment.reject" if is_fraud(payment, path) else "payment.approve", id=payment["id"])
        if result is not None:  # else it was too late, or it waits for somebody else
            print(payment["id"], result["status"], flush=True)


def serve(node, path):
    """What waits already, then what comes: the events begin where the list was first read."""
    page = call(node, "payment.list", status="pending")
    begin = {"from": page["seq"]}
    judge(node, page["payments"], path)
    while page["cursor"] is not None:
        page = call(node, "payment.list", status="pending", cursor=page["cursor"])
        judge(node, page["payments"], path)
    while True:
        page = call(node, "event.list", types=["payment.pending"], wait=True, cursor=page["cursor"], **begin)
        judge(node, page["events"], path)


def main(path, *nodes):
    for node in itertools.cycle(nodes):
        try:
            serve(node, path)
        except (OSError, http.client.HTTPException) as error:
            if isinstance(error, urllib.error.HTTPError) and error.code == 401:
                sys.exit(f"{node}: the key is not known")
            print(f"{node}: {error}", file=sys.stderr)  # the next one knows as much
            time.sleep(PAUSE_S)


if __name__ == "__main__":
    if len(sys.argv) < 3 or "PAYLEDGER_KEY" not in os.environ:
        sys.exit(__doc__)
    main(*sys.argv[1:])
