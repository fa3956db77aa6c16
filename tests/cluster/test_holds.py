"""Holds through the real binary: they end once, by themselves too, and on every node."""
import asyncio

from book import Book, fresh
from client import new_id, payment
from command_line import Cli
from exit_statuses import REFUSED, USAGE
from harness import case


async def account(client, name, **mode):
    return await client.call("account.get", {"id": name, **mode})


@case()
async def a_hold_ends_by_itself(run):
    """Nobody asks for anything meanwhile; all nodes have the end at the same seq."""
    cluster = await run.common()
    clients = [await run.client(cluster, number) for number in cluster.nodes]
    book = await Book.make(clients[0])
    alice, shop = await book.customer(clients[0], 1000), await book.customer(clients[0])
    hold = payment(alice, shop, 700, hold_seconds=1)
    held = await clients[0].call("payment.create", hold)
    row = next(row for row in held["balances"] if row["account"] == alice)
    assert held["status"] == "held" and row["available"] == "300", held
    for _ in range(100):
        got = await clients[0].call("payment.get", {"id": hold["id"]})
        if got["status"] != "held":
            break
        await asyncio.sleep(0.1)
    assert got["status"] == "expired" and "captured" not in got["legs"][0], got
    for client in clients:
        row = await account(client, alice)
        assert (row["held"], row["available"], row["entries"]) == ("0", "1000", 3), row
    error = await clients[0].refused("payment.create", {"id": new_id(), "capture": hold["id"]},
                                     "hold_ended", recorded=True)
    assert error.data["status"] == "expired" and "payment" not in error.data, error.data
    listed = await clients[0].call("payment.list", {"account": alice, "limit": 1})
    assert listed["payments"][0]["status"] == "expired", listed
    assert listed["payments"][0]["original"] == hold["id"], listed
    again = await clients[0].call("payment.create", hold)
    assert again["replayed"] and again["status"] == "expired", again


@case()
async def captures_at_once_take_it_once(run):
    cluster = await run.common()
    clients = [await run.client(cluster, number) for number in cluster.nodes]
    book = await Book.make(clients[0])
    alice, shop = await book.customer(clients[0], 1000), await book.customer(clients[0])
    hold = payment(alice, shop, 1000, hold_seconds=3600)
    await clients[0].call("payment.create", hold)
    replies = await asyncio.gather(*[
        clients[i % len(clients)].reply("payment.create", {
            "id": new_id(), "capture": hold["id"], "amount": "400"}) for i in range(9)])
    assert len([reply for reply in replies if "result" in reply]) == 1, replies
    row = await account(clients[0], alice)
    assert (row["posted"], row["held"]) == ("600", "0"), row
    leg = (await clients[0].call("payment.get", {"id": hold["id"]}))["legs"][0]
    assert (leg["amount"], leg["captured"]) == ("1000", "400") and "refunded" not in leg, leg


@case()
async def lists_of_holds_and_of_what_followed(run):
    """On every node, page by page, while others hold money too."""
    cluster = await run.common()
    clients = [await run.client(cluster, number) for number in cluster.nodes]
    book = await Book.make(clients[0])
    alice, shop = await book.customer(clients[0], 1000), await book.customer(clients[0])
    holds = [payment(alice, shop, 100, hold_seconds=seconds) for seconds in (9000, 8000, 7000)]
    for hold in holds:
        await clients[0].call("payment.create", hold)
    capture = {"id": new_id(), "capture": holds[1]["id"], "amount": "60"}
    refunds = [{"id": new_id(), "refund": capture["id"], "amount": "5"} for _ in range(3)]
    for params in (capture, *refunds):
        seq = (await clients[0].call("payment.create", params))["seq"]
    for client in clients:
        open_ids = [row["id"] for row in await listed(client, seq, status="held")]
        assert [one for one in open_ids if one in [hold["id"] for hold in holds]] == \
            [holds[2]["id"], holds[0]["id"]], open_ids
        followed = await listed(client, seq, original=holds[1]["id"])
        assert [row["id"] for row in followed] == [capture["id"]], followed
        followed = await listed(client, seq, original=capture["id"])
        assert [row["id"] for row in followed] == [row["id"] for row in refunds[::-1]], followed
    absent = new_id()
    await clients[0].refused("payment.list", {"original": absent}, "not_found", param="original",
                             text=f"there is no such payment: {absent}")
    for hold in holds[::2]:
        await clients[0].call("payment.create", {"id": new_id(), "release": hold["id"]})


async def listed(client, seq, **params):
    rows, cursor = [], None
    while True:
        page = await client.call("payment.list", {**params, "limit": 2, "cursor": cursor,
                                                  "min_seq": seq})
        rows += page["payments"]
        cursor = page["cursor"]
        if cursor is None:
            return rows


@case()
async def a_batch_that_ends_a_hold_twice_ends_it_not_at_all(run):
    """Who was told that it had run out would charge the customer another way."""
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 1000), await book.customer(client)
    hold = payment(alice, shop, 700, hold_seconds=3600)
    await client.call("payment.create", hold)
    items = [{"id": new_id(), "release": hold["id"]}, {"id": new_id(), "capture": hold["id"]}]
    await client.call("payment.batch", {"mode": "atomic", "items": items})
    error = await client.refused("payment.create", items[1], "hold_ended", recorded=True)
    assert error.data["status"] == "held" and error.data["payment"] == items[0]["id"], error.data
    await client.call("payment.create", {"id": new_id(), "capture": hold["id"]})
    hold = payment(alice, shop, 100, hold_seconds=3600)  # that there never was
    items = [hold, {"id": new_id(), "release": hold["id"]}, {"id": new_id(), "capture": hold["id"]}]
    for _ in range(2):
        await client.call("payment.batch", {"mode": "atomic", "items": items})
        await client.refused("payment.create", items[2], "hold_ended", recorded=True)
    await client.refused("payment.get", {"id": hold["id"]}, "not_found")


@case()
async def fields_that_do_not_go_together(run):
    client = await run.client(await run.common(), 1)
    hold = new_id()
    for params, code, param in (
            ({"capture": hold, "release": hold}, "fields_exclusive", "release"),
            ({"release": hold, "amount": "5"}, "fields_exclusive", "release"),
            ({"capture": hold, "debit": "a"}, "fields_exclusive", "debit"),
            ({"capture": hold, "hold_seconds": 5}, "fields_exclusive", "hold_seconds"),
            ({"refund": hold, "amounts": ["0", "0"]}, "amount_zero", "amounts"),
            ({"refund": hold, "amounts": []}, "field_invalid", "amounts"),
            ({"refund": hold, "amount": "5", "amounts": ["5"]}, "fields_exclusive", "amounts"),
            ({"debit": "a", "credit": "b", "amounts": ["5"]}, "fields_exclusive", "amounts"),
            ({"debit": "a", "credit": "b", "amount": "5", "hold_seconds": 0},
             "field_invalid", "hold_seconds"),
            ({"debit": "a", "credit": "b", "amount": "5", "hold_seconds": 34560001},
             "field_invalid", "hold_seconds")):
        await client.refused("payment.create", {"id": new_id(), **params}, code, param=param,
                             recorded=False)


@case()
async def at_the_command_line(run):
    cli = Cli(await run.common()).setup()
    eur = cli.currency
    order = fresh("order-")
    cli.run("pay", cli.bank, cli.alice, f"100.00 {eur}")
    out = cli.run("reserve", cli.alice, cli.bank, f"50.00 {eur}", "--for", "7d", "--reference",
                  order).stdout
    assert "held: " in out and " 50.00 " in out, out
    assert cli.json("account", "get", cli.alice)["available"] == "5000"
    out = cli.run("holds").stdout
    assert order in out and " 50.00 " in out, out
    cli.run("account", "open", cli.alice + "-2", eur)
    for party, listed in ((cli.alice, True), (cli.bank, True), (cli.alice + "-2", False)):
        assert (order in cli.run("holds", "--account", party).stdout) == listed, party
    assert "no such account" in cli.run("holds", "--account", "nobody", status=REFUSED).stderr
    out = cli.run("capture-amount", order, f"42.50 {eur}").stdout
    assert "captured" in out and " 42.50 " in out, out
    assert cli.posted(cli.alice) == 5750
    assert order not in cli.run("holds").stdout
    out = cli.run("payment", "get", order).stdout
    rows = [line.split() for line in out.splitlines()]
    assert rows[1][1:3] == ["hold", "captured"] and rows[1][-1] == order, out
    assert rows[3] == [cli.alice, cli.bank, "50.00", eur, "42.50"], out
    assert rows[5][1:6] == ["capture", cli.alice, cli.bank, "42.50", eur], out
    assert cli.json("payment", "get", rows[5][6])["original"] == rows[1][0]
    refund = new_id()
    for _ in range(2):  # of what was captured; an answer that was lost is asked for again
        cli.run("refund-amount", order, f"2.50 {eur}", "--id", refund)
    assert cli.posted(cli.alice) == 6000
    out = cli.run("payment", "get", order).stdout
    followed = [line.split()[1:] for line in out.splitlines()[5:]]
    assert [row[0] for row in followed] == ["refund", "capture"], out
    assert followed[0][3:6] == ["2.50", eur, refund], out
    cli.run("pay", cli.alice, cli.bank, f"2.50 {eur}")
    done = cli.run("release", order, status=REFUSED)
    assert "the hold was already captured" in done.stderr, done.stderr
    hold = cli.json("reserve", cli.alice, cli.bank, f"1.00 {eur}", "--for", "30s")["id"]
    cli.run("release", hold)
    assert cli.json("account", "get", cli.alice)["available"] == "5750"
    cli.run("reserve", cli.alice, cli.bank, f"1.00 {eur}", "--for", "401d", status=USAGE)
    assert "held 50.00" in cli.run("history", cli.alice).stdout
