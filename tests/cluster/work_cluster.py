"""What the topics `work`, `work_lists`, `atomic_work` and `mixed_limits` share."""
import costly
from releases import TENTH, release_build

# With this timeout, a crowded machine causes no `unknown`.
PATIENT = "request_timeout_ms = 60000\n"
DISPUTE = "unlike this node"


async def opened(run, old=(), **options):
    """A cluster with a bank and a shop. The nodes in `old` run release 0.6.3."""
    cluster = run.cluster(**{"nodes": 3, "top": PATIENT, **options})
    cluster.format()
    for number in old:
        cluster.start(number, build=release_build(TENTH))
    cluster.start()
    await cluster.lead(1)
    costly.call(cluster, "currency.create", code="EUR", scale=2)
    costly.open_all(cluster, ["bank", "shop", "careless:a", "careless:b"])
    return cluster


async def pages(client, method, **params):
    found = [await client.settled(method, params)]
    while found[-1]["cursor"] is not None and not found[-1].get("end"):
        found.append(await client.settled(method, {**params, "cursor": found[-1]["cursor"]}))
        assert found[-1]["cursor"] != found[-2]["cursor"] or found[-1].get("end"), "no advance"
    return found


def rows(found, name="payments"):
    return [row for page in found for row in page[name]]
