"""Clusters with users that can read only some accounts, and their clients."""
import hashlib

from client import Client, payment
from cluster import wait_until


def key_of(user):
    return "plk1_" + hashlib.sha256(user.encode()).hexdigest()[:42] + "A"


def user_params(user, **more):
    fingerprint = hashlib.sha256(key_of(user).encode()).hexdigest()
    return {"id": user, "role": "pay", "fingerprint": fingerprint, **more}


def uid(number):
    return f"abcdef00-0000-4000-8000-{number:012}"


async def logged_in(run, cluster, user, node=1):
    client = await Client.open(cluster.url(node).replace("://", f"://user:{key_of(user)}@"))
    run.clients.append(client)
    return client


async def town(run, nodes=1, **options):
    """carol has 10.00 EUR. Gives the cluster, an administrator's client and hers."""
    cluster = await run.started(nodes=nodes, **options)
    await (await run.client(cluster)).settled("user.create", user_params("ann", role="admin"))
    ann = await logged_in(run, cluster, "ann")
    await ann.call("access.set", {"closed": True})
    await ann.call("currency.create", {"code": "EUR", "scale": 2})
    await ann.call("account.open", {"id": "bank", "currency": "EUR", "overdraft": "unlimited"})
    for name in ("carol", "shop"):
        await ann.call("account.open", {"id": name, "currency": "EUR"})
    await ann.call("payment.create", payment("bank", "carol", 1000, id=uid(1)))
    await ann.call("user.create", user_params("carol"))
    return cluster, ann, await logged_in(run, cluster, "carol", nodes)


def pushed(client):
    return [one["params"] for one in client.strays if one["method"] == "event"]


async def pushed_until(client, seq):
    async def there():
        return any(one["seq"] >= seq for one in pushed(client))
    await wait_until(f"the event of seq {seq}", 20, there)
    return pushed(client)
