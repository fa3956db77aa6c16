"""Refunds through the real binary, by several clients at once, and at the command line."""
import asyncio
import json

from book import Book, fresh, posted as posted_of
from client import new_id, payment
from command_line import Cli
from exit_statuses import REFUSED, USAGE
from harness import case


@case()
async def clients_that_refund_at_once_pay_back_once(run):
    """Through all nodes, each with ids of its own."""
    cluster = await run.common()
    clients = [await run.client(cluster, number) for number in cluster.nodes]
    book = await Book.make(clients[0])
    alice, shop = await book.customer(clients[0], 1000), await book.customer(clients[0])
    original = payment(alice, shop, 1000)
    await clients[0].call("payment.create", original)
    replies = await asyncio.gather(*[
        clients[i % len(clients)].reply("payment.create", {
            "id": new_id(), "refund": original["id"], "amount": "300"}) for i in range(9)])
    posted = [reply for reply in replies if "result" in reply]
    assert len(posted) == 3, f"{len(posted)} times 300 were given back of 1000: {replies}"
    for reply in replies:
        if "error" in reply:
            data = reply["error"]["data"]
            assert data["code"] == "exceeds_original" and data["available"] == "100", data
    assert await posted_of(clients[0], shop) == 100
    seq = max(reply["result"]["seq"] for reply in posted)
    for client in clients:
        got = await client.call("payment.get", {"id": original["id"], "min_seq": seq})
        assert got["legs"][0]["refunded"] == "900", got
        got = await client.call("payment.get", {"id": posted[0]["result"]["id"], "min_seq": seq})
        assert "refunded" not in got["legs"][0], got


@case()
async def at_the_command_line(run):
    cli = Cli(await run.common()).setup()
    eur = cli.currency
    paid = cli.json("pay", cli.bank, cli.alice, f"10.00 {eur}")["id"]
    out = cli.run("refund-amount", paid, f"2.50 {eur}").stdout
    assert "refunded" in out and " 2.50 " in out, out
    done = cli.run("refund-amount", paid, f"8.00 {eur}", status=REFUSED)
    assert f"7.50 {eur} is left of the payment, 8.00 {eur} needed" in done.stderr, done.stderr
    other = Cli(cli.cluster).setup()
    done = cli.run("refund-amount", paid, f"1.00 {other.currency}", status=USAGE)
    assert f"the payment is in {eur}" in done.stderr, done.stderr
    rest = cli.json("refund-all", paid, "--metadata", '{"ticket":7}')["id"]
    assert cli.json("payment", "get", rest)["metadata"] == {"ticket": 7}
    assert cli.posted(cli.alice) == 0
    cli.run("refund-all", paid, status=REFUSED)
    order = fresh("order-")
    cli.run("pay", cli.bank, cli.alice, f"5.00 {eur}", "--reference", order)
    cli.run("refund-amount", order, f"1.00 {eur}")
    assert cli.posted(cli.alice) == 400
    cli.run("refund-all", fresh("order-"), status=REFUSED)
    order = new_id()  # of a shop whose orders have such names
    cli.run("pay", cli.bank, cli.alice, f"5.00 {eur}", "--reference", order)
    cli.run("refund-amount", order, f"2.00 {eur}")
    assert cli.posted(cli.alice) == 700
    cli.run("refund-all", new_id(), status=REFUSED)
    exchange = cli.json("call", "payment.create", json.dumps({"id": new_id(), "legs": [
        {"debit": cli.bank, "credit": cli.alice, "amount": "100"},
        {"debit": other.bank, "credit": other.alice, "amount": "100"}]}))["id"]
    done = cli.run("refund-amount", exchange, f"1.00 {eur}", status=USAGE)
    assert "the payment has 2 legs" in done.stderr, done.stderr
    cli.run("refund-all", exchange)
    assert (cli.posted(cli.alice), other.posted(other.alice)) == (700, 0)
