"""Fills a cluster, stops nodes and puts older copies of their data back."""
import os
import shutil

from book import Book
from client import payment


async def filled(run, payments=20, **options):
    """A cluster with a book of payments; (cluster, book, account)."""
    cluster = await run.started(**options)
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    account = await book.customer(client)
    await pay(client, book, account, payments)
    await cluster.wait_equal()
    return cluster, book, account


async def pay(client, book, account, count):
    for _ in range(count):
        await client.call("payment.create", payment(book.bank, account, 1))


async def rest(cluster, *numbers):
    for number in numbers:
        status, _ = await cluster.terminate(number, 8)
        assert status == 0, status


def put_back(copy, folder):
    """As an operator restores files: the folder of before is gone."""
    shutil.rmtree(folder)
    shutil.copytree(copy, folder)


async def copied(run, cluster):
    """Keeps how all nodes are now; returns a client of their next life, and the folder."""
    then = os.path.join(cluster.dir, "then")
    await rest(cluster, *cluster.nodes)
    for number in cluster.nodes:
        shutil.copytree(cluster.data_dir(number), os.path.join(then, str(number)))
    cluster.start()
    return await run.client(cluster, await cluster.wait_leader()), then


async def put_all_back(cluster, then):
    """All nodes forget what happened since `then`; returns the disk of one that did not."""
    kept = os.path.join(cluster.dir, "kept")
    await rest(cluster, *cluster.nodes)
    os.rename(cluster.data_dir(1), kept)
    os.mkdir(cluster.data_dir(1))
    for number in cluster.nodes:
        put_back(os.path.join(then, str(number)), cluster.data_dir(number))
        cluster.vouch(number, check=True)
    cluster.start()
    await cluster.wait_leader()
    return kept
