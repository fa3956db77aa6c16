"""An old disk has payments that the cluster lost: `payledgerd missing` writes them as requests, and
`payledger call --file` sends them; they come back once."""
import asyncio
import json
import os
import shutil

from book import Book, check_cluster, fresh, posted
from client import leg, legs_payment, new_id, payment
from cluster import free_ports
from harness import case
from missing_tool import missing, send
from rollback import copied, filled, pay, put_all_back, rest

DATA_STATUS = 65
AGAIN_STATUS = 75
CONFIG_STATUS = 78


@case(120)
async def what_a_cluster_lost_comes_back_once(run):
    cluster, book, account = await filled(run, 20)
    client = await run.client(cluster)
    await client.call("user.create", {"id": "bot", "role": "pay"})
    await book.customer(client)
    client, then = await copied(run, cluster)
    late = await book.customer(client, 7)  # an account and a payment
    await client.call("account.update", {"id": late, "state": "frozen"})
    await client.call("account.update", {"id": late, "state": "open"})
    await client.call("mandate.create", {"id": "daily", "holder": "bot", "debit": late})
    await client.call("user.create", {"id": "later", "role": "pay"})
    refused = payment(late, account, 100)
    await client.refused("payment.create", refused, "insufficient_funds")
    many = [payment(book.bank, account, 1) for _ in range(10)]
    many.append(payment(book.bank, account, 1, reference='a "b"', metadata={"text": "c\nd", "n": 1},
                        effective_at="2026-11-23T10:00:00Z", valid_until="2100-01-01T00:00:00Z"))
    many.append(legs_payment(leg(book.bank, late, 3),
                             leg(late, account, 4, currency=book.currency)))
    for one in many:
        await client.call("payment.create", one)
    await cluster.wait_equal()

    kept = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    assert await posted(client, account) == 20
    await client.call("payment.create", many[0])  # its sender tried again meanwhile
    await pay(client, book, account, 5)  # and others went on
    found = missing(cluster, kept, 2, check=True)
    requests = [json.loads(line) for line in found.stdout.splitlines()]
    assert [one["method"] for one in requests] == ["account.open"] + ["payment.create"] * 14, found
    assert [one["params"]["id"] for one in requests[2:]] == [one["id"] for one in [refused, *many]]
    # What was decided about an account is for people: it may have been decided anew.
    assert found.stderr.count('"account.update"') == 2 and '"state":"frozen"' in found.stderr
    assert '"mandate.create"' in found.stderr and '"user.create"' in found.stderr, found
    same = missing(cluster, os.path.join(kept, "ledger"), 3, check=True)  # as ledger.kept-SEQ
    assert same.stdout == found.stdout

    for _ in range(2):
        assert send(cluster, found.stdout, check=False) == (14, 1)
        assert await posted(client, account) == 20 + 5 + 11 + 4
        assert await posted(client, late) == 7 + 3 - 4
    # Whoever has paid under a new id since this one was refused must find it refused.
    await client.call("payment.create", payment(book.bank, late, 100))
    await client.refused("payment.create", refused, "payment_expired")
    # What came back is what was asked for: its senders may still try it again.
    for one in many:
        result = await client.call("payment.create", one)
        assert result["replayed"] is True, result
    await check_cluster(cluster)


@case(120)
async def what_came_together_comes_back_together(run):
    """An exchange of which one side can not be paid any more: the other one is not paid either."""
    cluster, book, account = await filled(run, 3)
    client = await run.client(cluster, 1)
    buyer, seller = await book.customer(client, 10), await book.customer(client)
    # The cluster keeps these, though no id of theirs is taken.
    aborted = [payment(book.bank, account, 1) for _ in range(40)] + [payment(seller, buyer, 1)]
    await client.call("payment.batch", {"mode": "atomic", "items": aborted})
    client, then = await copied(run, cluster)
    await client.call("payment.batch", {"mode": "atomic", "items": aborted[:2] + aborted[-1:]})
    exchange = [payment(buyer, account, 10), payment(book.bank, seller, 7)]
    alone = [payment(book.bank, account, 1) for _ in range(2)]
    await client.call("payment.batch", {"mode": "atomic", "items": exchange})
    await client.call("payment.batch", {"mode": "independent", "items": alone})
    await cluster.wait_equal()

    kept = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    await client.call("payment.create", payment(buyer, book.bank, 1))
    found = missing(cluster, kept, 2, check=True)
    requests = [json.loads(line) for line in found.stdout.splitlines()]
    assert [one["method"] for one in requests] == ["payment.batch"] + ["payment.create"] * 2, found
    assert requests[0]["params"]["mode"] == "atomic"
    assert [one["id"] for one in requests[0]["params"]["items"]] == [one["id"] for one in exchange]
    assert [one["params"]["id"] for one in requests[1:]] == [one["id"] for one in alone]
    assert send(cluster, found.stdout, check=False) == (2, 1)
    assert await posted(client, seller) == 0 and await posted(client, buyer) == 9
    await client.call("payment.create", payment(book.bank, buyer, 1))
    assert send(cluster, found.stdout, check=False) == (2, 1)  # the buyer's is refused for good
    assert await posted(client, account) == 3 + 2
    await check_cluster(cluster)


@case(120)
async def money_comes_back_as_the_money_that_it_was(run):
    """Names that mean something else since then."""
    cluster, book, account = await filled(run, 3)
    client, then = await copied(run, cluster)
    await client.call("account.open", {"id": "carol", "currency": book.currency})
    await client.call("account.open", {"id": "dave", "currency": book.currency})
    await client.call("payment.create", payment(book.bank, "carol", 5))
    await client.call("payment.create", payment("carol", "dave", 5))
    await cluster.wait_equal()
    first = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    await client.call("currency.create", {"code": "USD", "scale": 2})
    for name in ("carol", "dave"):
        await client.call("account.open", {"id": name, "currency": "USD",
                                           "overdraft": "unlimited"})
    found = missing(cluster, first, 2, check=True)
    assert send(cluster, found.stdout, check=False) == (0, 4), found
    assert await posted(client, "dave") == 0
    await cluster.wait_equal()
    shutil.rmtree(first)

    second = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    await client.call("currency.create", {"code": "USD", "scale": 3})
    found = missing(cluster, second, 2)
    assert found.returncode == DATA_STATUS and found.stdout == "", found
    assert "USD has 2 decimals there and 3 in the cluster" in found.stderr, found


@case(120)
async def holds_come_back_as_they_ended(run):
    """A hold is sent together with its capture: it can not run out between them."""
    cluster, book, account = await filled(run, 3)
    client = await run.client(cluster, 1)
    old = payment(account, book.bank, 2, hold_seconds=3600)  # the cluster keeps it
    await client.call("payment.create", old)
    client, then = await copied(run, cluster)
    fay, eve = await book.customer(client, 100), await book.customer(client, 100)
    captured = payment(fay, account, 50, hold_seconds=60)
    ended = payment(eve, account, 90, hold_seconds=1, reference=fresh("order-"))
    released = payment(eve, account, 10, hold_seconds=3600)
    await client.call("payment.batch", {"mode": "atomic", "items": [captured, released]})
    captures = [{"id": new_id(), "capture": captured["id"], "amount": "40"},
                {"id": new_id(), "capture": old["id"]}]
    together = payment(book.bank, account, 1)
    await client.call("payment.batch", {"mode": "atomic", "items": [together, captures[0]]})
    await client.call("payment.create", captures[1])
    await client.call("payment.create", ended)
    await client.call("payment.create", {"id": new_id(), "release": released["id"]})
    while (await client.call("payment.get", {"id": ended["id"]}))["status"] != "expired":
        await asyncio.sleep(0.1)
    spent = payment(eve, account, 100, reference=ended["reference"])
    still = payment(fay, account, 60, hold_seconds=3600)
    await client.call("payment.create", spent)
    await client.call("payment.create", still)
    await cluster.wait_equal()

    kept = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    found = missing(cluster, kept, 2, check=True)
    params = [json.loads(line)["params"] for line in found.stdout.splitlines()][4:]
    assert [[item["id"] for item in one.get("items", [one])] for one in params] == [
        [released["id"]], [together["id"], captured["id"], captures[0]["id"]],
        [captures[1]["id"]], [ended["id"]], [spent["id"]], [still["id"]]], found
    for _ in range(2):
        assert send(cluster, found.stdout, check=False) == (8, 2)
        assert await posted(client, account) == 3 - 2 + 1 + 40 + 100
        assert await posted(client, eve) == 0
        row = await client.call("account.get", {"id": fay})
        assert (row["posted"], row["held"]) == ("60", "60"), row
    for one in (ended, released):  # somebody may have paid another way since it ended
        await client.refused("payment.create", one, "payment_expired")
    await check_cluster(cluster)


@case(120)
async def what_was_paid_anew_under_another_id_is_told(run):
    """A refused payment was paid with a further attempt; the cluster lost both, and posted the
    first one: the second is left out."""
    cluster, book, account = await filled(run, 3)
    client, then = await copied(run, cluster)
    zoe = fresh("zoe-")
    first, second = (payment(book.bank, zoe, 100, reference="salary") for _ in range(2))
    sold = [payment(book.bank, account, amount) for amount in (7, 8)]
    await client.refused("payment.create", first, "account_not_found")
    opened = {"id": zoe, "currency": book.currency}
    await client.call("account.open", opened)
    for one in (second, *sold):
        await client.call("payment.create", one)
    await cluster.wait_equal()

    kept = await put_all_back(cluster, then)
    client = await run.client(cluster, 1)
    await client.call("account.open", opened)
    again = payment(book.bank, account, 7)
    for one in (first, again, sold[1]):
        await client.call("payment.create", one)
    found = missing(cluster, kept, 2)
    assert found.returncode == DATA_STATUS, found
    ids = [json.loads(line)["params"]["id"] for line in found.stdout.splitlines()]
    assert ids == [first["id"], zoe, sold[0]["id"], sold[1]["id"]], found
    lines = found.stderr.splitlines()
    assert any(first["id"] in line and "was refused in the old" in line for line in lines), found
    assert any("left out" in line and f'"id":"{second["id"]}"' in line for line in lines), found
    # One shop has one price: these are named, and come back.
    alike = [line for line in lines if "whether both are due" in line]
    assert len(alike) == 1 and sold[0]["id"] in alike[0] and again["id"] in alike[0], found
    send(cluster, found.stdout, check=False)
    assert await posted(client, zoe) == 100
    assert await posted(client, account) == 3 + 7 + 7 + 8
    await check_cluster(cluster)


@case(60)
async def what_can_not_be_compared_is_not_written(run):
    """A foreign ledger, or no answer: sent to the cluster, its payments would be new ones."""
    cluster, _, _ = await filled(run, 3)
    other, _, _ = await filled(run, 3, nodes=1)
    await rest(other, 1)
    done = missing(cluster, other.data_dir(1), 1)
    assert done.returncode == DATA_STATUS and done.stdout == "", done
    assert "belongs to another cluster" in done.stderr, done
    done = missing(cluster, cluster.dir, 1)
    assert done.returncode == DATA_STATUS and "there is no ledger" in done.stderr, done
    cluster.nodes[1].client_port, port = free_ports(1)[0], cluster.nodes[1].client_port
    done = missing(cluster, other.data_dir(1), 1)
    assert done.returncode == AGAIN_STATUS and done.stdout == "", done
    cluster.nodes[1].client_port = port


@case()
async def a_file_of_requests_is_sent_in_its_order(run):
    cluster = await run.common()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    payee, poor = await book.customer(client), await book.customer(client)
    lines = [payment(book.bank, payee, 5), payment(poor, payee, 1), payment(payee, poor, 5)]
    text = "\n".join(json.dumps({"method": "payment.create", "params": one}) for one in lines)
    assert send(cluster, text + "\n\n", check=False) == (2, 1)
    assert await posted(client, poor) == 5
    assert send(cluster, text + "\nno request\n", check=False) == (2, 1)
    assert await posted(client, poor) == 5


@case()
async def it_says_how_a_key_is_given(run):
    cluster = await run.started(nodes=1)
    await Book.make(await run.client(cluster, 1))
    _, then = await copied(run, cluster)
    home = {"HOME": cluster.dir, "XDG_CONFIG_HOME": os.path.join(cluster.dir, ".config")}
    cluster.tool("access", "close", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}", env=home)
    done = missing(cluster, os.path.join(then, "1"), 1)
    assert done.returncode == CONFIG_STATUS and "PAYLEDGER_KEY" in done.stderr, done
    with open(os.path.join(cluster.dir, ".config/payledger/key"), encoding="ascii") as file:
        key = file.read().strip()
    missing(cluster, os.path.join(then, "1"), 1, env={"PAYLEDGER_KEY": key}, check=True)
