"""A reference may be spelled in any way, is returned as given, and posts in one spelling only."""
import os

from book import Book, fresh
from client import new_id, payment
from cluster import wait_until
from command_line import pay_tool
from harness import case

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
