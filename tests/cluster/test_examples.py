"""What examples/ promises: the programs there work as they stand, whatever ends meanwhile."""
import asyncio
import json
import os
import sqlite3
import subprocess
import sys
import tempfile

from book import Book
from client import payment
from harness import TREE, case
from test_access import close, new_user
from test_mandates import town


def example(name, *words):
    return [sys.executable, os.path.join(TREE, "examples", name), *words]


def addresses(cluster):
    return [f"127.0.0.1:{node.client_port}" for node in cluster.nodes.values()]


def balance(path, account):
    with sqlite3.connect(path, timeout=5) as database:
        try:
            row = database.execute("SELECT posted FROM balances WHERE account = ?",
                                   (account,)).fetchone()
        except sqlite3.OperationalError:
            return None  # it has just begun
    return row and row[0]


async def reaches(path, account, wanted):
    for _ in range(300):
        if balance(path, account) == wanted:
            return
        await asyncio.sleep(0.1)
    assert False, f"{account}: {balance(path, account)}, wanted {wanted}"


@case(90)
async def a_copy_of_the_balances(run):
    """It is killed between two payments, and so is the node that it reads from."""
    cluster = await run.started()
    leader = await cluster.leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    alice, bob = await book.customer(client, 1000), await book.customer(client)
    other = next(number for number in cluster.nodes if number != leader)
    nodes = addresses(cluster)
    nodes.insert(0, nodes.pop(list(cluster.nodes).index(other)))
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "balances.db")
        for amount in (100, 20, 3):
            with subprocess.Popen(example("balances.py", path, *nodes)) as copy:
                try:
                    await client.call("payment.create", payment(alice, bob, amount))
                    wanted = (await client.call("account.get", {"id": bob}))["posted"]
                    await reaches(path, bob, wanted)
                    if amount == 20:
                        cluster.kill(other)
                        await client.call("payment.create", payment(alice, bob, 1))
                        await reaches(path, bob, str(int(wanted) + 1))
                finally:
                    copy.kill()
        state = await client.call("account.get", {"id": alice})
        assert balance(path, alice) == state["posted"] == "876", state


@case()
async def a_stream_may_break_in_a_line(_run):
    def event(seq):
        leg = {"debit": "bank", "credit": "bob", "credit_balance": str(seq), "currency": "EUR"}
        return json.dumps({"cursor": str(seq), "type": "payment.posted", "legs": [leg]}) + "\n"

    async def node(reader, writer):
        again = b"cursor=1 " in await reader.readuntil(b"\r\n\r\n")
        body = event(2) if again else event(1) + event(2)[:30]
        writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + body.encode())
        writer.close()
    async with await asyncio.start_server(node, "127.0.0.1", 0) as server:
        address = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "balances.db")
            with subprocess.Popen(example("balances.py", path, address)) as copy:
                try:
                    await reaches(path, "bob", "2")
                finally:
                    copy.kill()


async def half_an_answer(reader, writer):
    """A node that ends while it answers."""
    await reader.readuntil(b"}}")
    writer.write(b'HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{"jsonrpc"')
    writer.close()


@case()
async def a_client_of_your_own(run):
    cluster = await run.common()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    alice, bob = await book.customer(client, 1000), await book.customer(client)
    nodes = ["127.0.0.1:1", *addresses(cluster)]  # nobody is at the first
    async with await asyncio.start_server(half_an_answer, "127.0.0.1", 0) as server:
        ends = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
        done = await asyncio.to_thread(
            subprocess.run, example("pay.py", alice, bob, "999", ends, *nodes), capture_output=True,
            text=True, timeout=30, check=True)
    assert ends in done.stderr, done
    assert done.stdout.splitlines()[1:] == [f"{alice} 1", f"{bob} 999"], done.stdout
    done = subprocess.run(example("pay.py", alice, bob, "2", *nodes), capture_output=True,
                          text=True, timeout=30, check=False)
    assert done.returncode == 1 and "available" in done.stderr, done


@case(120)
async def an_agent_spends_its_allowance_and_no_more(run):
    cluster = await run.started()
    done = await asyncio.to_thread(
        subprocess.run, example("agent.py", cluster.data_dir("{id}"), *addresses(cluster)),
        capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "limit_exceeded" in done.stdout, done
    (killed,) = set(cluster.nodes) - set(cluster.running())
    cluster.start(killed)
    await cluster.wait_equal()
    run.note("; ".join(done.stdout.splitlines()))


@case(60)
async def they_take_a_key(run):
    cluster = await run.started(nodes=1)
    town(cluster)
    close(cluster)
    carol = {"PAYLEDGER_KEY": new_user(cluster, "carol", "--accounts", "carol")}
    pay = example("pay.py", "carol", "shop:1", "1", *addresses(cluster))
    done = subprocess.run(pay, env={}, capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == 1 and "login_required" in done.stderr, done
    subprocess.run(pay, env=carol, capture_output=True, timeout=20, check=True)
    path = os.path.join(cluster.dir, "balances.db")
    with subprocess.Popen(example("balances.py", path, *addresses(cluster)), env=carol) as copy:
        try:
            await reaches(path, "carol", "49999")
        finally:
            copy.kill()
