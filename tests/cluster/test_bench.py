"""payledger bench: what it sends, counts and checks, against real nodes."""
import json

from command_line import pay_tool
from harness import case


def bench(cluster, *arguments, env=None):
    ended = pay_tool(cluster, "bench", "--json", "--accounts", "50", "--connections", "3",
                     *arguments, timeout_s=60, env=env or {})
    assert ended.returncode == 0, (ended.returncode, ended.stdout, ended.stderr)
    return json.loads(ended.stdout)


def is_right(result):
    checks = result["checks"]
    assert checks["passed"] is True, checks
    assert checks["ids_checked"] == result["run"]["posted"], checks
    assert result["run"]["posted"] > 0 and result["run"]["unknown"] == 0, result["run"]
    for node in result["nodes"]:
        assert node["known"] and node["memory_bytes"] > 0 and node["entries_per_s"] > 0, node
    assert [node["leader"] for node in result["nodes"]].count(True) == 1
    latency = result["latency_us"]
    assert 0 < latency["p50"] <= latency["p99"] <= latency["max"], latency


@case(limit_s=90)
async def closed_loop(run):
    cluster = await run.common()
    for payments in ("1", "50"):
        result = bench(cluster, "--seconds", "2", "--payments", payments, "--in-flight", "4",
                       "--verify", "1000000")
        is_right(result)
        assert result["settings"]["rate_per_s"] == 0
        assert len(result["series"]) >= 2


@case(limit_s=90)
async def open_loop_keeps_its_rate(run):
    cluster = await run.common()
    result = bench(cluster, "--seconds", "3", "--rate", "200", "--mix", "3:1", "--distribution",
                   "zipf", "--ids", "random", "--verify", "1000000")
    is_right(result)
    counts = result["measured"]
    sent = counts["posted"] + counts["reads"] + counts["not_sent_requests"] + counts["refused"]
    assert 450 <= sent <= 750, counts
    assert sum(row["posted"] for row in result["series"]) == result["run"]["posted"], result


@case(limit_s=90)
async def the_load_has_a_key_of_its_own(run):
    cluster = await run.common()
    key = pay_tool(cluster, "user", "create", "loader", "--role", "pay", "--accounts",
                   "bench-*").stdout.strip()
    result = bench(cluster, "--seconds", "1", "--rate", "50", env={"PAYLEDGER_BENCH_KEY": key})
    is_right(result)
    assert "payment.posted" in pay_tool(cluster, "events", "--user", "loader", "--json").stdout
    done = cluster.tool("bench", env={"PAYLEDGER_BENCH_KEY": "hunter2"}, check=False)
    assert done.returncode == 2 and "PAYLEDGER_BENCH_KEY" in done.stderr, done
