"""The harness fails a test that leaves undeclared damage or causes a sanitizer report. Its
clusters keep their leader, and live in TMPDIR."""
import asyncio
import os
import pathlib
import signal
import subprocess
from unittest import mock

from cluster import wait_until
from corruption import filled, flip_text, ledger_file, rest
from exit_statuses import AGAIN_STATUS, DATA_STATUS
from harness import HERE, case, require_program
from ports import free_ports

# It breaks a rule of each sanitizer, depending on its first argument.
FAULTY_PROGRAM = """
#include <stdlib.h>
int main(int count, char **arguments)
{
    volatile char *freed = malloc(1);
    free((void *)freed);
    return arguments[1][0] == 'a' ? *freed : 1 << (16 * count);
}
"""
CARELESS_TEST = """
import subprocess, sys, harness
@harness.case()
async def careless(run):
    subprocess.run(sys.argv[2:], capture_output=True)
sys.exit(harness.main(["--build", sys.argv[1], "__main__"]))
"""
# It may take only the block that has the given port.
GREEDY_TEST = """
import sys, ports
ports.PORT_MIN = int(sys.argv[1]) // ports.BLOCK_PORTS * ports.BLOCK_PORTS
ports.PORT_END = ports.PORT_MIN + ports.BLOCK_PORTS
print(ports.free_ports(1))
"""


def verdict(cluster):
    try:
        cluster.check_records()
    except AssertionError as error:
        return str(error)
    return "passed"


@case(60)
async def only_declared_damage_passes(run):
    cluster, _, account = await filled(run, nodes=3)
    await rest(cluster, 3)
    assert verdict(cluster) == "passed"
    flip_text(ledger_file(cluster, 3), account.encode())
    refused = f"check of node 3: undeclared status {DATA_STATUS}"
    assert refused in verdict(cluster)
    cluster.declare_damage(2, "table=")
    cluster.declare_damage(3, "another message")
    cluster.declare_damage(3, "table=", AGAIN_STATUS)
    assert refused in verdict(cluster)
    cluster.declare_damage(3, "table=")
    assert verdict(cluster) == "passed", verdict(cluster)


@case()
async def a_crash_of_the_check_fails_despite_declared_damage(run):
    cluster = await run.started(nodes=1)
    cluster.declare_damage(1, "table=")
    program = pathlib.Path(cluster.dir, "payledgerd")
    program.write_text("#!/bin/sh\necho table= >&2\nkill -KILL $$\n", encoding="utf-8")
    program.chmod(0o755)
    with mock.patch.object(cluster, "build", cluster.dir):
        assert f"undeclared status {-signal.SIGKILL}" in verdict(cluster)


@case(60)
async def a_sanitizer_report_fails_a_test_that_ignores_it(run):
    program = os.path.join(run.cluster().dir, "faulty")
    subprocess.run([require_program("gcc", "gcc"), "-w", "-fsanitize=address,undefined",
                    "-static-libasan", "-static-libubsan", "-o", program, "-xc", "-"],
                   input=FAULTY_PROGRAM, text=True, check=True)
    for fault, report in (("address", "heap-use-after-free"), ("undefined", "shift exponent")):
        done = subprocess.run(["/usr/bin/python3", "-Bc", CARELESS_TEST, run.build, program, fault],
                              cwd=HERE, env={**os.environ, "PAYLEDGER_SEED": "77"},
                              capture_output=True, text=True, check=False)
        assert done.returncode == 1 and report in done.stdout, done
        assert "PAYLEDGER_SEED=77" in done.stdout, done


@case()
async def the_port_of_a_stopped_node_goes_to_no_other_process(run):
    done = subprocess.run(["/usr/bin/python3", "-Bc", GREEDY_TEST, str(free_ports(1)[0])],
                          cwd=HERE, capture_output=True, text=True, check=False)
    assert "other tests have claimed" in done.stderr, done


@case()
async def a_cluster_lives_in_tmpdir(run):
    parent = run.cluster().dir
    done = subprocess.run(["/usr/bin/python3", "-Bc",
                           "import cluster; print(cluster.Cluster('').dir)"], cwd=HERE,
                          env={"TMPDIR": parent}, capture_output=True, text=True, check=True)
    assert os.path.dirname(done.stdout) == parent, done


async def pause(cluster, numbers, seconds):
    for number in numbers:
        cluster.pause(number)
    await asyncio.sleep(seconds)
    for number in numbers:
        cluster.resume(number)


async def terms(cluster):
    await cluster.wait_leader()
    return {(await cluster.status(number))["term"] for number in cluster.nodes}


@case()
async def pauses_cause_no_election(run):
    cluster = await run.started(raft="election_timeout_ms = 300")
    leader, before = await cluster.wait_leader(), await terms(cluster)
    for numbers, seconds in (([leader], 0.8), (set(cluster.nodes) - {leader}, 0.8),
                             (cluster.nodes, 2)):
        await pause(cluster, numbers, seconds)
        await asyncio.sleep(0.5)  # an election would have begun by now
        assert await terms(cluster) == before, f"an election after pausing {list(numbers)}"


async def check_starved_leader(cluster):
    leader, before = await cluster.wait_leader(), await terms(cluster)
    for _ in range(20):  # more than twice PACE_WINDOW_MS
        await pause(cluster, [leader], 0.3)
        await asyncio.sleep(0.05)
    assert await terms(cluster) == before
    assert "too slow to lead" not in cluster.log_text(leader)


@case()
async def a_starved_leader_stays(run):
    await check_starved_leader(await run.started())


@case(60, real_timeouts=True)
async def a_starved_leader_stays_with_real_timeouts(run):
    await check_starved_leader(await run.started(raft="election_timeout_ms = 5000"))


@case(60)
async def a_late_heartbeat_does_not_keep_a_former_leader(run):
    """libraft queues messages for absent peers, and sends them when they return."""
    cluster = await run.started()
    leader = await cluster.wait_leader()
    logged = len(cluster.log_text(leader))
    cluster.kill(*set(cluster.nodes) - {leader})

    async def stands():
        return "role=candidate" in cluster.log_text(leader)[logged:]
    await wait_until("the former leader to stand for election", 10, stands)
    cluster.start()
    await cluster.wait_leader()
