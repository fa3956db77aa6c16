#!/usr/bin/python3
"""Makes the README's picture of the console, from a minute of a simulated marketplace.

    tests/cluster/screenshot.py [FILE]      the default is docs/figures/console.png

It needs Chromium and a release build, and uses the Debian packages fonts-inter and pngquant if
they are installed.
"""
import asyncio
import base64
import itertools
import math
import os
import random
import shutil
import subprocess
import sys
import time

from chromium import page
from client import Client, leg, legs_payment, new_id, payment
from cluster import Cluster
from harness import TREE

SELLERS = [f"seller:{name}" for name in ("atelier-nord", "bike-works", "casa-verde", "paper-moon")]
CUSTOMERS = [f"customer:{number}" for number in range(1040, 1400)]
SECONDS = 62


async def open_marketplace(client):
    await client.settled("cluster.upgrade", {})
    for currency, bank, others in (("EUR", "bank:eur", ["platform:fees", *SELLERS, *CUSTOMERS]),
                                   ("USD", "bank:usd", ["treasury:usd"])):
        await client.call("currency.create", {"code": currency, "scale": 2})
        await client.call("account.open", {"id": bank, "currency": currency, "normal": "debit"})
        for account in others:
            await client.call("account.open", {"id": account, "currency": currency})
    await client.call("payment.create", payment("bank:usd", "treasury:usd", 12500000))
    await client.call("payment.batch", {"mode": "atomic", "items": [
        payment("bank:eur", customer, 90000) for customer in CUSTOMERS]})


async def order(client, chance, number):
    """A sale with a fee. Some are held first, some are refunded, and a few are too expensive."""
    customer, price = chance.choice(CUSTOMERS), chance.randrange(5, 120) * 100 - 10
    price *= 200 if number % 23 == 0 else 1
    sale = legs_payment(leg(customer, chance.choice(SELLERS), price - price // 20),
                        leg(customer, "platform:fees", price // 20), reference=f"order-{number}")
    if number % 3 == 0:
        sale["hold_seconds"] = 7 * 86400
    if "error" in await client.reply("payment.create", sale):
        return
    if number % 6 == 0 or number % 7 == 0:
        await asyncio.sleep(1)
        kind = "capture" if "hold_seconds" in sale else "refund"
        await client.reply("payment.create", {"id": new_id(), kind: sale["id"]})


async def trade(client, seconds):
    chance, begin, orders = random.Random(1), time.monotonic(), []
    for number in itertools.count(48200):
        elapsed = time.monotonic() - begin
        if elapsed > seconds:
            break
        orders.append(asyncio.create_task(order(client, chance, number)))
        await asyncio.sleep(chance.expovariate(30 + elapsed / 4 + 10 * math.sin(elapsed / 6)))
    await asyncio.gather(*orders)


async def capture(show, path):
    picture = await show.command("Page.captureScreenshot", {"format": "png"})
    with open(path, "wb") as file:
        file.write(base64.b64decode(picture["data"]))


async def main(path):
    cluster = Cluster(os.path.join(TREE, "build/release"), name="marketplace")
    try:
        cluster.format()
        cluster.start()
        leader = await cluster.wait_leader()
        client = await Client.open(cluster.url(leader))
        await open_marketplace(client)
        trading = asyncio.create_task(trade(client, SECONDS + 10))
        async with page(cluster, leader) as show:
            await show.screen(1360, height=900)
            await show.command("Emulation.setScrollbarsHidden", {"hidden": True})
            await asyncio.sleep(SECONDS)
            await capture(show, path)
        await trading
        await client.close()
    finally:
        cluster.close()
    if shutil.which("pngquant"):
        subprocess.run(["pngquant", "--force", "--strip", "--output", path, path], check=True)


if __name__ == "__main__":
    if len(sys.argv) > 2 or sys.argv[-1].startswith("-"):
        sys.exit(__doc__)
    asyncio.run(main(sys.argv[1] if sys.argv[1:] else f"{TREE}/docs/figures/console.png"))
