"""What examples/ promises: the programs there work as they stand, whatever ends meanwhile."""
import asyncio
import os
import sqlite3
import subprocess
import sys
import tempfile

from api_keys import close, new_user
from book import Book
from client import payment
from command_line import town
from example_programs import addresses, example
from harness import TREE, case


async def passes_its_tests(run, folder):
    done = await asyncio.to_thread(
        subprocess.run, [sys.executable, "-m", "unittest"], capture_output=True, text=True,
        cwd=os.path.join(TREE, "examples", folder), check=False,
        env={"PYTHONPATH": f"{TREE}/sdk/python",
             "PAYLEDGERD": os.path.abspath(run.binary("payledgerd"))})
    assert done.returncode == 0 and "Ran 0 " not in done.stderr, done.stderr


@case(60)
async def the_marketplace_passes_its_tests(run):
    await passes_its_tests(run, "marketplace")


@case(60)
async def the_recipes_pass_their_tests(run):
    await passes_its_tests(run, "recipes")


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
    """It is killed between two payments, and so is one of the nodes."""
    cluster = await run.started()
    leader = await cluster.leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    alice, bob = await book.customer(client, 1000), await book.customer(client)
    other = next(number for number in cluster.nodes if number != leader)
    nodes = addresses(cluster)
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
    assert done.stdout.splitlines()[1:] == [f"{alice} 1", f"{bob} 999"], done.stdout
    again = subprocess.run(example("pay.py", "--id", done.stdout.split()[0], alice, bob, "999",
                                   *nodes), capture_output=True, text=True, timeout=30, check=True)
    assert again.stdout == done.stdout, again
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
