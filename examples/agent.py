#!/usr/bin/python3
"""An agent may spend 50.00 a day. 100 processes with its key try to spend 200.00, through all nodes
at once, and the leader is killed meanwhile: exactly 50.00 is gone. Then its mandate is ended.

    scripts/cluster up
    examples/agent.py 'var/node{id}' 127.0.0.1:2346 127.0.0.1:2347 127.0.0.1:2348

The first word says where the nodes' data is: the leader's process is found there, and KILLED. It
pays in a currency of its own (DEMO), between new accounts. A closed cluster needs an
administrator's key in PAYLEDGER_KEY.
"""
import collections
import hashlib
import http.client
import itertools
import json
import multiprocessing
import os
import pathlib
import secrets
import signal
import sys
import time
import urllib.error
import urllib.request
import uuid

PROCESSES, PAYMENTS, PRICE, ALLOWANCE = 100, 8, 25, 5000
PATIENCE_S = 60


def call(nodes, key, method, **params):
    """The reply. The same request goes to node after node until one says for good."""
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
    headers = {"Content-Type": "application/json"}
    if key:
        headers["Authorization"] = f"Bearer {key}"
    deadline, turns = time.monotonic() + PATIENCE_S, itertools.cycle(nodes)
    while time.monotonic() < deadline:
        request = urllib.request.Request(f"http://{next(turns)}/v1", body, headers)
        try:
            with urllib.request.urlopen(request, timeout=10) as answer:
                reply = json.load(answer)
            if "result" in reply or not reply["error"]["data"]["retryable"]:
                return reply
        except urllib.error.HTTPError as error:
            if error.code == 401:
                return json.load(error)
        except (OSError, http.client.HTTPException):
            pass  # the node is gone, perhaps after it took the payment: the next one knows
        time.sleep(0.2)
    sys.exit(f"{method}: no node has answered")


def result(nodes, method, **params):
    reply = call(nodes, os.environ.get("PAYLEDGER_KEY"), method, **params)
    if "error" in reply:
        sys.exit(f"{method}: {reply['error']['message']}")
    return reply["result"]


def buy(nodes, key, owner, amount):
    """("posted", the day) or (the refusal's code, its message)."""
    reply = call(nodes, key, "payment.create", id=str(uuid.uuid4()), debit=owner,
                 credit=f"{owner}:shop", amount=str(amount))
    if "result" in reply:
        return "posted", reply["result"]["time"][:10]
    return reply["error"]["data"]["code"], reply["error"]["message"]


def spend(nodes, key, owner, start, outcomes):
    start.wait()
    for _ in range(PAYMENTS):
        outcomes.put(buy(nodes, key, owner, PRICE))


def hire(nodes, owner):
    """Gives the agent's key. Only the mandate stops it: the account has no limit."""
    key = "plk1_" + secrets.token_urlsafe(32)
    result(nodes, "currency.create", code="DEMO", scale=2)
    result(nodes, "account.open", id=owner, currency="DEMO", overdraft="unlimited")
    result(nodes, "account.open", id=f"{owner}:shop", currency="DEMO")
    result(nodes, "user.create", id=f"{owner}:bot", role="read",
           fingerprint=hashlib.sha256(key.encode()).hexdigest())
    result(nodes, "mandate.create", id=f"{owner}:daily", holder=f"{owner}:bot", debit=owner,
           credit=f"{owner}:shop", currency="DEMO", max=str(ALLOWANCE), per="day")
    return key


def main(data, *nodes):
    owner = f"demo-{secrets.token_hex(4)}"
    key = hire(nodes, owner)
    leader = result(nodes, "cluster.status")["leader"]
    pid = int(pathlib.Path(data.replace("{id}", str(leader)), "lock").read_text("ascii"))
    if "payledgerd" not in pathlib.Path(f"/proc/{pid}/cmdline").read_text("utf-8"):
        sys.exit(f"{data} is not the data of a running cluster")
    start, outcomes = multiprocessing.Event(), multiprocessing.Queue()
    for number in range(PROCESSES):
        first = number % len(nodes)
        multiprocessing.Process(target=spend, daemon=True, args=(
            nodes[first:] + nodes[:first], key, owner, start, outcomes)).start()
    start.set()
    told = collections.Counter()
    for count in range(PROCESSES * PAYMENTS):
        told[outcomes.get(timeout=2 * PATIENCE_S)] += 1
        if count == 0:
            os.kill(pid, signal.SIGKILL)
            print(f"killed the leader, node {leader}")
    for (code, detail), count in told.items():
        print(f"{count} {code}: {detail}")
    days = [count * PRICE for (code, _), count in told.items() if code == "posted"]
    gone = -int(result(nodes, "account.get", id=owner)["posted"])
    print(f"gone: {gone // 100}.{gone % 100:02}")
    result(nodes, "mandate.end", id=f"{owner}:daily")
    code, _ = buy(nodes, key, owner, 1)
    print(f"the mandate is ended; the next cent: {code}")
    # Who runs this across midnight (UTC) sees a second day's allowance.
    if gone != sum(days) or max(days) != ALLOWANCE or code != "not_allowed":
        sys.exit("THAT IS WRONG")


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])
