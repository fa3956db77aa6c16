"""A reference may be spelled in any way, is returned as given, and posts in one spelling only."""
import os

from book import Book, fresh
from client import new_id, payment
from cluster import wait_until
from command_line import pay_tool
from harness import case
from restricted_users import town, uid

# Pairs that are one reference. Release beb403e3 accepted only the second of each.
SPELLINGS = [("thanks \u2764\ufe0f", "thanks \u2764"), ("order\t7", "order 7"),
             ("cafe\u0301", "caf\u00e9"), ("two\nlines ", "two lines"),
             ("no\u00a0break\u200b", "no break"), ("\u202emirror\x1b", "mirror")]


@case()
async def two_spellings_post_once(run):
    cluster = await run.common()
    client = await run.client(cluster, await cluster.follower())
    book = await Book.make(client)
    account = await book.customer(client)
    for pair in SPELLINGS:
        for spellings in (pair, pair[::-1]):
            prefix = fresh("r")
            first, second = (prefix + text for text in spellings)
            one = payment(book.bank, account, 1, reference=first)
            assert not (await client.call("payment.create", one))["replayed"]
            for text in (first, second):
                assert (await client.call("payment.create", {**one, "reference": text}))["replayed"]
                found = await client.call("payment.get", {"reference": text})
                assert (found["id"], found["reference"]) == (one["id"], first), found
                await client.refused("payment.create", {**one, "id": new_id(), "reference": text},
                                     "reference_conflict", recorded=True)
    assert (await client.call("account.get", {"id": account}))["posted"] == str(2 * len(SPELLINGS))
    for words in (("history", account), ("statement", account), ("statement", account, "--csv")):
        shown = pay_tool(cluster, *words).stdout
        assert "mirror" in shown and not set(shown) & {"\x1b", "\u202e", "\t"}, shown


@case()
async def a_new_cluster_takes_its_level_without_a_seq(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    assert "cluster upgrade" not in pay_tool(cluster, "status").stdout
    assert (await client.call("currency.create", {"code": "EUR", "scale": 2}))["seq"] == 1

    async def newest():
        status = await cluster.status(1)
        return status["level"] == status["level_known"] >= 2
    await wait_until("the newest level", 5, newest)


@case()
async def a_restored_cluster_is_at_the_newest_level(run):
    cluster = run.cluster(nodes=1)
    cluster.make_pki()
    cluster.write_config()
    backup = os.path.join(os.path.dirname(__file__), "level1", "backup")
    cluster.daemon("restore", "--config", cluster.config, "--node", "1", "--from", backup,
                   check=True)
    cluster.start()
    await cluster.wait_leader()
    status = await cluster.status(1)
    assert status["level"] == status["level_known"] >= 2, status


async def found(client, prefix, **more):
    """The references on all pages."""
    references, cursor = [], None
    while True:
        page = await client.call("payment.list",
                                 {"reference_prefix": prefix, "cursor": cursor, **more})
        references += [one["reference"] for one in page["payments"]]
        cursor = page["cursor"]
        if cursor is None:
            return references


@case()
async def payments_are_found_by_a_prefix_of_their_reference(run):
    cluster, ann, carol = await town(run)
    longest = "z" * 128
    for reference in ("order 70", "order\t7 tip", "order 7", "order 6\u00ff", "order 8", "order",
                      "cafe\u0301 1", "cafe 2", longest, longest[:-1] + "y"):
        await ann.call("payment.create", payment("bank", "carol", 1, reference=reference))
    hidden = await ann.call("payment.create", payment("bank", "shop", 1, reference="order 7 fee"))
    await ann.refused("payment.create", payment("shop", "bank", 9, reference="order 7 refused"))
    await ann.refused("payment.create", {"id": uid(2), "refund": uid(1), "amount": "9999"})
    order = ["order 7", "order 7 fee", "order\t7 tip"]
    for limit in (1, 100):
        assert await found(ann, "order 7", limit=limit) == [*order, "order 70"]
        assert await found(ann, " order\u00a07  ", limit=limit) == order
        assert await found(carol, "order 7 ", limit=limit) == ["order 7", "order\t7 tip"]
    assert await found(ann, "caf\u00e9") == await found(ann, "cafe\u0301") == ["cafe\u0301 1"]
    assert await found(ann, longest) == [longest]
    assert await found(ann, "Order") == []

    for client, prefix, cursor in ((carol, "order", hidden["seq"]), (ann, "caf", hidden["seq"]),
                                   (ann, "order", 1)):
        await client.refused("payment.list", {"reference_prefix": prefix, "cursor": str(cursor)},
                             "cursor_invalid")
    for prefix in ("", " \u200b", longest + "z", 7):
        await ann.refused("payment.list", {"reference_prefix": prefix}, "field_invalid")
    await ann.refused("payment.list", {"reference_prefix": "o", "prefix": "0"}, "fields_exclusive")

    await ann.call("access.set", {"closed": False})
    shown = pay_tool(cluster, "payment", "list", "--reference-prefix", "order 7 ").stdout
    assert len(shown.splitlines()) == 4 and hidden["id"] in shown, shown
    shown = pay_tool(cluster, "payment", "list", "--prefix", uid(0)[:8]).stdout
    assert uid(1) in shown and "refused" in shown and uid(2) in shown, shown


@case()
async def hidden_payments_change_no_page_of_a_reference_prefix(run):
    _, ann, carol = await town(run)
    for reference in ("order 0", "order 9"):
        await ann.call("payment.create", payment("bank", "carol", 1, reference=reference))

    async def pages():
        replies = [await carol.call("payment.list", {"reference_prefix": prefix, "limit": limit})
                   for prefix in ("order", "order 0", "order 0-") for limit in (1, 2, 100)]
        return [(reply["payments"], reply["cursor"]) for reply in replies]
    alone = await pages()
    await ann.call("payment.batch", {"mode": "independent", "items": [
        payment("bank", "shop", 1, reference=f"order 0-{number}") for number in range(4200)]})
    assert await pages() == alone
    assert await found(carol, "order", limit=1) == ["order 0", "order 9"]
    assert len(await found(ann, "order", limit=1000)) == 4202
