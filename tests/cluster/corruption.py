"""Fills a node's ledger file and flips bits in it."""
import os

from book import Book
from client import payment

DAMAGED = "the ledger's file is corrupt"
PAYMENTS = 200


def ledger_file(cluster, number):
    return os.path.join(cluster.data_dir(number), "ledger", "data.mdb")


def read(path):
    with open(path, "rb") as file:
        return file.read()


def flip_text(path, text):
    """Flips a bit in each place where the text stands: at least one of them is in use."""
    data = read(path)
    place = data.find(text)
    assert place >= 0, f"{text} is not in {path}"
    with open(path, "r+b") as file:  # only these bytes: a running node may be writing others
        while place >= 0:
            os.pwrite(file.fileno(), bytes([data[place] ^ 1]), place)
            place = data.find(text, place + 1)


async def filled(run, **options):
    """A cluster with a book of payments; (cluster, book, account)."""
    cluster = await run.started(**options)
    client = await run.client(cluster, await cluster.any_leader())
    book = await Book.make(client)
    account = await book.customer(client)
    for _ in range(PAYMENTS):
        await client.call("payment.create", payment(book.bank, account, 1))
    await cluster.wait_equal()
    return cluster, book, account


async def rest(cluster, number):
    """Stops a node, with all that it has in its ledger."""
    status, _ = await cluster.terminate(number, 8)
    assert status == 0, status
