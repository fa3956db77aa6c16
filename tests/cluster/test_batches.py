"""payment.batch: independent and atomic, replays inside of them, and their bounds."""
import asyncio

from book import Book, fresh, posted
from cards import opened, programme, rule, user
from client import balances, leg, legs_payment, new_id, payment
from dev_node import follow
from harness import case

ITEMS_MAX = 8192


async def batch(client, mode, items, timeout_s=20):
    result = await client.call("payment.batch", {"mode": mode, "items": items}, timeout_s)
    assert len(result["results"]) == len(items), f"{len(result['results'])} of {len(items)}"
    for row in result["results"]:
        assert ("result" in row) != ("error" in row), row
    return result["results"]


def codes(rows):
    return ["posted" if "result" in row else row["error"]["data"]["code"] for row in rows]


def seqs(rows):
    return [(row["result"] if "result" in row else row["error"]["data"])["seq"] for row in rows]


@case()
async def independent_items_stand_alone(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    items = [payment(alice, shop, 6), payment(alice, shop, 6), payment(alice, fresh("none-"), 1),
             payment(alice, shop, 4), payment(shop, alice, 10)]
    rows = await batch(client, "independent", items)
    assert codes(rows) == ["posted", "insufficient_funds", "account_not_found", "posted", "posted"]
    assert balances(rows[3]["result"]) == {alice: 0, shop: 10}, rows[3]
    first = seqs(rows)[0]
    assert seqs(rows) == list(range(first, first + 5)), seqs(rows)
    for row, item in zip(rows, items):
        if "result" in row:
            assert row["result"]["id"] == item["id"] and row["result"]["replayed"] is False, row
        else:
            assert row["error"]["data"]["recorded"] is True, row
            got = await client.call("payment.get", {"id": item["id"]})
            assert got["status"] == "refused", got


@case()
async def atomic_all_post(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    rows = await batch(client, "atomic", [payment(alice, shop, 6), payment(shop, alice, 1),
                                          payment(alice, shop, 5)])
    # Each item sees the ones before it.
    assert codes(rows) == ["posted"] * 3 and balances(rows[2]["result"]) == {alice: 0, shop: 10}
    assert len({row["result"]["time"] for row in rows}) == 1, "one entry has one time"
    first = seqs(rows)[0]
    assert seqs(rows) == [first, first + 1, first + 2]


@case()
async def atomic_one_refused_aborts_all(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    items = [payment(alice, shop, 6), payment(alice, shop, 5), payment(shop, alice, 1)]
    rows = await batch(client, "atomic", items)
    assert codes(rows) == ["batch_aborted", "insufficient_funds", "batch_aborted"], codes(rows)
    first = seqs(rows)[0]
    assert seqs(rows) == [first, first + 1, first + 2], "refused items take a seq each"
    assert await posted(client, alice) == 10 and await posted(client, shop) == 0
    assert [row["error"]["data"]["recorded"] for row in rows] == [False, True, False], rows
    # The same batch again gives the same outcomes, and takes no seq.
    again = await batch(client, "atomic", items)
    assert codes(again) == codes(rows) and "seq" not in again[0]["error"]["data"], again
    # The id of the one that was refused is used up: alone it would pass.
    got = await client.call("payment.get", {"id": items[1]["id"]})
    assert got["status"] == "refused" and got["error"]["data"]["code"] == codes(rows)[1], got
    error = await client.refused("payment.create", items[1], "insufficient_funds", recorded=True)
    assert error.data["replayed"] is True and error.data["seq"] == first + 1, error.data
    # The others are free, also for another payment.
    for item in (items[0], {**items[2], "amount": "2"}):
        await client.refused("payment.get", {"id": item["id"]}, "not_found")
        result = await client.call("payment.create", item)
        assert result["replayed"] is False and result["seq"] > first + 2, result
    assert await posted(client, alice) == 6 and await posted(client, shop) == 4


@case(limit_s=60)
async def an_aborted_batch_whose_leader_is_killed(run):
    """Whatever became of the batch, its culprit is refused for ever, and the others post once."""
    cluster = await run.started()
    leader = await cluster.any_leader()
    other = next(number for number in cluster.nodes if number != leader)
    client = await run.client(cluster, other)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 1000), await book.customer(client)
    batches = [[payment(alice, shop, 1), payment(alice, shop, 5000), payment(alice, shop, 2)]
               for _ in range(40)]
    asked = [asyncio.create_task(client.reply("payment.batch", {"mode": "atomic", "items": items}))
             for items in batches]
    await asyncio.sleep(0.005)
    cluster.kill(leader)
    await asyncio.gather(*asked, return_exceptions=True)
    await cluster.wait_leader(but=leader)
    for items in batches:
        rows = await batch(client, "atomic", items)
        assert codes(rows) == ["batch_aborted", "insufficient_funds", "batch_aborted"], rows
        for item in (items[0], items[0], items[2]):
            assert (await client.call("payment.create", item))["status"] == "posted"
    assert await posted(client, shop) == 3 * len(batches)
    assert await posted(client, alice) == 1000 - 3 * len(batches)


@case()
async def atomic_with_replayed_items(run):
    """A replayed item counts with its recorded outcome: posted is fine, refused aborts."""
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    good, bad = payment(alice, shop, 1), payment(alice, shop, 1000)
    first = await client.call("payment.create", good)
    await client.refused("payment.create", bad, "insufficient_funds")
    fresh_one = payment(alice, shop, 2)
    rows = await batch(client, "atomic", [good, fresh_one])
    assert codes(rows) == ["posted", "posted"], rows
    assert rows[0]["result"]["replayed"] is True and rows[0]["result"]["seq"] == first["seq"]
    assert rows[1]["result"]["replayed"] is False
    assert await posted(client, shop) == 3

    other = payment(alice, shop, 3)
    rows = await batch(client, "atomic", [other, bad, good])
    assert codes(rows)[:2] == ["batch_aborted", "insufficient_funds"], rows
    assert rows[0]["error"]["data"]["recorded"] is False, rows[0]
    assert rows[1]["error"]["data"]["replayed"] is True, rows[1]
    assert await posted(client, shop) == 3
    # Nothing was recorded: the innocent one posts alone. What was posted before stays posted.
    assert (await client.call("payment.create", other))["replayed"] is False
    assert (await client.call("payment.get", {"id": good["id"]}))["status"] == "posted"


@case()
async def atomic_with_a_mismatch_aborts(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    used = payment(alice, shop, 1)
    await client.call("payment.create", used)
    items = [payment(alice, shop, 2), {**used, "amount": "2"}]
    rows = await batch(client, "atomic", items)
    assert codes(rows) == ["batch_aborted", "idempotency_mismatch"], rows
    assert rows[1]["error"]["data"]["param"] == "items[1].amount", rows[1]
    assert rows[1]["error"]["data"]["recorded"] is False, rows[1]
    assert await posted(client, shop) == 1


@case()
async def one_id_twice_in_a_batch(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    for mode in ("independent", "atomic"):
        one = payment(alice, shop, 1)
        rows = await batch(client, mode, [one, one])
        assert codes(rows) == ["posted", "posted"], rows
        assert [row["result"]["replayed"] for row in rows] == [False, True], rows
        assert seqs(rows)[0] == seqs(rows)[1], rows
    one = payment(alice, shop, 1)
    rows = await batch(client, "independent", [one, {**one, "amount": "2"}])
    assert codes(rows) == ["posted", "idempotency_mismatch"], rows
    assert await posted(client, shop) == 3


@case()
async def paths_name_the_item(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    for bad, code, path in (
            (payment(alice, shop, "0"), "amount_zero", "items[1].amount"),
            (payment(alice, shop, 1, id="x"), "id_invalid", "items[1].id"),
            (payment(alice, fresh("none-"), 1), "account_not_found", "items[1].credit"),
            ({"id": new_id(), "legs": [{"debit": alice, "credit": shop, "amount": "01"}]},
             "amount_invalid", "items[1].legs[0].amount")):
        good = payment(alice, shop, 1)
        rows = await batch(client, "independent", [good, bad])
        assert codes(rows) == ["posted", code], rows
        assert rows[1]["error"]["data"]["param"] == path, rows[1]
        if code != "account_not_found":
            assert rows[1]["error"]["data"]["recorded"] is False, rows[1]
            # Of an atomic batch nothing is executed then, and no id is used.
            good = payment(alice, shop, 1)
            reply = await client.reply("payment.batch", {"mode": "atomic", "items": [good, bad]})
            assert reply["error"]["data"]["code"] == code, reply
            assert reply["error"]["data"]["param"] == path, reply
            await client.refused("payment.get", {"id": good["id"]}, "not_found")
    assert await posted(client, shop) == 4


@case()
async def brief_answers_name_refusals_only(run):
    cluster = await run.common()
    client = await run.client(cluster, await cluster.follower())
    book = await Book.make(client)
    alice, shop = await book.customer(client, 10), await book.customer(client)
    items = [payment(alice, shop, "0"), payment(alice, shop, 6), payment(alice, shop, 6),
             payment(alice, shop, 1, id="x"), payment(alice, shop, 4)]
    params = {"mode": "independent", "results": "refused", "items": items}
    for replayed in (False, True):
        result = await client.call("payment.batch", params)
        rows = [(row["index"], row["error"]["data"]) for row in result["refused"]]
        assert [(index, data["code"], data["param"]) for index, data in rows] == [
            (0, "amount_zero", "items[0].amount"), (2, "insufficient_funds", "items[2].debit"),
            (3, "id_invalid", "items[3].id")], result
        assert rows[1][1]["replayed"] is replayed and result["posted"] == 2, result
        assert result["replayed"] == (2 if replayed else 0), result
    params = {"mode": "atomic", "results": "refused", "items": [payment(shop, alice, 1),
                                                                payment(shop, alice, 10)]}
    result = await client.call("payment.batch", params)
    assert [(row["index"], row["error"]["data"]["code"]) for row in result["refused"]] == [
        (0, "batch_aborted"), (1, "insufficient_funds")] and result["posted"] == 0, result
    # So many are read in one pass over their text.
    params["items"] = [payment(book.bank, shop, 1) for _ in range(ITEMS_MAX)]
    for mode in ("independent", "atomic"):
        result = await client.call("payment.batch", {**params, "mode": mode}, 40)
        assert result["refused"] == [] and result["posted"] == ITEMS_MAX, result
    # One id for all of them pays once, and the answer shows it.
    params = {**params, "mode": "independent", "items": params["items"][:1] * 1000}
    result = await client.call("payment.batch", params)
    assert (result["posted"], result["replayed"]) == (1000, 1000), result
    assert await posted(client, shop) == 10 + ITEMS_MAX


@case()
async def modes_and_counts(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice = await book.customer(client)
    item = payment(book.bank, alice, 1)
    for params, code, path in (({"mode": "maybe", "items": [item]}, "field_invalid", "mode"),
                               ({"items": [item]}, "missing_field", "mode"),
                               ({"mode": "atomic", "results": "some", "items": [item]},
                                "field_invalid", "results"),
                               ({"mode": "atomic", "items": []}, "too_many_items", "items"),
                               ({"mode": "atomic", "items": {}}, "field_invalid", "items"),
                               ({"mode": "atomic", "items": [5]}, "field_invalid", "items[0]")):
        await client.refused("payment.batch", params, code, number=-32602, param=path)
    many = [payment(book.bank, alice, 1) for _ in range(ITEMS_MAX + 1)]
    await client.refused("payment.batch", {"mode": "independent", "items": many}, "too_many_items",
                         number=-32602, param="items", recorded=False)
    assert await posted(client, alice) == 0


@case(60)
async def the_largest_batch_posts(run):
    cluster = await run.common()
    client = await run.client(cluster, await cluster.follower())
    book = await Book.make(client)
    alice = await book.customer(client)
    items = [payment(book.bank, alice, 1) for _ in range(ITEMS_MAX)]
    for mode in ("independent", "atomic"):
        rows = await batch(client, mode, items, 40)
        assert codes(rows) == ["posted"] * ITEMS_MAX
        assert balances(rows[-1]["result"])[alice] == ITEMS_MAX, "the second one is a replay"
    assert await posted(client, alice) == ITEMS_MAX


@case(60)
async def an_independent_batch_may_span_entries(run):
    """More than one log entry holds: each item in its order all the same."""
    client = await run.client(await run.common(), 2)
    book = await Book.make(client)
    alice = await book.customer(client)
    items = [payment(book.bank, alice, 1, metadata={"pad": "x" * 4000}) for _ in range(900)]
    rows = await batch(client, "independent", items, 40)
    assert codes(rows) == ["posted"] * len(items)
    assert seqs(rows) == sorted(seqs(rows))
    assert [balances(row["result"])[alice] for row in rows] == list(range(1, len(items) + 1))


@case()
async def an_atomic_batch_must_fit_one_entry(run):
    client = await run.client(await run.common(), 1)
    book = await Book.make(client)
    alice = await book.customer(client)
    items = [payment(book.bank, alice, 1, metadata={"pad": "x" * 4000}) for _ in range(300)]
    error = await client.refused("payment.batch", {"mode": "atomic", "items": items},
                                 "batch_too_large", number=-32602, recorded=False, retryable=False)
    assert error.param in ("items", None), error
    assert await posted(client, alice) == 0
    await client.refused("payment.get", {"id": items[0]["id"]}, "not_found")
    rows = await batch(client, "atomic", items[:200])
    assert codes(rows) == ["posted"] * 200


@case(60)
async def a_long_response_can_repeat_an_approved_refund(run):
    """Past 16 MiB of results, the ledger leaves out the legs of a refund."""
    async with programme(run) as node:
        names = [f"{number:064}" for number in range(64)]
        for name in names:
            await opened(node, name)
        eve = await user(node, "eve", ["*"], role="read")
        await rule(node, "large", 10, "payment", debit="shop", approvers=["eve"])
        wide = legs_payment(*(leg("bank", name, 1) for name in names))
        sale = payment("ann", "shop", 20)
        filler, refund = follow("refund", wide), follow("refund", sale)
        await node.pay(wide, filler, sale, refund)
        await eve.call("payment.approve", {"id": refund["id"]})
        items = [filler] * 2500 + [refund]
        done = await node.client.settled("payment.batch", {"mode": "independent", "items": items})
        last = done["results"][-1]["result"]
        assert (last["id"], last["status"], last["replayed"]) == (refund["id"], "posted", True)
