"""The loads that `payledger bench` cannot generate by itself."""

import concurrent.futures
import itertools
import json
import os
import shutil
import time
import uuid
from typing import Any

from . import figures, limits, workspace
from .payledger import Payledger
from .workload import Workload

Result = dict[str, Any]
SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "pay.lua")
POLL_PAUSE_S = 0.01
PAUSE_S_MAX = 30
LISTED = {"account": "bench-0000000", "limit": 1}


def call(system: Payledger, node: int, method: str, params: Result) -> Result:
    """Retries through an election, which a cluster may begin just after it was resumed."""
    deadline = time.monotonic() + PAUSE_S_MAX
    while "result" not in (reply := system.cluster.post(node, method, params, 60)):
        if reply["error"].get("data", {}).get("code") != "no_leader" or time.monotonic() > deadline:
            raise workspace.Failed(f"{method} failed: {reply}")
        time.sleep(POLL_PAUSE_S)
    return dict(reply["result"])


def payment(debit: str, credit: str, amount: int = 1) -> Result:
    return {"id": str(uuid.uuid4()), "debit": debit, "credit": credit, "amount": str(amount)}


def http(system: Payledger, load: Workload) -> Result:
    """Single payments over HTTP keep-alive connections to the leader."""
    if shutil.which("wrk") is None:
        raise workspace.Failed("wrk is missing: run scripts/install-deps --bench")
    port = system.cluster.nodes[system.ready()].client_port
    before, cpu_s = system.stored(), workspace.cpu_seconds(system.roots())
    out = system.space.call("wrk", "-t1", f"-c{load.clients}", f"-d{load.seconds}s", "-s", SCRIPT,
                            f"http://127.0.0.1:{port}", "--", str(int(time.time() * 1000)))
    cpu_s = workspace.cpu_seconds(system.roots()) - cpu_s
    done = json.loads(out.splitlines()[-1])
    return {"payments_per_s": done["requests"] * 1e6 / done["us"],
            "latency_us": {"p50": done["p50"], "p99": done["p99"]},
            "cores": cpu_s * 1e6 / done["us"],
            "right": system.stored() - before >= done["requests"]}


def under_limits(system: Payledger, load: Workload, *more: limits.Call) -> Result:
    """The load with an API key, under the guide's rules. Each account is a customer and a seller.
    Later rounds repeat the set-up, which changes nothing."""
    leader = system.ready()
    for method, params in (*limits.guide("bench-*", "bench-*"), *more):
        call(system, leader, method,
             params | {"currency": "BENCH"} if "currency" in params else params)
    result = system.run(load, env={"PAYLEDGER_BENCH_KEY": limits.KEY})
    if result["refused"] > result["overloaded"]:
        raise workspace.Failed("payments were refused although they are within all limits")
    return result


def under_balance_rule(system: Payledger, load: Workload) -> Result:
    return under_limits(system, load, limits.rule("most", "*", "bench-*", "balance", each="credit"))


def pay_then_list(system: Payledger, load: Workload) -> Result:
    """Pays and lists at once, on each node in turn. The latency is that of the list."""
    samples: list[int] = []
    right = True
    nodes = itertools.cycle(system.cluster.nodes)
    begin = time.monotonic()
    while time.monotonic() < begin + load.seconds:
        node = next(nodes)
        paid = call(system, node, "payment.create", payment("bench-0000000", "bench-0000001"))
        asked = time.monotonic()
        page = call(system, node, "payment.list", LISTED)
        samples.append(int((time.monotonic() - asked) * 1e6))
        right = right and page["payments"][0]["id"] == paid["id"]
    return {"payments_per_s": len(samples) / (time.monotonic() - begin),
            "latency_us": figures.latency(samples), "right": right}


def leader_deaths(system: Payledger, load: Workload) -> Result:
    """Kills the leader once for each of the load's seconds. The latency is the time from the kill
    to the next acknowledged payment, which a client at a follower retries every 10 ms."""
    samples: list[int] = []
    before = system.stored()
    for turn in range(load.seconds):
        leader = system.ready()
        time.sleep(1)  # the restarted node connects to the other follower
        follower = [node for node in system.cluster.nodes if node != leader][turn % 2]
        params = payment("bench-0000000", "bench-0000001")
        killed = time.monotonic()
        system.cluster.kill(leader)
        while "result" not in system.cluster.post(follower, "payment.create", params):
            if time.monotonic() > killed + PAUSE_S_MAX:
                raise workspace.Failed(f"no payment {PAUSE_S_MAX} s after the leader's death")
            time.sleep(POLL_PAUSE_S)
        samples.append(int((time.monotonic() - killed) * 1e6))
        system.cluster.start(leader)
    return {"payments_per_s": 0, "latency_us": figures.latency(samples),
            "right": system.stored() == before + len(samples)}


def polled(system: Payledger, load: Workload) -> Result:
    """The load, while a reader polls the leader for a linearizable list."""
    leader = system.ready()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        paying = pool.submit(system.run, load)
        while not paying.done():
            call(system, leader, "payment.list", LISTED)
            time.sleep(POLL_PAUSE_S)
        return paying.result()
