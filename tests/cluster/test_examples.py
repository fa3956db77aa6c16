"""What examples/ promises: the programs there work as they stand, whatever ends meanwhile."""
import asyncio
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import uuid

from api_keys import close, new_user
from book import Book
from client import payment
from cluster import inherited
from command_line import pay_tool, town
from example_programs import addresses, example
from harness import SEED, TREE, case


async def passes_its_tests(run, folder, *modules, **env):
    done = await asyncio.to_thread(
        subprocess.run, [sys.executable, "-m", "unittest", *modules], capture_output=True,
        text=True, cwd=os.path.join(TREE, "examples", folder), check=False,
        env={"PYTHONPATH": f"{TREE}/sdk/python", **inherited(), **env,
             "PAYLEDGERD": os.path.abspath(run.binary("payledgerd"))})
    assert done.returncode == 0 and "Ran 0 " not in done.stderr, done.stderr


@case(60)
async def the_marketplace_passes_its_tests(run):
    await passes_its_tests(run, "marketplace")


@case(60)
async def the_recipes_pass_their_tests(run):
    await passes_its_tests(run, "recipes")


@case(60)
async def the_prepaid_service_passes_its_tests(run):
    await passes_its_tests(run, "prepaid", "test_prepaid")


@case(300)
async def a_prepaid_year_agrees_with_its_model(run):
    await passes_its_tests(run, "prepaid", "test_year", PAYLEDGER_SEED=SEED,
                           PREPAID_STEPS=str(run.rounds(24, 200)))


async def feed_while_the_leader_dies(cluster, command, env, lines):
    """Sends all lines to a program that replies to each, and kills the leader after a third."""
    leader = await cluster.any_leader()
    program = await asyncio.create_subprocess_exec(*command, env=env, stdin=subprocess.PIPE,
                                                   stdout=subprocess.PIPE)
    program.stdin.write("".join(f"{line}\n" for line in lines).encode())
    program.stdin.close()
    replies = []
    async for reply in program.stdout:
        replies.append(reply.decode().strip())
        if len(replies) == len(lines) // 3:
            cluster.kill(leader)
    assert await program.wait() == 0 and len(replies) == len(lines), replies[-3:]
    cluster.start(leader)
    await cluster.wait_equal()
    return replies


PREPAID_DRIVER = """
import datetime, sys, uuid
from payledger import Client
from prepaid import Prepaid, set_up
service = Prepaid(Client.with_key(set_up(Client())), uuid.uuid4())
service.add_customer("acme")
service.top_up("acme", "ch_1", 1000)
service.sell_pack("acme", "ch_2", 500, datetime.datetime(2200, 1, 1, tzinfo=datetime.UTC))
for request in sys.stdin.read().split():
    service.reserve("acme", request, 5)
    service.settle(request, 8)
    service.refund(request, request, 1)
    print(*service.balance("acme"), flush=True)
"""


@case(90)
async def the_prepaid_service_survives_a_killed_leader(run):
    cluster = await run.started()
    replies = await feed_while_the_leader_dies(
        cluster, [sys.executable, "-B", "-c", PREPAID_DRIVER],
        {"PYTHONPATH": f"{TREE}/sdk/python:{TREE}/examples/prepaid",
         "PAYLEDGER_NODES": ",".join(addresses(cluster))}, range(90))
    assert [sum(map(int, one.split())) for one in replies] == list(range(1493, 869, -7)), replies
    assert replies[-1] == "0 870"


@case(300)
async def the_card_programme_passes_its_tests_and_survives_a_killed_leader(run):
    async def output(*command):
        done = await asyncio.to_thread(subprocess.run, command, env=env, capture_output=True,
                                       text=True, cwd=f"{TREE}/examples/cards", check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()

    cluster = await run.started()
    cards = os.path.join(cluster.dir, "cards")
    env = {"PATH": os.environ["PATH"], "HOME": cluster.dir, "GOCACHE": f"{TREE}/build/go-cache",
           "GOFLAGS": "-buildvcs=false", "GOPROXY": "off", "CARDS_NAMESPACE": str(uuid.uuid4()),
           "PAYLEDGERD": os.path.abspath(run.binary("payledgerd")),
           "PAYLEDGER_NODES": ",".join(addresses(cluster)), **inherited()}
    await output("go", "test", "-count=1", "-vet=off", run.rounds("-short", "-short=false"))
    await output("go", "build", "-o", cards)
    key = await output(cards, "-set-up")
    await output(cards, "-issue", "7")
    pay_tool(cluster, "pay", "bank", "card:7", "100.00 EUR")
    steps = (("authorization", 50), ("increment", 20), ("partial_reversal", 30), ("clearing", 45),
             ("clearing", 45), ("refund", 4))
    replies = await feed_while_the_leader_dies(cluster, [cards], {**env, "PAYLEDGER_KEY": key}, [
        json.dumps({"type": kind, "id": str(n), "original": str(n), "card": "7",
                    "amount": str(cents)}) for n in range(60) for kind, cents in steps])
    assert set(replies) == {"approved"}, set(replies)
    card = json.loads(pay_tool(cluster, "account", "get", "card:7", "--json").stdout)
    assert (card["posted"], card["held"]) == (str(10000 - 60 * 41), "0"), card


def balance(path, account):
    with sqlite3.connect(path, timeout=90) as database:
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
    leader = await cluster.any_leader()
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
            text=True, timeout=90, check=True)
    assert done.stdout.splitlines()[1:] == [f"{alice} 1", f"{bob} 999"], done.stdout
    again = subprocess.run(example("pay.py", "--id", done.stdout.split()[0], alice, bob, "999",
                                   *nodes), capture_output=True, text=True, timeout=90, check=True)
    assert again.stdout == done.stdout, again
    done = subprocess.run(example("pay.py", alice, bob, "2", *nodes), capture_output=True,
                          text=True, timeout=90, check=False)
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
    carol = {"PAYLEDGER_KEY": new_user(cluster, "carol", "--role", "pay", "--accounts", "carol")}
    pay = example("pay.py", "carol", "shop:1", "1", *addresses(cluster))
    done = subprocess.run(pay, env={}, capture_output=True, text=True, timeout=90, check=False)
    assert done.returncode == 1 and "login_required" in done.stderr, done
    subprocess.run(pay, env=carol, capture_output=True, timeout=90, check=True)
    path = os.path.join(cluster.dir, "balances.db")
    with subprocess.Popen(example("balances.py", path, *addresses(cluster)), env=carol) as copy:
        try:
            await reaches(path, "carol", "49999")
        finally:
            copy.kill()
