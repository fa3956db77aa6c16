"""What the systemd unit and the Kubernetes manifest allow is enough for a node. The tests in
confined.txt run under their restrictions too."""
from harness import case
from raft_files import Ledger
from surroundings import Pod, Systemd

REAL_TIMEOUTS = True

WARNING = "cannot read the boot id"


async def crash_beside_an_absent_node(run, surroundings):
    """Only the boot id shows that the machine kept running, and so that no write was lost."""
    run.surroundings = surroundings
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await cluster.lead(1)
    cluster.kill(3)
    await ledger.pay()
    cluster.kill(1)
    cluster.start(1)
    await ledger.check()
    assert WARNING not in cluster.log_text(1)
    metrics = await cluster.metrics(1)
    for name in ("payledger_disk_free_bytes", "payledger_memory_limit_bytes", "process_open_fds",
                 "process_resident_memory_bytes"):
        assert metrics[name] > 0, name


@case(90, sanitized=False)
async def the_unit_lets_a_crashed_leader_go_on(run):
    await crash_beside_an_absent_node(run, Systemd)


@case(90, sanitized=False)
async def the_manifest_lets_a_crashed_leader_go_on(run):
    await crash_beside_an_absent_node(run, Pod)


@case(60, sanitized=False)
async def a_node_warns_if_the_boot_id_is_hidden(run):
    run.surroundings = lambda cluster: Systemd(cluster, "ProcSubset=pid")
    cluster = await run.started(nodes=1)
    assert cluster.log_text(1).count(WARNING) == 1
    cluster.kill(1)
    cluster.start(1)
    await cluster.wait_leader()
    assert cluster.log_text(1).count(WARNING) == 2
