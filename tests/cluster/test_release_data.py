"""The data directories and backups that each release wrote (tests/releases/data) open whole."""
import fcntl
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

from book import check_cluster
from client import new_id, payment
from cluster import patient, wait_until
from harness import case
from preload import preloaded
from releases import (CONFIG, DATA, EIGHTH, FIFTH, FIRST, FOURTH, HUGE, NINTH, ODD_REFERENCES,
                      SECOND, SEVENTH, SIXTH, TENTH, THIRD, TRY_AGAIN, check_answers,
                      check_odd_references, daemon, in_place, take_over, unpacked)


def files_of(directory):
    """Changes with every write, and with every file that is made or removed."""
    return {path: (path.stat().st_mtime_ns,
                   path.is_file() and hashlib.sha256(path.read_bytes()).digest())
            for path in [directory, *directory.rglob("*")]}


async def started(run, cluster):
    cluster.start()
    await cluster.wait_leader()
    return await run.client(cluster, await cluster.follower() if len(cluster.nodes) > 1 else 1)


async def directories_start(run, commit):
    cluster, answers = in_place(run, commit)
    converts = (commit not in (SIXTH, SEVENTH, EIGHTH, NINTH, TENTH)
                or "MB in store format" in daemon(cluster, "test"))
    client = await started(run, cluster)
    await check_answers(client, answers)
    await client.call("payment.create", payment("bank:A", "shop:A", 1))
    assert converts == ("now, and the same digest" in cluster.log_text(await cluster.leader()))
    await check_cluster(cluster)


async def backup_and_survivor_are_restored(run, commit):
    cluster, old, answers = unpacked(run, commit, 1)
    cluster.daemon("check", "--from", str(old / "backup"), "--full", check=True)
    ends = [re.search(r"seq \d+", take_over(cluster, old / "data" / "node1")).group()]
    shutil.rmtree(cluster.data_dir(1))
    ends.append(re.search(r"seq \d+", daemon(cluster, "restore", "--from", old / "backup")).group())
    await check_answers(await started(run, cluster), answers)
    assert ends[0] == ends[1]


@case(180)
async def the_directories_of_the_second_release_start(run):
    await directories_start(run, SECOND)


@case(180)
async def the_directories_of_the_third_release_start(run):
    await directories_start(run, THIRD)


@case(180)
async def the_directories_of_the_fourth_release_start(run):
    await directories_start(run, FOURTH)


@case(180)
async def the_directories_of_the_fifth_release_start(run):
    await directories_start(run, FIFTH)


@case(180)
async def the_directories_of_the_sixth_release_start(run):
    await directories_start(run, SIXTH)


@case(180)
async def the_directories_of_the_seventh_release_start(run):
    await directories_start(run, SEVENTH)


@case(180)
async def the_directories_of_the_eighth_release_start(run):
    await directories_start(run, EIGHTH)


@case(180)
async def the_directories_of_the_ninth_release_start(run):
    await directories_start(run, NINTH)


@case(180)
async def the_directories_of_the_tenth_release_start(run):
    await directories_start(run, TENTH)


@case(180)
async def the_backup_and_a_survivor_of_the_second_release_are_restored(run):
    await backup_and_survivor_are_restored(run, SECOND)


@case(180)
async def the_backup_and_a_survivor_of_the_third_release_are_restored(run):
    await backup_and_survivor_are_restored(run, THIRD)


@case(180)
async def the_backup_and_a_survivor_of_the_fourth_release_are_restored(run):
    await backup_and_survivor_are_restored(run, FOURTH)


@case(180)
async def the_backup_and_a_survivor_of_the_fifth_release_are_restored(run):
    await backup_and_survivor_are_restored(run, FIFTH)


@case(180)
async def the_backup_and_a_survivor_of_the_sixth_release_are_restored(run):
    await backup_and_survivor_are_restored(run, SIXTH)


@case(180)
async def the_backup_and_a_survivor_of_the_seventh_release_are_restored(run):
    await backup_and_survivor_are_restored(run, SEVENTH)


@case(180)
async def the_backup_and_a_survivor_of_the_eighth_release_are_restored(run):
    await backup_and_survivor_are_restored(run, EIGHTH)


@case(180)
async def the_backup_and_a_survivor_of_the_ninth_release_are_restored(run):
    await backup_and_survivor_are_restored(run, NINTH)


@case(180)
async def the_backup_and_a_survivor_of_the_tenth_release_are_restored(run):
    await backup_and_survivor_are_restored(run, TENTH)


def missing(cluster, source, **env):
    done = cluster.daemon("missing", "--from", str(source), "--node",
                          f"127.0.0.1:{cluster.nodes[1].client_port}", env=env)
    # The time that is left of a hold changes between two runs.
    done.stdout = re.sub(r'"hold_seconds":\d+', '"hold_seconds":1', done.stdout)
    return done


def ids_of(done):
    return [json.loads(line)["params"].get("id") for line in done.stdout.splitlines()]


@case(90)
async def missing_reads_the_ledger_of_every_release(run):
    """The cluster has the beginning of the old history. The requests from the old ledger are
    compared with those from a ledger that this build has restored from it."""
    for commit, name, common in ((FIRST, "killed", 40), (SECOND, "data/node1", 81),
                                 (THIRD, "data/node1", 81), (FOURTH, "data/node1", 81),
                                 (FIFTH, "data/node1", 81), (SIXTH, "data/node1", 81),
                                 (SEVENTH, "data/node1", 81), (EIGHTH, "data/node1", 81),
                                 (NINTH, "data/node1", 81), (TENTH, "data/node1", 81)):
        cluster, old, _ = unpacked(run, commit, 1)
        source, temporary = old / name, pathlib.Path(cluster.dir, "tmp")
        temporary.mkdir()
        take_over(cluster, source)
        daemon(cluster, "backup", "--to", old / "again")
        shutil.move(cluster.data_dir(1), old / "restored")
        daemon(cluster, "restore", "--from", old / "again", "--until-seq", common)
        await started(run, cluster)
        wanted = missing(cluster, old / "restored")
        assert wanted.stdout.count('"payment.create"') > 5, wanted
        before = (source / "ledger" / "data.mdb").read_bytes()
        found = missing(cluster, source, TMPDIR=str(temporary))
        if commit == FIRST:
            assert (found.returncode, found.stdout) == (wanted.returncode, wanted.stdout), found
        else:
            # As ledger.kept-SEQ. The node was killed, so its last commands are only in its log.
            (old / "kept").mkdir()
            os.link(source / "ledger" / "data.mdb", old / "kept" / "data.mdb")
            kept = missing(cluster, old / "kept", TMPDIR=str(temporary))
            assert kept.stdout == found.stdout and '"payment.create"' in kept.stdout, kept
            assert set(ids_of(kept)) <= set(ids_of(wanted)), kept
            assert "log has commands" in found.stderr and found.returncode == DATA, found
        assert (source / "ledger" / "data.mdb").read_bytes() == before
        assert not os.listdir(temporary)


@case(180)
async def an_interrupted_missing_leaves_no_copy_of_the_ledger(run):
    cluster, old, _ = unpacked(run, SECOND, 1)
    temporary = pathlib.Path(cluster.dir, "tmp")
    words = ["missing", "--from", str(old / "data" / "node1"), "--node",
             f"127.0.0.1:{cluster.nodes[1].client_port}"]
    done = cluster.daemon(*words, env={"TMPDIR": str(temporary)})
    assert done.returncode == 74 and "Set TMPDIR" in done.stderr, done
    temporary.mkdir()
    env = {**os.environ, "TMPDIR": str(temporary),
           "PAYLEDGER_TEST_STALL": f"{os.path.basename(cluster.dir)}/tmp/payledger-",
           "LD_PRELOAD": preloaded(run, cluster, "tests/cluster/stalled_sync.c")}
    with subprocess.Popen([run.binary("payledgerd"), *words], env=env,
                          stderr=subprocess.DEVNULL) as process:
        try:
            async def copying():
                return list(temporary.glob("*/data.mdb"))
            await wait_until("the temporary ledger", 10, copying)
        finally:
            process.terminate()
        assert process.wait(patient(10)) == -signal.SIGTERM
    assert not os.listdir(temporary)


@case(180)
async def the_stopped_nodes_of_later_releases_are_checked_and_backed_up(run):
    for commit in (SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH, EIGHTH, NINTH, TENTH):
        cluster, old, _ = unpacked(run, commit, 3)
        shutil.move(old / "data", cluster.dir)
        seq = re.search(r"is whole: seq (\d+)", daemon(cluster, "check", "--full")).group(1)
        said = daemon(cluster, "backup", "--to", old / "again", status=TRY_AGAIN)
        assert f"ends at seq {seq}," in said, said
        cluster.daemon("check", "--from", str(old / "again"), "--full", check=True)


@case(180)
async def level_one_rejects_other_spellings_of_references_for_good(run):
    cluster, _ = in_place(run, SECOND)
    follower = await started(run, cluster)
    for client in (follower, await run.client(cluster, await cluster.any_leader())):
        await check_odd_references(client)
    await follower.settled("cluster.upgrade", {})
    await follower.call("payment.create", payment("bank:A", "shop:A", 1, reference="a\tb"))


@case(180)
async def a_directory_of_the_second_release_is_checked_before_its_first_start(run):
    """After a loss of quorum during an upgrade, such a survivor may have the longest log."""
    cluster, old, _ = unpacked(run, SECOND, 3)
    shutil.move(old / "data", cluster.dir)
    file = pathlib.Path(cluster.data_dir(1), "ledger", "data.mdb")
    before = file.read_bytes()
    said = daemon(cluster, "check")
    assert re.search(r"is whole: seq [1-9].*\nlog end: term [1-9]", said), said
    assert daemon(cluster, "check", "--full") == said and file.read_bytes() == before
    file.write_bytes(before.replace(b"invoice A", b"invoice a"))
    assert "cannot rebuild the ledger" in daemon(cluster, "check", status=DATA)
    assert "ledger.check" not in os.listdir(cluster.data_dir(1))
    cluster.declare_damage(1, "cannot rebuild the ledger")


@case(180)
async def the_first_release_is_taken_over_from_ledger_and_log_alike(run):
    """Each node gets another share of the commands from the log: none, about half, and all."""
    cluster, old, answers = unpacked(run, FIRST, 3)
    shutil.copytree(old / "killed", old / "log", ignore=shutil.ignore_patterns("ledger"))
    shutil.copytree(old / "unwritten", old / "log" / "ledger")
    before = files_of(old)
    said = [take_over(cluster, old / name, node=number)
            for number, name in enumerate(("stopped", "killed", "log"), 1)]
    assert files_of(old) == before
    (seq, _), = {re.search(r"seq (\d+), (.*)", text).groups() for text in said}
    tails = [int(re.search(r"(\d+) of these", text).group(1)) for text in said]
    assert 0 == tails[0] < tails[1] < tails[2] == int(seq), tails
    for number in cluster.nodes:
        assert "is whole" in daemon(cluster, "check", "--full", node=number)
    await check_answers(await started(run, cluster), answers)
    assert (await check_cluster(cluster))[0] == int(seq)


@case(180)
async def a_ledger_of_the_first_release_is_backed_up_and_restored(run):
    cluster, old, answers = unpacked(run, FIRST, 1)
    take_over(cluster, old / "killed")
    await started(run, cluster)
    daemon(cluster, "backup", "--to", old / "backup")
    cluster.kill(1)
    shutil.rmtree(cluster.data_dir(1))
    daemon(cluster, "restore", "--from", old / "backup")
    await check_answers(await started(run, cluster), answers)


@case(180)
async def old_values_do_not_lift_the_limits_of_new_payments(run):
    cluster, old, answers = unpacked(run, FIRST, 1)
    take_over(cluster, old / "stopped")
    client = await started(run, cluster)
    sent = [params for method, params, _ in answers if method == "payment.create"]
    huge = next(params for params in sent if params.get("amount") == str(HUGE))
    for params in ({**huge, "id": new_id()}, {**sent[0], "amount": str(HUGE)},
                   {**huge, "amount": str(2 ** 126)}):
        await client.refused("payment.create", params, "amount_out_of_range", recorded=False)
    await client.refused("payment.create", {**huge, "amount": str(HUGE + 1)},
                         "idempotency_mismatch")
    wide = {"id": "credit:A", "overdraft": str(2 ** 126 - 1)}
    await client.refused("account.update", wide, "amount_out_of_range")
    await client.refused("account.open", {**wide, "id": "new", "currency": "BIGA"},
                         "amount_out_of_range")
    await client.call("account.update", {"id": "credit:A", "state": "frozen"})

    # A refund is a new payment, so a huge payment is refunded in parts.
    refund = {"refund": huge["id"], "force": True}
    await client.refused("payment.create", {"id": new_id(), **refund}, "amount_out_of_range",
                         recorded=False)
    for _ in range(3):
        await client.call("payment.create", {"id": new_id(), **refund, "amount": str(2 ** 111)})
    legs = (await client.call("payment.get", {"id": huge["id"]}))["legs"]
    assert legs[0]["refunded"] == str(3 * 2 ** 111), legs
    statement = await client.call("account.statement", {"id": "vault:A"})
    assert statement["lines"][0]["credits"] == str(HUGE), statement
    events = (await client.call("event.list", {"from": 0, "limit": 1000}))["events"]
    assert str(HUGE) in json.dumps(events) and wide["overdraft"] in json.dumps(events)

    for text in ODD_REFERENCES:
        found = await client.call("payment.get", {"reference": "A" + text})
        assert found["reference"] in ("A" + text, "A" + ODD_REFERENCES[1]), found
        await client.refused("payment.create", payment("bank:A", "shop:A", 1, reference="A" + text),
                             "reference_conflict")
    # This item would post today if its id were free.
    aborted = next(params["items"][0] for method, params, _ in answers
                   if method == "payment.batch" and params["items"][0]["amount"] == "7")
    await client.refused("payment.create", aborted, "batch_aborted", recorded=True)


@case()
async def every_command_says_how_to_take_over_the_first_release(run):
    cluster, old, _ = unpacked(run, FIRST, 1)
    data = pathlib.Path(cluster.data_dir(1))
    ends = []
    for name in ("killed", "stopped"):
        shutil.rmtree(data, ignore_errors=True)
        shutil.copytree(old / name, data)
        before = files_of(data)
        for *command, status in (("start", DATA), ("moved", DATA), ("test", CONFIG),
                                 ("backup", "--to", old / "backup", DATA), ("check", DATA)):
            said = daemon(cluster, *command, status=status)
            assert "--from OLD_DIR --accept-loss" in said and "is corrupt" not in said, said
        ends.append([int(part) for part in
                     re.search(r"log end: term (\d+) index (\d+)", said).groups()])
        assert "can be imported: seq 150" in daemon(cluster, "check", "--full", status=DATA)
        assert "Move the data directories" in take_over(cluster, data, status=DATA)
        assert files_of(data) == before
    assert ends[0] < ends[1]
    cluster.declare_damage(1, "has store format 3")


@case()
async def a_directory_of_the_first_release_that_is_not_whole_is_rejected(run):
    cluster, old, _ = unpacked(run, FIRST, 1)
    with open(old / "killed" / "lock", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # as the running node does
        assert "stop all nodes first" in take_over(cluster, old / "killed", status=DATA)
    file = old / "killed" / "ledger" / "data.mdb"
    file.write_bytes(file.read_bytes().replace(b"invoice A", b"invoice a"))
    assert "cannot import the records after seq" in take_over(cluster, old / "killed", status=DATA)
    shutil.copytree(old / "killed", cluster.data_dir(1), dirs_exist_ok=True)
    said = daemon(cluster, "check", "--full", status=DATA)
    assert "cannot import the records" in said and "can be imported" not in said, said
    shutil.rmtree(cluster.data_dir(1))
    shutil.move(old / "stopped" / "raft", old / "raft")
    (old / "stopped" / "raft").mkdir()
    assert "lost its tail" in take_over(cluster, old / "stopped", status=DATA)
    # The failures have left nothing behind that is in the way.
    shutil.copytree(old / "raft", old / "stopped" / "raft", dirs_exist_ok=True)
    take_over(cluster, old / "stopped")


@case(120)
async def an_interrupted_takeover_is_repeated(run):
    """The process is killed at its first flush of a file, then at its second, and so on."""
    cluster, old, _ = unpacked(run, FIRST, 1)
    whole = take_over(cluster, old / "killed")
    assert "is not empty" in take_over(cluster, old / "killed", status=DATA)
    env = {"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/killed_at_sync.c")}
    for count in range(1, 200):
        shutil.rmtree(cluster.data_dir(1))
        done = cluster.daemon("restore", "--config", cluster.config, "--node", "1", "--from",
                              str(old / "killed"), "--accept-loss",
                              env={**env, "PAYLEDGER_TEST_SYNC": str(count)})
        if done.returncode == 0:
            break
        assert done.returncode == -signal.SIGKILL, done
        names = os.listdir(cluster.data_dir(1)) if os.path.isdir(cluster.data_dir(1)) else []
        if "identity" not in names and "standby" in names:
            assert "restore has not finished" in daemon(cluster, "start", status=TRY_AGAIN)
        if "identity" not in names or "standby" in names:  # else only its last flush was missing
            assert take_over(cluster, old / "killed") == whole
        assert "is whole" in daemon(cluster, "check")
    assert count > 10 and done.stdout == whole, done
