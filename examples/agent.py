#!/usr/bin/python3
"""Shows that the ledger enforces an allowance across processes, nodes and a leader crash.

An agent may spend 50.00 a day. 100 processes with its key try to spend 200.00 while this program
KILLS THE LEADER, and exactly 50.00 is spent. Run it only on a test cluster. It creates its own
currency (DEMO) and accounts. If the cluster requires a key, PAYLEDGER_KEY must be an admin's.
"""
import argparse
import collections
import multiprocessing
import os
import secrets
import signal
import sys
from functools import partial
from pathlib import Path

from payledger import Client, Refused, format_amount, new_id, new_key

PROCESSES, PAYMENTS, PRICE, ALLOWANCE, SCALE = 100, 800, 25, 5000, 2
TIMEOUT = 60


def hire(admin: Client, owner: str) -> str:
    """Returns the agent's key. The account has no limit, so only the mandate stops the agent."""
    key, fingerprint = new_key()
    admin.currency.create(code="DEMO", scale=SCALE)
    admin.account.open(id=owner, currency="DEMO", overdraft="unlimited")
    admin.account.open(id=f"{owner}:shop", currency="DEMO")
    admin.user.create(id=f"{owner}:bot", role="read", fingerprint=fingerprint)
    admin.mandate.create(id=f"{owner}:daily", holder=f"{owner}:bot", debit=owner,
                         credit=f"{owner}:shop", currency="DEMO", max=ALLOWANCE, per="day")
    return key


def buy(nodes: list[str], key: str, owner: str, amount: int) -> tuple[str, str]:
    """Returns "posted" and the day, or the code and message of the refusal."""
    with Client.with_key(key, nodes, timeout=TIMEOUT) as agent:  # each starts at a random node
        try:
            paid = agent.pay(id=new_id(), debit=owner, credit=f"{owner}:shop", amount=amount)
        except Refused as error:
            return error.code, str(error)
    return "posted", paid["time"][:10]


def leader_process(admin: Client, data: str) -> int:
    lock = Path(data.replace("{id}", str(admin.cluster.status()["leader"])), "lock")
    pid = int(lock.read_text("ascii"))
    if "payledgerd" not in Path(f"/proc/{pid}/cmdline").read_text("utf-8"):
        sys.exit(f"{data} is not the data of a running cluster")
    return pid


def demonstrate(admin: Client, data: str, nodes: list[str]) -> None:
    owner = f"demo-{secrets.token_hex(4)}"
    agent_buys = partial(buy, nodes, hire(admin, owner), owner)
    leader = leader_process(admin, data)
    with multiprocessing.Pool(PROCESSES) as pool:
        results = pool.imap_unordered(agent_buys, [PRICE] * PAYMENTS)
        outcomes = collections.Counter([next(results)])
        os.kill(leader, signal.SIGKILL)
        print("killed the leader")
        outcomes.update(results)
    for (code, detail), count in outcomes.items():
        print(f"{count} {code}: {detail}".removesuffix(f" ({code})"))
    spent = -admin.account.get(id=owner)["posted"]
    print("spent:", format_amount(spent, SCALE))

    admin.mandate.end(id=f"{owner}:daily")
    last, _ = agent_buys(1)
    print("after the mandate has ended:", last)
    # A run across midnight (UTC) gets a second day's allowance.
    days = [count * PRICE for (code, _), count in outcomes.items() if code == "posted"]
    if spent != sum(days) or max(days) != ALLOWANCE or last != "not_allowed":
        sys.exit("the ledger did not enforce the allowance")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", help="the data directories of the nodes, such as 'var/node{id}'")
    parser.add_argument("nodes", nargs="+", help="the addresses of all nodes")
    args = parser.parse_args()
    with Client(args.nodes, timeout=TIMEOUT) as admin:
        demonstrate(admin, args.data, args.nodes)


if __name__ == "__main__":
    main()
