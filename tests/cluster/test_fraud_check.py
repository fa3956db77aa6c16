"""examples/fraud_check.py understands its list or stops. It never approves on a guess."""
import asyncio
import contextlib
import subprocess

from client import payment
from cluster import wait_until
from dev_node import december
from example_programs import example
from harness import case
from restricted_users import key_of, user_params

MULES, HONEST = ("mule:1", "mule:2"), ("shop", "mule", "mules:1")
PLAIN = "mule:1\r\nmule:2\r\n"
UNDERSTOOD = [
    *(("\ufeff" + PLAIN).encode(name)
      for name in ("utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be")),
    b"mule:1\rmule:2", b"\n mule:1\t\n\nmule:2\xc2\xa0\n", b'"mule:1"\n "mule:2"\n', b"mule:*\n",
    b"Mule:1\nMULE:2\n", b"Mule:*\n",
    b"mule:1,,\n,,\nmule:2,,\n", b";mule:1\n;mule:2\n", b"Account ID\nmule:1\nmule:2\n"]
# Each list has the number of the line that the program must name.
NOT_UNDERSTOOD = [
    (b"mule:1,stolen\n", 1), (b"2027-01-03;mule:1\n", 1), (b"shop\nmule:2\tmule:1\n", 2),
    (b"id,iban\n1,mule:1\n", 1), (b"account,account\nshop,mule:1\n", 1), (b"\nmule: 1\n", 2),
    (b"mule*\n", 1), (b"*:1\n", 1), (b"'mule:1'\n", 1), (b"shop\n1.23457E+15\n", 2),
    (b"account\nshop,mule:1\n", 2), (b'shop\n"5\nmule:1"\n', 2), (b"account,mule,shop\n", 1),
    (b"Account,Account number\nMule,mule:1\n", 1), (b"bob,account\nmule:1,card\n", 1),
    (b"mule:1,account\nmule:2,card\n", 1), (b"Account,,\nmule:2,mule:1,\n", 2),
    (b"Name;Account;Sum\nM\xfcller;mule:1;1,50\n", 1), (b"shop,\nmule:2;mule:1\n", 2),
    ("reason\taccount_id\r\nsaid, twice\tmule:*\r\n".encode("utf-16"), 1),
    (b"mule:\n", 1),
    (PLAIN.encode("utf-16-le"), 1), (b"shop\n\xef\xbb\xbfmule:1\n", 2), (b"PK\x03\x04\xff", 1)]


@contextlib.asynccontextmanager
async def watched(run):
    """Each payment of ann waits for the user fraud."""
    async with december(run) as node:
        for name in {*MULES, *HONEST} - {"shop"}:
            await node.call("account.open", {"id": name, "currency": "EUR"})
        await node.call("user.create", user_params("fraud", role="read"))
        await node.call("rule.create", {"id": "check", "debit": "ann", "currency": "EUR",
                                        "max": "0", "per": "payment", "approvers": ["fraud"]})
        yield node, node.folder / "blocked.txt"


@contextlib.asynccontextmanager
async def checking(node, path):
    check = await asyncio.create_subprocess_exec(
        *example("fraud_check.py", str(path), node.address), stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE, env={"PAYLEDGER_KEY": key_of("fraud")})
    try:
        yield check
    finally:
        if check.returncode is None:
            check.kill()
        await check.wait()


async def outcome(node, check, payee):
    """The status of a new payment, once the program has decided it or has stopped."""
    one, = await node.pay(payment("ann", payee, 1))

    async def settled():
        stopped = check.returncode is not None
        status = (await node.get(one))["status"]
        return (stopped or status != "pending") and status
    return await wait_until("a decision or an exit", 30, settled, 0.01)


@case(120)
async def a_list_is_read_as_spreadsheets_and_windows_save_it(run):
    async with watched(run) as (node, path):
        path.write_bytes(b"")
        async with checking(node, path) as check:
            assert await outcome(node, check, MULES[0]) == "posted"
            for content in UNDERSTOOD:
                path.write_bytes(content)
                found = [await outcome(node, check, payee) for payee in MULES + HONEST]
                assert found == ["refused"] * len(MULES) + ["posted"] * len(HONEST), content


async def stopped_at(check, path, line):
    said = (await check.communicate())[1].decode()
    return check.returncode == 1 and said.startswith(f"{path}, line {line}: ")


@case(120)
async def a_list_that_is_not_understood_stops_the_program(run):
    async with watched(run) as (node, path):
        for content, line in NOT_UNDERSTOOD:
            path.write_bytes(content)
            async with checking(node, path) as check:
                assert await outcome(node, check, MULES[0]) == "pending", content
                assert await stopped_at(check, path, line), content


@case(60)
async def a_list_is_checked_at_the_start_and_for_each_payment(run):
    async with watched(run) as (node, path):
        path.write_text("mule*\n")
        async with checking(node, path) as check:
            assert await asyncio.wait_for(stopped_at(check, path, 1), 20)
        path.write_text("mule:1\n")
        async with checking(node, path) as check:
            assert await outcome(node, check, "shop") == "posted"
            path.write_text("mule:1\nmule:2,new\n")
            assert await outcome(node, check, "mule:2") == "pending"
            assert await stopped_at(check, path, 2)
