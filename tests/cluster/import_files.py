"""Writes input for `payledgerd import`, imports it and restores the result."""
import json
import pathlib

from backups import Backup
from client import payment
from restricted_users import uid


def line(when, method, params):
    return json.dumps({"time": when if "T" in when else when + "T00:00:00Z", "method": method,
                       "params": params})


def pay(when, number, debit, credit, amount, **more):
    return line(when, "payment.create", payment(debit, credit, amount, id=uid(number), **more))


def imported(cluster, lines, balances=None, *arguments, to="backup", **options):
    text = lines if isinstance(lines, bytes) else "\n".join(lines).encode()
    pathlib.Path(cluster.dir, "history.jsonl").write_bytes(text)
    pathlib.Path(cluster.dir, "balances.csv").write_text(balances or "", encoding="utf-8")
    expect = () if balances is None else ("--expect", "balances.csv")
    return cluster.daemon("import", "--from", "history.jsonl", "--to", to, *expect, *arguments,
                          **options)


async def restored(run, cluster):
    Backup(cluster).restore(cluster)
    cluster.start()
    await cluster.wait_leader()
    return await run.client(cluster)
