"""`bench/run upgrade`: a large cluster of the last release, in which one follower is replaced,
then rebuilt by this build, and then restarted with it."""

import asyncio

from . import catch_up, figures, payledger, report
from .drivers import Result
from .loads import ORDERS
from .payledger import Payledger
from .state import time_to_ready
from .workspace import Wrong


def run(system: Payledger, build: str, orders: int) -> Result:
    cluster = system.cluster
    system.start()
    system.open(ORDERS.accounts)
    catch_up.store_orders(system, orders)
    found: Result = {"stored": system.stored(), **catch_up.replace(system)}
    cluster.build = build
    with catch_up.spared_follower(system) as follower:
        calm = catch_up.steady_load(system)
        during: list[Result] = []
        with catch_up.repeating(lambda: during.append(catch_up.steady_load(system))):
            found["rebuild_s"], _ = catch_up.daemon(system, "rebuild", follower)
            found["rebuild_p99"] = catch_up.typical_p99(during) / catch_up.typical_p99([calm])
            asyncio.run(cluster.terminate(follower, payledger.READY_S))
            found["ready_s"] = time_to_ready(system, follower)
    if "switched to the rebuilt ledger" not in cluster.log_text(follower):
        raise Wrong(f"node {follower} did not switch: {cluster.tails()}")
    return found


def text(content: Result) -> str:
    rows = [[what, figures.ratio_text(content[name])] for what, name in (
        ("`payledgerd rebuild` beside the running node, s", "rebuild_s"),
        ("p99 during the rebuild, factor", "rebuild_p99"),
        ("ready after the restart with the new release, s", "ready_s"),
        ("for comparison, replacing a node with the earlier release, s", "replace_s"))]
    return report.page(content, ["", f"{content['stored']:,} stored"], rows)
