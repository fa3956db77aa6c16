"""`payledgerd backup` beside nodes that are paid through; `restore` makes a new cluster from it,
which has the same ledger and goes on."""
import asyncio
import fcntl
import hashlib
import json
import os
import pathlib
import re
import shutil

from backups import Backup, prepared, where
from book import Book, Stream, check_stream, posted
from client import payment
from cluster import wait_until
from exit_statuses import AGAIN_STATUS, DATA_STATUS
from harness import case
from membership import join, taken_in
from node_logs import logged
from preload import preloaded

NEWER_STATUS = 69
DISK_STATUS = 74
TWO_PEERS_BYTES = 16 + 4 + 2 * 8 + 32  # of the note


@case(120)
async def a_restored_cluster_has_the_same_ledger_and_goes_on(run):
    cluster = await run.started()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(4)]
    backup = Backup(cluster)
    stream = Stream(cluster, book, accounts, rate=300)
    stream.start()
    ends = []
    for number in [1, 2, 3, 1]:
        await stream.flowing(200)
        end = await asyncio.to_thread(backup.add, number, check=False)
        if isinstance(end, tuple):
            ends.append(end)
        else:  # a follower may be behind what another node's ledger has written
            assert end.returncode == AGAIN_STATUS, end.stderr
    assert len(ends) >= 2 and ends[0][0] < ends[-1][0], ends
    await stream.stop()
    await cluster.wait_equal()
    last = await client.call("ledger.digest")
    end = await backup.reach(2, last["seq"])
    assert end == (last["seq"], last["digest"])
    for options in ((), ("--full",)):
        done = backup.check(*options)
        assert done.returncode == 0 and where(done.stdout) == end, done
    for number in cluster.nodes:
        await cluster.terminate(number)
    done = backup.add(2, check=False)  # for all that it knows, the others go on
    assert done.returncode == AGAIN_STATUS and "may be further" in done.stderr, done
    assert where(done.stdout) == end and "has all" not in done.stdout, done

    other = prepared(run)
    assert backup.restore(other) == end
    other.start()
    await other.wait_leader()
    client = await run.client(other, 1)
    found = await client.call("ledger.digest", {"min_seq": end[0]})
    assert (found["seq"], found["digest"]) == end, found
    await check_stream(other, client, stream)
    await client.call("payment.create", payment(accounts[0], accounts[1], 5))
    done = next(iter(stream.done.values()))[0]
    assert (await client.call("payment.create", done))["replayed"] is True
    await other.wait_equal()
    # It is another cluster: its backup begins anew.
    refused = Backup(other)
    shutil.copytree(backup.dir, refused.dir)
    done = refused.add(1, check=False)
    assert done.returncode == DATA_STATUS and "another cluster" in done.stderr, done
    again = other.daemon("restore", "--config", other.config, "--node", "1", "--from", backup.dir)
    assert again.returncode == DATA_STATUS and "not empty" in again.stderr, again
    assert (await other.status(1))["term"] > last["term"]
    # What was in the backup is in no log: a node that joins must fetch it.
    other.kill(3)
    join(other, 3)
    await taken_in(other, 3)
    await other.wait_equal()


@case(60)
async def any_moment_comes_back(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    await client.call("user.create", {"id": "bot", "role": "pay"})
    await client.call("mandate.create", {"id": account, "holder": "bot", "debit": account})
    backup = Backup(cluster)
    moments = []
    for amount in range(1, 6):
        paid = await client.call("payment.create", payment(book.bank, account, amount))
        digest = await client.call("ledger.digest")
        moments.append((paid["seq"], digest["digest"], paid["time"]))
        if amount % 2:
            await backup.reach(1, paid["seq"])
    batch = [payment(book.bank, account, 1) for _ in range(3)]
    together = await client.call("payment.batch", {"mode": "atomic", "items": batch})
    late = await book.customer(client)
    await client.call("mandate.create", {"id": late, "holder": "bot", "debit": account})
    for one in (account, late):
        await client.call("mandate.end", {"id": one})
        await client.call("account.update", {"id": one, "state": "frozen"})
    await client.call("rule.create", {"id": "cap", "debit": account, "currency": book.currency,
                                      "max": "1", "per": "payment"})
    await cluster.terminate(1)
    last = backup.add(1)  # also of a node that does not run
    batch_end = together["results"][-1]["result"]["seq"]
    assert last[0] == batch_end + 7, (last, together)
    for options, wanted in ((("--until-seq", str(moments[1][0])), moments[1]),
                            (("--until", moments[3][2]), moments[3]),
                            (("--until-seq", str(batch_end - 1)), moments[4])):
        other = prepared(run, nodes=1)
        assert backup.restore(other, *options) == wanted[:2], options
        other.start()
        await other.wait_leader()
        client = await run.client(other, 1)
        paid = sum(range(1, 2 + moments.index(wanted)))
        assert await posted(client, account) == paid
        await client.call("payment.create", payment(book.bank, account, 100))
        assert await posted(client, account) == paid + 100
        await other.terminate(1)
    other = prepared(run, nodes=1)
    early = other.daemon("restore", "--config", other.config, "--node", "1", "--from", backup.dir,
                         "--until", "2020-01-01T00:00:00Z")
    assert early.returncode == DATA_STATUS and "no record that old" in early.stderr, early
    done = other.daemon("restore", "--config", other.config, "--node", "1", "--from", backup.dir,
                        "--until-seq", str(batch_end), check=True)  # nothing was left behind
    assert account in done.stdout and '"state":"frozen"' in done.stdout, done
    assert f'"mandate.end","params":{{"id":"{account}"}}' in done.stdout, done
    assert late not in done.stdout and "rule.create" in done.stdout, done
    assert not re.sub(r".* is in memory .*\n", "", done.stderr), done  # where /tmp is a tmpfs
    done = other.daemon("restore", "--config", other.config, "--node", "1", "--from", backup.dir,
                        "--until", "2200-01-01T00:00:00Z", check=True)
    assert "ends before the requested point" in done.stderr, done


@case(60)
async def a_backup_that_lacks_something_says_so(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    backup = Backup(cluster)
    for amount in range(1, 4):
        paid = await client.call("payment.create", payment(book.bank, account, amount))
        await backup.reach(1, paid["seq"])
    await cluster.terminate(1)
    backup.add(1)
    names = sorted(os.listdir(backup.dir))
    files = [name for name in names if name.endswith(".ledger")]
    assert len(files) >= 3, names
    path = os.path.join(backup.dir, files[1])
    with open(path, "rb") as file:
        whole = file.read()
    for damaged in (whole[:-1], whole[:100] + bytes([whole[100] ^ 1]) + whole[101:], b""):
        with open(path, "wb") as file:
            file.write(damaged)
        done = backup.check()
        assert done.returncode == DATA_STATUS and f"{files[1]}: is corrupt" in done.stderr, done
    os.unlink(path)
    done = backup.check("--full")
    assert done.returncode == DATA_STATUS and "is missing" in done.stderr, done
    with open(path, "wb") as file:
        file.write(whole)
    assert backup.check("--full").returncode == 0


async def three_files(run):
    """The backup of a stopped node, and its files; the last of them freezes an account."""
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    backup = Backup(cluster)
    for _ in range(2):
        paid = await client.call("payment.create", payment(book.bank, account, 1))
        await backup.reach(1, paid["seq"])
    await client.call("account.update", {"id": account, "state": "frozen"})
    await cluster.terminate(1)
    backup.add(1)
    return backup, sorted(pathlib.Path(backup.dir).glob("*.ledger"))


@case(60)
async def a_folder_that_can_not_be_listed_is_not_empty(run):
    backup, files = await three_files(run)
    cluster = backup.cluster
    fault = pathlib.Path(cluster.dir, "fault")
    fault.write_text("d")
    env = {"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/faulty_disk.c"),
           "PAYLEDGER_TEST_FAULT": str(fault)}
    done = backup.add(1, check=False, env=env)
    assert files == sorted(pathlib.Path(backup.dir).glob("*.ledger"))
    assert done.returncode == DISK_STATUS and "Input/output error" in done.stderr, done
    done = cluster.daemon("check", "--config", cluster.config, "--node", "1", env=env)
    assert done.returncode == DISK_STATUS and "Input/output error" in done.stderr, done


@case(60)
async def what_is_behind_the_moment_may_be_lost(run):
    backup, files = await three_files(run)
    end = backup.add(1)
    seq = int(files[-3].stem.split("-")[1])
    other = prepared(run, nodes=1)
    restore = ("restore", "--config", other.config, "--node", "1", "--from", backup.dir)
    whole = files[-2].read_bytes()
    newer = whole[:8] + b"\xff" + whole[9:-32]  # its version
    for content, status, words in ((whole[:-1], DATA_STATUS, "is corrupt"),
                                   (newer + hashlib.sha256(newer).digest(), NEWER_STATUS, "newer"),
                                   (None, DATA_STATUS, "is missing")):
        files[-2].unlink()
        if content:
            files[-2].write_bytes(content)
        done = other.daemon(*restore)
        assert done.returncode == status and f"--until-seq {seq}`" in done.stderr, done
        for _ in ("anew", "as a standby"):
            done = other.daemon(*restore, "--until-seq", str(seq), check=True)
            assert where(done.stdout)[0] == seq and '"state":"frozen"' in done.stdout, done
            assert "incomplete" in done.stderr and words in done.stderr, done
        shutil.rmtree(other.data_dir(1))
    assert backup.add(1, check=False).returncode == DATA_STATUS
    files[-1].unlink()  # all behind the damage is moved away, and written anew
    assert backup.add(1) == end == where(backup.check().stdout)


@case(60)
async def a_standby_goes_on_where_it_ends(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    backup = Backup(cluster)
    standby = prepared(run, nodes=1)
    restore = ("restore", "--config", standby.config, "--node", "1", "--from")
    left = pathlib.Path(standby.data_dir(1))  # by a restore that was killed as it began
    (left / "ledger").mkdir(parents=True)
    for name in ("lock", "standby.tmp", "ledger/data.mdb"):
        (left / name).touch()
    await backup.reach(1, 1)
    done = standby.daemon(*restore, backup.dir)
    assert done.returncode == DATA_STATUS and "not empty" in done.stderr, done
    (left / "ledger/data.mdb").unlink()
    for _ in range(2):
        seqs = [(await client.call("payment.create", payment(book.bank, account, 1)))["seq"]
                for _ in range(3)]
        end = await backup.reach(1, seqs[-1])
        assert backup.restore(standby, "--until-seq", str(seqs[0]))[0] == seqs[0]
        assert backup.restore(standby, "--continue") == end
    identity = pathlib.Path(standby.data_dir(1), "identity")
    written = identity.stat().st_mtime_ns
    assert backup.restore(standby) == end
    assert identity.stat().st_mtime_ns == written, "with nothing new it stays ready to start"

    def start_is_put_off():
        done = standby.daemon("start", "--config", standby.config, "--node", "1")
        assert done.returncode == AGAIN_STATUS and "restore has not finished" in done.stderr, done
    lock = os.open(identity.parent, os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)  # as a restore that runs
    start_is_put_off()
    os.close(lock)
    identity.unlink()  # as one that was killed
    start_is_put_off()
    assert backup.restore(standby, "--continue") == end
    done = standby.daemon(*restore, backup.dir, "--until-seq", str(seqs[0]))
    assert done.returncode == DATA_STATUS and "cannot go back" in done.stderr, done

    foreign = Backup(await run.started(nodes=1))
    client = await run.client(foreign.cluster, 1)
    for _ in range(end[0]):
        await Book.make(client)
    await foreign.reach(1, end[0])
    done = standby.daemon(*restore, foreign.dir)
    assert done.returncode == DATA_STATUS and "another ledger" in done.stderr, done

    standby.start()  # neither refusal has harmed it
    await standby.wait_leader()
    assert await posted(await run.client(standby, 1), account) == 6
    await standby.terminate(1)
    done = standby.daemon(*restore, backup.dir)
    assert done.returncode == DATA_STATUS and "not empty" in done.stderr, done
    # A cron job that was forgotten does not make a lost voter anew.
    shutil.rmtree(identity.parent)
    done = standby.daemon(*restore, backup.dir, "--continue")
    assert done.returncode == DATA_STATUS and "payledgerd join" in done.stderr, done
    assert not identity.parent.exists()


@case(60)
async def who_joins_is_not_misled_by_an_old_node_nor_ready_too_early(run):
    cluster = await run.started(tls=True)
    await Book.make(await run.client(cluster, 1))
    backup = Backup(cluster)
    end = await backup.reach(1, (await cluster.wait_equal())[0])

    def restored(number):
        cluster.kill(number)
        shutil.rmtree(cluster.data_dir(number))
        backup.restore(cluster, numbers=[number])
        cluster.start(number)
    cluster.kill(3)
    shutil.rmtree(cluster.data_dir(3))
    restored(2)
    await logged(cluster, 2, "another cluster")
    done = cluster.daemon("join", "--config", cluster.config, "--node", "3")
    assert done.returncode == AGAIN_STATUS and "different clusters" in done.stderr, done
    restored(1)
    await cluster.wait_leader()
    join(cluster, 3)

    async def runs_without_it():
        status = await cluster.status(3)
        return not status["leader"] and "Node 3 is not a voting member yet" in status["summary"]
    await wait_until("node 3 to know that payments go on", 10, runs_without_it)

    async def ready():
        status = await cluster.status(3)
        return status["ready"] and status["nodes"][2]
    assert (await wait_until("node 3 to be ready", 40, ready))["seq"] == end[0]


@case(90)
async def two_disks_are_lost_and_the_third_begins_a_new_cluster(run):
    cluster = await run.started()
    leader = await cluster.any_leader()
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    account = await book.customer(client)
    last = await cluster.follower()
    lost = [number for number in cluster.nodes if number != last]
    folder = pathlib.Path(cluster.data_dir(last))
    await cluster.wait_equal()
    await cluster.terminate(last)
    before = (folder / "ledger/data.mdb").read_bytes()
    cluster.start(last)
    for _ in range(20):
        await client.call("payment.create", payment(book.bank, account, 1))
    end = await cluster.wait_equal()
    cluster.kill(*lost)
    for number in lost:
        join(cluster, number)

    async def names_the_way():
        status = await cluster.status(last)
        return not status["leader"] and "--accept-loss" in str(status)
    await wait_until("the survivor to name the way", 20, names_the_way)
    other = prepared(run)
    restore = ("restore", "--config", other.config, "--from", str(folder), "--node")
    done = other.daemon(*restore, "1", "--accept-loss")
    assert done.returncode == DATA_STATUS and "its node is running" in done.stderr, done
    cluster.kill(*cluster.nodes)
    (folder / "ledger/data.mdb").write_bytes(before)  # the payments are in its log alone
    log = {path: path.read_bytes() for path in (folder / "raft").iterdir()}

    def log_end(number):
        said = cluster.daemon("check", "--config", cluster.config, "--node", str(number)).stdout
        return [int(one) for one in re.search(r"log end: term (\d+) index (\d+)", said).groups()]
    assert log_end(last)[1] > 20 and log_end(lost[0]) == [0, 0]
    done = other.daemon(*restore, "1")
    assert done.returncode == DATA_STATUS and "--accept-loss" in done.stderr, done
    for number in other.nodes:
        done = other.daemon(*restore, str(number), "--accept-loss", check=True)
        assert where(done.stdout) == end and "20 of these" in done.stdout, done
    assert log == {path: path.read_bytes() for path in (folder / "raft").iterdir()}
    other.start()
    client = await run.client(other, await other.wait_leader())
    await client.call("payment.create", payment(book.bank, account, 1))
    assert await posted(client, account) == 21

    # Restored once more a node has forgotten that, as the others know even after a power cut.
    await other.wait_equal()

    async def noted():
        return os.path.getsize(os.path.join(other.data_dir(1), "peers")) == TWO_PEERS_BYTES
    await wait_until("node 1 to note its peers", 10, noted)
    other.kill(*other.nodes)
    shutil.rmtree(other.data_dir(3))
    other.daemon(*restore, "3", "--accept-loss", check=True)
    other.start(1, 3)
    await logged(other, 3, "this cluster has run before")


def says_all_of(new, old):
    """Members may be added, and messages worded anew."""
    if isinstance(old, dict):
        return all(name == "message" or says_all_of(new.get(name), old[name]) for name in old)
    if isinstance(old, list):
        return len(new) == len(old) and all(map(says_all_of, new, old))
    return new == old


@case()
async def what_level_1_wrote_means_the_same_for_ever(run):
    """level1/ has the backup of a ledger with each command and field of that level, and its events
    as they were told then. It is never made anew: real backups are not, either."""
    kept = pathlib.Path(__file__).with_name("level1")
    cluster = prepared(run, nodes=1)
    backup = Backup(cluster)
    shutil.copytree(kept / "backup", backup.dir)
    backup.restore(cluster)
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    told = json.loads((kept / "events.json").read_text())
    events = (await client.call("event.list", {"from": 0, "limit": len(told)}))["events"]
    assert len(events) == len(told)
    for new, old in zip(events, told):
        assert says_all_of(new, old), f"{old} is now {new}"
