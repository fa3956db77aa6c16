"""payledger bench: each option changes what is sent or measured."""
import collections
import json
import os

from command_line import pay_tool
from harness import case


def bench(cluster, *arguments, **options):
    done = pay_tool(cluster, "bench", "--json", "--accounts", "20", "--connections", "2",
                    "--seconds", "1", *arguments, timeout_s=60, **options)
    result = json.loads(done.stdout)
    assert result["checks"]["passed"], result
    return result, done.stderr


async def paid_by(client, cluster, *arguments):
    """The debit and credit accounts of the payments of one run."""
    begin = (await client.call("ledger.info", {}))["seq"]
    bench(cluster, "--rate", "200", "--arrivals", "uniform", *arguments)
    events = (await client.call("event.list", {"from": begin, "limit": 1000}))["events"]
    return sorted((event["legs"][0]["debit"], event["legs"][0]["credit"])
                  for event in events if event["type"] == "payment.posted")


@case(60)
async def seed_arrivals_and_exponent(run):
    cluster = await run.common(nodes=1)
    client = await run.client(cluster, 1)
    first = await paid_by(client, cluster, "--seed", "7")
    assert len(first) == 199  # at 5 ms, 10 ms, ... 995 ms
    assert await paid_by(client, cluster, "--seed", "7") == first
    for exponent, least, most in (("1", 60, 140), ("5", 190, 199)):
        pairs = await paid_by(client, cluster, "--seed", "8", "--distribution", "zipf",
                              "--exponent", exponent)
        top = collections.Counter(name for pair in pairs for name in pair).most_common(1)[0][1]
        assert least <= top <= most, (exponent, top)


@case(60)
async def series_flush_progress_and_reads_of_payments(run):
    cluster = await run.common(nodes=1)
    series = os.path.join(cluster.dir, "series")
    result, errors = bench(cluster, "--rate", "200", "--mix", "1:1", "--reads", "payment",
                           "--verify", "all", "--series", series, "--flush-dir", cluster.dir,
                           "--progress", "on")
    with open(series, encoding="utf-8") as file:
        assert sum(json.loads(line)["posted"] for line in file) == result["run"]["posted"] > 0
    assert result["checks"]["ids_checked"] == result["checks"]["ids_acknowledged"]
    assert result["run"]["reads"] > 0 and result["run"]["reads_failed"] == 0
    assert result["machine"]["flush_us"]["count"] == 200 and result["measured_s"] == 1
    assert "1/1 s" in errors
    pay_tool(cluster, "bench", "--flush-dir", series, status=2)
    pay_tool(cluster, "bench", "--series", cluster.dir, status=2)


@case(60)
async def a_short_backlog_drops_arrivals(run):
    result, _ = bench(await run.common(nodes=1), "--rate", "200000", "--arrivals", "uniform",
                      "--in-flight", "1", "--backlog", "3", "--verify", "none")
    assert result["run"]["posted"] + result["run"]["not_sent_requests"] == 199999
    # Without --backlog nothing is dropped before it has waited for five seconds.
    assert result["measured"]["not_sent_requests"] > 0 and result["series"][1]["posted"] <= 5
    assert result["checks"]["ids_checked"] == 0


@case(60)
async def retries_post_what_was_refused_for_now(run):
    cluster = await run.started(nodes=1)
    key = json.loads(pay_tool(cluster, "user", "create", "load", "--role", "admin", "--rate", "100",
                              "--json").stdout)["key"]
    # The third request is above the user's burst of 6,000 payments.
    result, _ = bench(cluster, "--rate", "8000", "--arrivals", "uniform", "--payments", "2040",
                      "--retry", "on", "--verify", "all", env={"PAYLEDGER_BENCH_KEY": key})
    assert result["run"]["posted"] == 3 * 2040 and result["run"]["refused"] == 0, result["run"]
    assert result["run"]["retries"] == result["errors"].get("overloaded", 0) // 2040


@case(60)
async def the_load_goes_to_the_chosen_nodes(run):
    cluster = await run.started()
    leader = await cluster.any_leader()
    follower = await cluster.follower()

    address = f"127.0.0.1:{cluster.nodes[follower].client_port}"

    async def requests():
        return [await cluster.metric_sum("payledger_requests_total", [number])
                for number in cluster.nodes]
    bench(cluster, "--rate", "10")  # opens the accounts
    for target, wanted in (("followers", set(cluster.nodes) - {leader}), (address, {follower})):
        before = await requests()
        bench(cluster, "--rate", "300", "--verify", "none", "--to", target)
        grown = zip(cluster.nodes, before, await requests())
        assert {number for number, old, new in grown if new - old > 50} == wanted, target


@case(60)
async def orders_have_three_legs_a_reference_and_metadata(run):
    cluster = await run.common(nodes=1)
    client = await run.client(cluster, 1)
    for payments in ("1", "5"):
        result, _ = bench(cluster, "--shape", "order", "--rate", "200", "--payments", payments)
        assert result["run"]["posted"] > 0 and result["run"]["refused"] == 0, result
    last = (await client.call("ledger.info", {}))["seq"]
    event = (await client.call("event.list", {"from": last - 1}))["events"][-1]
    assert [leg["amount"] for leg in event["legs"]] == ["90", "7", "3"], event
    assert event["reference"].startswith("order-") and "@" not in json.dumps(event), event
    pay_tool(cluster, "bench", "--shape", "order", "--accounts", "3", status=2)
