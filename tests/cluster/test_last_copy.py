"""After `proceed`, status and the runbooks lead to the payments that only one directory has."""
import asyncio
import contextlib
import itertools
import json
import os
import re
import socket
from pathlib import Path

from book import posted
from chromium import page
from client import payment
from cluster import slow, wait_until
from harness import case
from health import all_spare, problems, shown
from manual import Shell, page_text
from membership import join
from raft_files import Ledger
from state_transfer import QUEUE_DROPPED_S, Weight
from waits import proceed_until_paying, reboot, reported_wait

REAL_TIMEOUTS = True

RUNBOOK = "docs/operations/recovery.md"
CASES = "docs/reference/recovery.md"


def status(cluster, numbers, *options, more=()):
    ports = [*(cluster.nodes[number].client_port for number in numbers), *more]
    return cluster.tool("status", *options, "--node",
                        ",".join(f"127.0.0.1:{port}" for port in ports), check=False)


def conflicts(text):
    return [line for line in text.splitlines() if line.startswith("CONFLICT")]


def section(page, title):
    return page_text(page).split(f"\n## {title}\n")[1].split("\n## ")[0]


def quotes(advice, output):
    """Does the output have any of the words that the advice tells its reader to look for?"""
    return any(words in output for words in re.findall(r"`([^`]+)`", advice))


def first_action(output):
    rows = re.findall(r"^\| (.*) \| (.*) \|$", section(RUNBOOK, "Choose a runbook"), re.MULTILINE)
    return next(action for seen, action in rows if quotes(seen, output))


async def type_in(cluster, command):
    ports = [cluster.nodes[number].client_port for number in cluster.running()]
    code, output = await Shell(cluster.dir, ports, f"{cluster.build}:{os.defpath}").run(command)
    assert code == 0, f"{command}: {code}: {output}"


async def recover(ledger, directory):
    """Runs the commands of old-disk.md, after which every acknowledged payment must be there."""
    commands = re.findall(r"^ +(payledgerd missing .*|payledger call --file requests)$",
                          page_text("docs/operations/old-disk.md").split("\n## ")[0], re.MULTILINE)
    client = await ledger.run.client(ledger.cluster, await ledger.cluster.wait_leader(40))
    assert await posted(client, ledger.account) < ledger.paid
    for command in commands:
        await type_in(ledger.cluster, re.sub(r"--from \S+", f"--from {directory}", command))
    assert await posted(client, ledger.account) == ledger.paid


async def without_node_one(run):
    """Node 3 lacks 17 payments, node 1 is down, and node 2 has lost its disk."""
    ledger = await Ledger.start(run, payments=3, raft="snapshot_mb = 1\nsnapshot_trailing = 2")
    cluster = ledger.cluster
    await ledger.stop(3)
    await ledger.pay(17)
    await cluster.wait_equal()
    await ledger.stop(1, 2)
    cluster.start(3)
    await ledger.logged(3, "serves clients", 2)
    join(cluster, 2)
    await reported_wait(cluster, 3, "vote_withheld", 1)
    return ledger


@case(90)
async def status_prints_the_whole_proceed_command(run):
    cluster = (await without_node_one(run)).cluster
    for asked in (2, 3):
        await reported_wait(cluster, asked, "vote_withheld", 1)
        commands = re.findall(r"payledgerd proceed --config.*", status(cluster, [asked]).stdout)
        assert commands == ["payledgerd proceed --config cluster.conf --node 3 --without 1"]
    await type_in(cluster, commands[0])
    await cluster.wait_leader(40)


@case(60)
async def status_prints_no_command_that_cannot_help(run):
    cluster = (await Ledger.start(run, payments=1)).cluster
    cluster.kill(1, 2, 3)
    reboot(cluster, 1, 2, 3)
    Path(cluster.data_dir(1), "ledger.kept-7").mkdir()
    cluster.start(1)
    first = await shown(cluster, 1, "the first status", bool)
    await shown(cluster, 1, "the wait", lambda one: problems(one, "vote_withheld"))
    assert ("proceed --config" in status(cluster, [1]).stdout,
            list(problems(first, "ledger_preserved"))) == (False, [1])


@case(30)
async def status_links_to_the_runbook_if_no_node_responds(run):
    cluster = run.cluster(nodes=3)
    done = status(cluster, [1, 2, 3], "--timeout", "200")
    assert "no node responded" in done.stderr and RUNBOOK in done.stderr and not done.stdout, done
    as_json = status(cluster, [1, 2, 3], "--timeout", "200", "--json")
    assert as_json.returncode == done.returncode and RUNBOOK not in as_json.stdout + as_json.stderr


@case(150)
async def a_preserved_ledger_is_reported_until_it_is_moved_away(run):
    ledger = await without_node_one(run)
    cluster = ledger.cluster
    await proceed_until_paying(cluster, 3, 1)
    leader = await cluster.wait_leader(40)
    client = await run.client(cluster, leader)
    weight = Weight(ledger.book, await ledger.book.customer(client))
    await ledger.pay(30)  # a log that ends before that of node 1 would make it exit with status 76
    for count in range(1, 4):
        await weight.add(client, 1)
        await ledger.pay(3)
        await ledger.logged(leader, "snapshot index=", count)
    await asyncio.sleep(slow(QUEUE_DROPPED_S))
    cluster.start(1)
    await ledger.logged(1, "it is preserved in", seconds=40)
    await all_spare(cluster, 40)
    kept, = Path(cluster.data_dir(1)).glob("ledger.kept-*")
    step = section(RUNBOOK, "Go on without a node").split("If one logs")[1].split("old-disk.md")[0]
    assert quotes(step, re.search(r".*ledger\.kept-.*", cluster.log_text(1))[0]), step

    await ledger.stop()
    cluster.start()
    for number in cluster.nodes:
        await shown(cluster, number, "the notice and no error", lambda one: (
            list(problems(one, "ledger_preserved")) == [1] and one["spare"] == 1 and one["ready"]
            and all(problem["severity"] == "notice" for problem in one["problems"])))
        done = status(cluster, [number])
        assert done.returncode == 0, done
        assert done.stdout.startswith("Payments run; any one node may fail.\n"), done
        assert re.search(r"notice .*may hold payments.*payledgerd missing", done.stdout), done
        assert "#preserved-ledgers" in first_action(done.stdout)
        metrics = cluster.http(number, "GET", "/metrics")[2].decode()
        assert 'payledger_problem{code="ledger_preserved",about="1"} 1\n' in metrics
        assert f"payledger_preserved_ledgers {int(number == 1)}\n" in metrics

    await recover(ledger, kept)
    kept.rename(f"{cluster.dir}/archived")
    await shown(cluster, 2, "the notice to end", lambda one: not problems(one, "ledger_preserved"))


@case(90, long_only=True)
async def the_console_shows_a_preserved_ledger(run):
    cluster = await run.started(nodes=1)
    Path(cluster.data_dir(1), "ledger.kept-7").mkdir()
    await shown(cluster, 1, "the notice", lambda one: problems(one, "ledger_preserved"), 10)
    async with page(cluster) as show:
        await show.sees("may hold payments", "payledgerd missing", within="problems")


@case(30)
async def a_plain_file_is_no_preserved_ledger(run):
    cluster = run.cluster(nodes=1)
    cluster.format()
    data = Path(cluster.data_dir(1))
    (data / "ledger.kept-7.tar").touch()
    cluster.start()
    await cluster.wait_leader()
    assert (await cluster.metrics(1))["payledger_preserved_ledgers"] == 0
    assert not problems(await cluster.status(1), "ledger_preserved")


@case(30)
async def rebuild_does_not_say_to_delete_what_may_hold_payments(run):
    cluster = (await Ledger.start(run, payments=1, nodes=1)).cluster
    cluster.kill(1)
    Path(cluster.data_dir(1), "ledger.kept-7").mkdir()
    Path(cluster.data_dir(1), "raft/lost-open-1").touch()
    said = cluster.daemon("rebuild", "--config", cluster.config, "--node", "1", check=True).stdout
    assert re.search(r"may hold payments.*payledgerd missing.*ledger\.kept-7\n", said), said
    assert "raft/lost-open-1" in said and "delete it" not in said, said


async def both_sides_pay(run, **fields):
    """Node 1 and a new disk of node 2 pay after `proceed`, and stop. Then node 3 and the old disk
    pay, which know nothing of that. The new disk is left in the directory `new2`."""
    ledger = await Ledger.start(run, payments=3)
    cluster = ledger.cluster

    async def pay():
        client = await run.client(cluster, await cluster.wait_leader(40))
        await client.settled("payment.create",
                             payment(ledger.book.bank, ledger.account, 1, **fields))
        ledger.paid += 1
        await cluster.wait_equal()

    await ledger.stop(2, 3)
    os.rename(cluster.data_dir(2), f"{cluster.dir}/old2")
    join(cluster, 2)
    await reported_wait(cluster, 1, "vote_withheld", 3)
    await proceed_until_paying(cluster, 1, 3)
    await pay()
    await ledger.stop()
    os.rename(cluster.data_dir(2), f"{cluster.dir}/new2")
    os.rename(f"{cluster.dir}/old2", cluster.data_dir(2))
    cluster.start(2, 3)
    await pay()
    return ledger


@case(120)
async def status_shows_two_histories_in_any_order_of_addresses(run):
    cluster = (await both_sides_pay(run, reference="invoice-1")).cluster
    cluster.start(1)
    for number in (1, 3):
        await shown(cluster, number, "the conflict", lambda one: problems(one, "digest_differs"))
    unaware = await shown(cluster, 2, "an error", lambda one: problems(one, "no_spare"))
    assert not problems(unaware, "digest_differs")
    alone = status(cluster, [2])
    wanted = conflicts(status(cluster, [2, 1, 3]).stdout)
    for words in ("node 3 has another history than node 1",
                  "node 1 has another history than node 3", "their ledgers differ"):
        assert any(words in line for line in wanted), wanted
    for order in itertools.permutations(cluster.nodes):
        done = status(cluster, order)
        assert conflicts(done.stdout) == wanted and done.returncode == alone.returncode, done
        assert done.stdout.startswith("One more failure and payments stop."), done
        assert "#different-histories" in first_action(done.stdout)
    done = status(cluster, [2, 1, 3], "--json")
    assert json.loads(done.stdout).keys() == unaware.keys() and conflicts(done.stderr) == wanted

    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
                  for _ in range(13)]
        ports = [*silent, cluster.nodes[1].client_port, cluster.nodes[3].client_port]
        with run.within(1.5):
            status(cluster, [2], "--json", "--timeout", "300", more=ports)
        with run.within(15):  # the waits of 2 s must not add up
            done = status(cluster, [2], "--json", more=ports)
        assert conflicts(done.stderr) == wanted, done


@case(120)
async def status_shows_two_histories_that_no_node_reports(run):
    """Only the new disk of the later side runs, and its ledger merely seems to lag."""
    ledger = await both_sides_pay(run)
    cluster = ledger.cluster
    await ledger.pay(20)
    machine = run.cluster(nodes=3)
    text = cluster.config_text().replace("data/node{id}", "new2")
    for port in ("peer_port", "client_port"):
        text = text.replace(*(f":{getattr(one.nodes[2], port)}" for one in (cluster, machine)))
    machine.start(2, config=cluster.write_config(text, f"{cluster.dir}/new2.conf"))
    await shown(machine, 2, "the new disk's term", lambda one: one["term"] > 0)
    lines = conflicts(status(cluster, [2, 3], more=[machine.nodes[2].client_port]).stdout)
    machine.kill(2)
    assert len(lines) == 2 and all("the first still pays" in line for line in lines), lines


@case(60)
async def a_lagging_node_or_another_cluster_is_no_conflict(run):
    ledger = await Ledger.start(run, payments=1)
    other = (await Ledger.start(run, payments=1, nodes=1, name="other")).cluster
    cluster = ledger.cluster
    await ledger.stop(1)
    await ledger.pay()
    apart = cluster.config_text().replace('peer = "127.0.0.1:', 'peer = "127.0.0.2:')
    cluster.start(1, config=cluster.write_config(apart, f"{cluster.dir}/apart.conf"))
    await shown(cluster, 1, "node 1 to respond", lambda one: not one["payments_accepted"])
    done = status(cluster, [1, 2, 3], more=[other.nodes[1].client_port])
    assert done.stdout.startswith("One more failure") and not conflicts(done.stdout), done


@case(150)
async def a_repairing_node_leads_to_the_payments_of_the_other_side(run):
    ledger = await both_sides_pay(run)
    cluster = ledger.cluster
    Path(cluster.data_dir(1), "damaged").touch()
    cluster.start(1)
    await ledger.logged(1, "is in a second cluster")
    logged = re.search(r".*is in a second cluster.*", cluster.log_text(1))[0]
    assert "#different-histories" in first_action(logged + status(cluster, [2]).stdout)
    steps, = [text for text in section(CASES, "Different histories").split("\n\n")
              if text.startswith("**If the log says") and quotes(text.split("**")[1], logged)]
    assert re.search(r"(?s)Stop .*keep their data.*Start .*old-disk\.md.*replace-a-failed", steps)
    assert quotes(section(CASES, "Corrupt ledger"), logged)

    async def reported():
        return re.search(r"not ready: .*another history", status(cluster, [2, 3, 1]).stdout)
    await wait_until("status to show the conflict", 10, reported)

    await ledger.stop(2, 3)
    for number in (2, 3):
        os.rename(cluster.data_dir(number), f"{cluster.dir}/old{number}")
    os.rename(f"{cluster.dir}/new2", cluster.data_dir(2))
    cluster.start(2)
    await recover(ledger, "old3")
    await type_in(cluster, "payledgerd missing --from old2 --node 127.0.0.1:2346 --compare")
    join(cluster, 3)
    await all_spare(cluster, 40)
    await cluster.wait_equal()
