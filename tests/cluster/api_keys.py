"""Turns authentication on and creates API keys with the payledger command."""
import asyncio
import json
import os

from command_line import pay_tool

KEY_FILE = os.path.join(".config", "payledger", "key")


def own_key(cluster):
    """That which `payledger access close` has left for whoever called it."""
    with open(os.path.join(cluster.dir, KEY_FILE), encoding="ascii") as file:
        return file.read().strip()


def close(cluster):
    """Closes the cluster as the README does; the tests' own questions go on as administrator."""
    done = pay_tool(cluster, "access", "close")
    cluster.key = own_key(cluster)
    return done.stdout


def new_user(cluster, user, *options):
    """Returns its key."""
    key = pay_tool(cluster, "user", "create", user, *options).stdout.strip()
    assert key.startswith("plk1_") and "\n" not in key, key
    return key


async def posted_code(cluster, number, key, method="ledger.info", params=None):
    """(HTTP status, code of the error or None) of one request with this key."""
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params or {}})
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {key}" if key else ""}
    if not key:
        headers = {"Content-Type": "application/json"}
    keep, cluster.key = cluster.key, None
    try:
        status, _, text = await asyncio.to_thread(cluster.http, number, "POST", "/v1", body,
                                                  headers, 8)
    finally:
        cluster.key = keep
    return status, json.loads(text).get("error", {}).get("data", {}).get("code")
