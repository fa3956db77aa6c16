"""After an unclean stop any log may be short, whether or not it looks torn."""
import pathlib
import re
import shutil
import uuid

from book import posted
from client import payment
from cluster import free_ports
from command_line import pay_tool
from harness import case
from health import all_spare, problems, shown
from lmdb_pages import ledger_path
from proxy import Proxy
from raft_files import Ledger, batches, open_segment, overwrite, raft_dir, tear
from releases import TENTH, release_build
from rollback import put_back
from runbooks import section
from waits import proceed, reboot, reported_wait

REAL_TIMEOUTS = True

GOES_ON = "going on without node"
MAY_END = "After a power cut, the wait may end by itself, with the same risk"


async def last_write_dropped(run, raft="", first_build=None):
    """All nodes have crashed, and only node 1's log has the last payment. Node 2 has lost it
    without a trace, and node 3 never had it. Returns the ledger and that payment's id."""
    ledger = await Ledger.start(run, raft=raft, first_build=first_build)
    cluster = ledger.cluster
    await ledger.stop()
    files = {number: pathlib.Path(ledger_path(cluster, number)) for number in (1, 2)}
    before = {number: file.read_bytes() for number, file in files.items()}
    cluster.start()
    await cluster.lead(1)
    await ledger.pay()
    await cluster.wait_equal()
    cluster.kill(3)
    last = payment(ledger.book.bank, ledger.account, 1)
    await (await run.client(cluster, 1)).call("payment.create", last)
    ledger.paid += 1
    cluster.kill(1, 2)
    for number, file in files.items():
        file.write_bytes(before[number])  # the ledgers had not been flushed since
    segment = open_segment(cluster, 2)
    data, writes = segment.read_bytes(), batches(segment)
    at = next(at for at, _, end in writes if uuid.UUID(last["id"]).bytes in data[at:end])
    overwrite(segment, at, bytes(writes[-1][2] - at))
    return ledger, last["id"]


@case(90)
async def a_connected_node_with_the_payment_is_not_passed_over(run):
    ledger, _ = await last_write_dropped(run)
    cluster = ledger.cluster
    # Node 1 is slow to stand for election, so the other two get the first chance.
    patient = cluster.write_config(
        re.sub(r"election_timeout_ms = \d+", "election_timeout_ms = 3000", cluster.config_text()),
        cluster.config + ".patient")
    cluster.start(1, config=patient)
    await ledger.logged(1, "serves clients", 3)
    cluster.start(2, 3)
    assert await cluster.wait_leader(40) == 1
    await ledger.check()


@case(120)
async def the_wait_after_a_power_cut_outlasts_restarts(run):
    ledger, _ = await last_write_dropped(run)
    cluster = ledger.cluster
    reboot(cluster, 2)
    cluster.start(2, 3)
    await ledger.logged(3, GOES_ON)  # its machine kept running
    await ledger.stop(2)
    pathlib.Path(cluster.data_dir(2), "proceed-without-1").touch()  # of a killed command
    cluster.start(2)
    assert await reported_wait(cluster, 2, "vote_withheld", 1) == 2
    assert MAY_END not in (await cluster.status(2))["summary"]
    await ledger.logged(2, "vote_withheld: node 2 must wait until node 1 returns: start node 1, or "
                        "run `payledgerd proceed --without 1` on node 2 and risk losing payments\n")
    cluster.start(1)
    await ledger.check()
    assert GOES_ON not in cluster.log_text(2)


@case(120)
async def one_command_goes_on_and_the_lost_payment_is_logged(run):
    ledger, lost = await last_write_dropped(run)
    cluster = ledger.cluster
    reboot(cluster, 2, 3)
    cluster.start(2, 3)
    await reported_wait(cluster, 3, "vote_withheld", 1)
    wrong = proceed(cluster, 2, 3)
    assert wrong.returncode == 75 and "not waiting for node 3" in wrong.stderr, wrong
    assert await cluster.leader() is None
    assert proceed(cluster, 2, 1).returncode == 0
    ledger.paid -= 1
    await ledger.check()
    cluster.start(1)
    await ledger.check()
    await ledger.logged(1, f"payments={lost}")


@case(90)
async def a_power_cut_from_which_all_return_needs_no_operator(run):
    ledger, _ = await last_write_dropped(run)
    cluster = ledger.cluster
    reboot(cluster, 1, 2, 3)
    cluster.start(2, 3)
    await reported_wait(cluster, 2, "vote_withheld", 1)
    assert MAY_END not in (await cluster.status(2))["summary"]
    cluster.start(1)
    await ledger.check()
    assert not any(GOES_ON in cluster.log_text(number) for number in cluster.nodes)


@case(60)
async def a_restart_within_the_same_boot_needs_no_operator(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    cluster.kill(3)
    await ledger.pay()
    cluster.kill(1, 2)
    cluster.start(1, 2)
    await ledger.check()


@case(90)
async def the_wait_after_a_power_cut_expires(run):
    ledger = await Ledger.start(run, raft="peer_wait_seconds = 3")
    cluster = ledger.cluster
    cluster.kill(1, 2, 3)
    reboot(cluster, 2, 3)
    cluster.start(2, 3)
    await ledger.check()
    assert f"{GOES_ON} 1" in cluster.log_text(2)


@case(90)
async def status_says_that_the_wait_after_a_power_cut_may_end(run):
    ledger = await Ledger.start(run, raft="peer_wait_seconds = 3600")
    cluster = ledger.cluster
    cluster.kill(3)
    await cluster.wait_leader()
    await ledger.pay()
    cluster.kill(1, 2)
    reboot(cluster, 1, 2)
    cluster.start(1, 3)
    await shown(cluster, 1, "its wait", lambda status: 1 in problems(status, "vote_withheld"))
    await reported_wait(cluster, 1, "vote_withheld", 2)
    printed = pay_tool(cluster, "status", node=1, status=1).stdout
    first = printed.splitlines()[0]
    assert first.startswith("Payments have stopped. Node 1 must wait until node 2 returns"), first
    assert MAY_END in first and "Payments up to seq" in first, first
    assert first.endswith("was removed or is only cut off."), first
    assert "proceed --config cluster.conf --node 1 --without 2" in printed, printed
    assert problems(await cluster.status(1), "vote_withheld")[1].endswith(MAY_END)
    assert f"| `{GOES_ON}` in a log |" in section("recovery.md#choose-a-runbook")


@case(60)
async def a_clean_stop_needs_no_wait(run):
    ledger = await Ledger.start(run)
    await ledger.stop()
    reboot(ledger.cluster, 2, 3)
    ledger.cluster.start(2, 3)
    await ledger.check()
    assert GOES_ON not in ledger.cluster.log_text(2)


@case(90)
async def four_of_five_pay_with_two_torn_logs(run):
    ledger = await Ledger.start(run, nodes=5)
    cluster = ledger.cluster
    cluster.kill(*cluster.nodes)
    reboot(cluster, *cluster.nodes)
    tear(cluster, 1)
    tear(cluster, 2)
    cluster.start(1, 2, 3, 4)
    await ledger.check()


async def pays_beside_a_lost_log(run, lose):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await cluster.lead(1)
    await ledger.pay()
    cluster.kill(3)
    lose(cluster)
    cluster.kill(1)
    tear(cluster, 1)
    cluster.start(1, 3)
    await cluster.wait_leader(40)
    await ledger.pay()
    await cluster.wait_equal()


@case(90)
async def a_torn_log_does_not_wait_for_a_replaced_disk(run):
    def replace(cluster):
        shutil.rmtree(cluster.data_dir(3))
        cluster.daemon("join", "--config", cluster.config, "--node", "3", check=True)
    await pays_beside_a_lost_log(run, replace)


@case(90)
async def a_torn_log_does_not_wait_for_a_node_that_must_rejoin(run):
    def empty(cluster):
        for path in raft_dir(cluster, 3).iterdir():
            path.unlink()
    await pays_beside_a_lost_log(run, empty)


def move_without_moved(cluster, number):
    old = shutil.copytree(cluster.data_dir(number), f"{cluster.dir}/old{number}")
    put_back(old, cluster.data_dir(number))


async def copy_is_awaited(run, build):
    ledger, _ = await last_write_dropped(run, "peer_wait_seconds = 6", build)
    cluster = ledger.cluster
    reboot(cluster, 2, 3)
    move_without_moved(cluster, 1)
    cluster.start(2)
    await ledger.logged(2, "serves clients", 3)
    cluster.start(1, build=build)
    await shown(cluster, 2, "the copy", lambda status: "payledgerd moved" in status["summary"])
    cluster.start(3)
    await reported_wait(cluster, 3, "vote_withheld", 1)
    await ledger.logged(3, "no leader for 10 s")
    assert "payledgerd moved" in (await cluster.status(3))["summary"]
    await ledger.stop(1)
    cluster.vouch(1, check=True)
    # The others hear node 1 before their own connections to it are up.
    proxy = Proxy(cluster.nodes[1].peer_port, *free_ports(1))
    cluster.node_lines[1] = f'peer_listen = "127.0.0.1:{proxy.target_port}"'
    cluster.start(1, config=cluster.write_config(path=cluster.config + ".proxied"))
    for number in (2, 3):
        await shown(cluster, number, "no copy",
                    lambda status: "payledgerd moved" not in status["summary"])
    await proxy.start()
    try:
        await cluster.wait_leader(40)
        await ledger.pay()
        await cluster.wait_equal()
    finally:
        await proxy.close()
    client = await run.client(cluster, 3)
    assert await posted(client, ledger.account) == ledger.paid
    assert GOES_ON not in cluster.log_text(2) + cluster.log_text(3)


@case(90)
async def a_copied_directory_is_awaited_and_moved_is_named(run):
    await copy_is_awaited(run, run.build)


@case(90, sanitized=False)  # the last release has no such build
async def a_copy_on_the_last_release_is_awaited_too(run):
    await copy_is_awaited(run, release_build(TENTH))


@case(90)
async def the_operator_can_go_on_without_a_copy(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    cluster.kill(1, 2, 3)
    reboot(cluster, 2, 3)
    move_without_moved(cluster, 1)
    cluster.start()
    await reported_wait(cluster, 2, "vote_withheld", 1)
    assert proceed(cluster, 2, 1).returncode == 0
    await cluster.wait_new_life(1)
    await ledger.pay()
    assert await posted(await run.client(cluster, 1), ledger.account) == ledger.paid


@case(90)
async def one_command_goes_on_beside_two_copies(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    await cluster.lead(3)
    await ledger.stop(1, 2, 3)
    for number in (1, 2):
        move_without_moved(cluster, number)
    cluster.start()
    await reported_wait(cluster, 3, "vote_withheld", 1)
    assert proceed(cluster, 3, 1).returncode == 0
    await all_spare(cluster, 40)
    await ledger.pay()
    assert await posted(await run.client(cluster, 1), ledger.account) == ledger.paid


@case(90)
async def a_restricted_node_without_a_quorum_names_its_wait_and_accepts_proceed(run):
    ledger = await Ledger.start(run)
    cluster = ledger.cluster
    cluster.kill(1, 2, 3)
    reboot(cluster, 1, 2, 3)
    cluster.start(1)
    status = await shown(cluster, 1, "the wait", lambda status: problems(status, "vote_withheld"))
    assert "1 of 3 nodes is up" in status["summary"], status
    assert proceed(cluster, 1, 2).returncode == 0
    cluster.start(2)  # the command was about node 2, so the wait for node 3 stands
    await reported_wait(cluster, 1, "vote_withheld", 3)
    assert await cluster.leader() is None
    cluster.kill(2)
    assert proceed(cluster, 1, 3).returncode == 0
    cluster.start(2)
    await ledger.check()
