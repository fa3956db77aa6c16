#!/usr/bin/python3
"""Makes the README's picture of the console, from a month of a simulated marketplace.

    tests/cluster/screenshot.py [FILE]      the default is docs/figures/console.png

It needs Chromium and a release build, and uses the Debian packages fonts-inter and pngquant if
they are installed.
"""
import asyncio
import base64
import datetime
import os
import random
import shutil
import subprocess
import sys
import time
import uuid

from backups import Backup
from chromium import page
from client import Client, leg, legs_payment, payment
from cluster import Cluster
from harness import TREE
from import_files import imported, line

SELLERS = [f"seller:{name}" for name in ("atelier-nord", "bike-works", "casa-verde", "paper-moon")]
CUSTOMERS = [f"customer:{number}" for number in range(1040, 1400)]
DAYS = 32
ZONE = "America/Los_Angeles"


def order(chance, number):
    """A sale with a fee. Some are held first, and some are refunded."""
    def some_id():
        return str(uuid.UUID(int=chance.getrandbits(128), version=4))
    customer, price = chance.choice(CUSTOMERS), chance.randrange(5, 120) * 100 - 10
    if number % 5 == 0:
        return [payment("bank:usd", "seller:harbor-goods", price, id=some_id(),
                        reference=f"order-{number}")]
    sale = legs_payment(leg(customer, chance.choice(SELLERS), price - price // 20),
                        leg(customer, "platform:fees", price // 20), id=some_id(),
                        reference=f"order-{number}")
    if number % 6 == 0:
        return [{**sale, "hold_seconds": 7 * 86400}, {"id": some_id(), "capture": sale["id"]}]
    return [sale, {"id": some_id(), "refund": sale["id"]}] if number % 19 == 0 else [sale]


def history():
    """The input of `payledgerd import`, with more orders on weekdays and towards the end."""
    def at(seconds):
        return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%FT%TZ")
    chance, end = random.Random(1), time.time() - 5
    now = end - DAYS * 86400
    for currency, others in (("EUR", ["platform:fees", *SELLERS, *CUSTOMERS]),
                             ("USD", ["seller:harbor-goods"])):
        yield line(at(now), "currency.create", {"code": currency, "scale": 2})
        yield line(at(now), "account.open", {"id": f"bank:{currency.lower()}",
                                             "currency": currency, "normal": "debit"})
        for account in others:
            yield line(at(now), "account.open", {"id": account, "currency": currency})
    yield line(at(now), "period.set", {"zone": ZONE})
    for customer in CUSTOMERS:
        yield line(at(now), "payment.create", payment("bank:eur", customer, 400000))
    number = 48200
    while True:
        weekend = time.gmtime(now - 8 * 3600).tm_wday >= 5
        daily = (330 - 4 * (end - now) / 86400) * (0.6 if weekend else 1)
        now, number = now + chance.expovariate(daily / 86400), number + 1
        if now > end:
            return
        for params in order(chance, number):
            yield line(at(now), "payment.create", params)


async def open_marketplace(cluster, more=()):
    """Starts the cluster with the history, and returns its leader and a client."""
    cluster.make_pki()
    cluster.write_config()
    imported(cluster, [*history(), *more], check=True)
    Backup(cluster).restore(cluster)
    cluster.start()
    leader = await cluster.wait_leader()
    return leader, await Client.open(cluster.url(leader))


async def capture(show, path):
    picture = await show.command("Page.captureScreenshot", {"format": "png"})
    with open(path, "wb") as file:
        file.write(base64.b64decode(picture["data"]))


async def main(path):
    cluster = Cluster(os.path.join(TREE, "build/release"), name="marketplace")
    try:
        leader, client = await open_marketplace(cluster)
        async with page(cluster, leader) as show:
            await show.screen(1360, height=900)
            await show.command("Emulation.setScrollbarsHidden", {"hidden": True})
            await show.sees("any one node may fail", within="summary")
            await show.sees("Previous 30 days", "Live", "order-")
            await show.until("!document.querySelector('.loading')")
            await capture(show, path)
        await client.close()
    finally:
        cluster.close()
    if shutil.which("pngquant"):
        subprocess.run(["pngquant", "--force", "--strip", "--output", path, path], check=True)


if __name__ == "__main__":
    if len(sys.argv) > 2 or sys.argv[-1].startswith("-"):
        sys.exit(__doc__)
    asyncio.run(main(sys.argv[1] if sys.argv[1:] else f"{TREE}/docs/figures/console.png"))
