"""Status 0 of `payledgerd backup` means that the backup has every payment that was acknowledged
before the command started, wherever and however the command runs."""
import asyncio
import fcntl
import os
import pathlib
import shutil
import signal
import subprocess

from backups import Backup, prepared, where
from book import Book, posted
from client import payment
from cluster import patient, wait_until
from exit_statuses import AGAIN_STATUS, DATA_STATUS
from harness import Skip, case, require_program

# The leak sanitizer needs a /proc that matches the process ids.
OWN_PIDS = ("unshare", "--mount-proc", "--pid", "--fork", "--kill-child")


async def paying(run, cluster):
    """Returns a client, and a function that pays once and returns the seq."""
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    account = await book.customer(client)

    async def pay():
        return (await client.call("payment.create", payment(book.bank, account, 1)))["seq"]
    pay.account = account
    return client, pay


def require_root():
    if os.geteuid() != 0:
        raise Skip("only root can create these namespaces")


def command(cluster, to, number=1):
    return [os.path.join(cluster.build, "payledgerd"), "backup", "--config", cluster.config,
            "--node", str(number), "--to", str(to)]


def execute(cluster, arguments):
    return subprocess.run(arguments, capture_output=True, text=True, cwd=cluster.dir,
                          timeout=patient(30), check=False)


async def require_keys(run, cluster):
    """Closes the cluster; returns an administrator's client."""
    home = {"XDG_CONFIG_HOME": os.path.join(cluster.dir, ".config")}
    leader = await cluster.any_leader()
    cluster.tool("access", "close", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}", env=home)
    client = await run.client(cluster, leader)
    key = pathlib.Path(cluster.dir, ".config/payledger/key").read_text(encoding="ascii").strip()
    await client.call("session.login", {"key": key})
    return client


@case(60)
async def a_payment_is_in_the_next_backup_of_any_node(run):
    cluster = await run.started()
    backup = Backup(cluster)
    assert backup.add(2)[0] == 0
    for options in ((), ("--full",)):
        done = backup.check(*options)
        assert done.returncode == 0 and where(done.stdout)[0] == 0, done
    _, pay = await paying(run, cluster)
    for number in cluster.nodes:
        seq = [await pay() for _ in range(3)][-1]
        assert backup.add(number)[0] == seq
    lagging = await cluster.follower()
    cluster.pause(lagging)
    seq = await pay()
    started = asyncio.create_task(asyncio.to_thread(backup.add, lagging))
    await pay()
    cluster.resume(lagging)
    assert (await started)[0] >= seq
    client = await require_keys(run, cluster)  # the backup has no key
    book = await Book.make(client)
    for number in cluster.nodes:
        await book.customer(client, 5)
        seq = (await client.call("ledger.digest"))["seq"]
        assert backup.add(number)[0] == seq
    assert where(backup.check().stdout)[0] == seq


@case(60)
async def a_backup_needs_only_the_data_directory(run):
    """No network, no key, a read-only mount, and a path that is too long for a socket's name."""
    require_root()
    cluster = run.cluster()
    cluster.format()
    deep = pathlib.Path(cluster.dir, "d" * 150)
    deep.symlink_to("data")
    cluster.write_config(cluster.config_text().replace('"data/', f'"{deep}/'))
    cluster.start()
    await cluster.wait_leader()
    client = await require_keys(run, cluster)
    book = await Book.make(client)
    rejected = [cluster.log_text(number).count("key_unknown") for number in cluster.nodes]
    isolated = ["unshare", "--net", "--mount", "--propagation", "private"]
    read_only = ["sh", "-ec", 'mount --bind -o ro data data; exec "$@"', "sh"]
    for prefix in (isolated, isolated + read_only):
        await book.customer(client, 5)
        seq = (await client.call("ledger.digest"))["seq"]
        for done in await asyncio.gather(*(  # two of them at one node
                asyncio.to_thread(execute, cluster, [*prefix, *command(cluster, f"to{i}", number)])
                for i, number in enumerate((1, 1, 2, 3)))):
            assert done.returncode == 0 and where(done.stdout)[0] == seq, done
    assert rejected == [cluster.log_text(number).count("key_unknown") for number in cluster.nodes]

    # The node vouches only for its own directory, and has no special file in it.
    copy = pathlib.Path(cluster.dir, "copy")
    cluster.pause(1)
    shutil.copytree(cluster.data_dir(1), copy / "node1")
    cluster.resume(1)
    cluster.config = cluster.write_config(cluster.config_text().replace('"data/', f'"{copy}/'),
                                          os.path.join(cluster.dir, "copy.conf"))
    done = execute(cluster, command(cluster, "of-copy"))
    assert done.returncode == AGAIN_STATUS and "not running" in done.stderr, done
    cluster.write_config()  # the final check needs the original paths


@case(90)
async def a_node_without_a_quorum_vouches_for_nothing(run):
    for closed in (False, True):
        cluster = await run.started()
        await paying(run, cluster)
        leader = await cluster.any_leader()
        if closed:
            await require_keys(run, cluster)
        backup = Backup(cluster)
        end = backup.add(leader)
        cluster.kill(*(number for number in cluster.nodes if number != leader))
        done = backup.add(leader, check=False)  # the node still believes that it leads
        assert done.returncode == AGAIN_STATUS and "quorum" in done.stderr, done
        assert where(done.stdout) == end and "has all" not in done.stdout, done


@case(60)
async def a_crashed_single_node_has_payments_in_its_log_alone(run):
    cluster = await run.started(nodes=1)
    await cluster.terminate(1)
    ledger = pathlib.Path(cluster.data_dir(1), "ledger/data.mdb")
    before = ledger.read_bytes()
    cluster.start()
    _, pay = await paying(run, cluster)
    seq = await pay()
    cluster.kill(1)
    ledger.write_bytes(before)  # as if the crash had come before the ledger was written
    backup = Backup(cluster)
    done = backup.add(1, check=False)
    assert done.returncode == AGAIN_STATUS and "its log has commands" in done.stderr, done
    cluster.start()
    await cluster.wait_leader()
    await cluster.terminate(1)
    assert backup.add(1)[0] == seq


@case(60)
async def overlapping_files_of_two_runs_are_harmless(run):
    cluster = await run.started(nodes=1)
    client, pay = await paying(run, cluster)
    one, other = Backup(cluster), Backup(cluster)
    other.dir += "-other"
    for backups in ((one,), (other,), (one,), (one, other), (other,), (one,)):
        await pay()
        end = [backup.add(1) for backup in backups][-1]
    shutil.copytree(other.dir, one.dir, dirs_exist_ok=True)
    for options in ((), ("--full",)):
        done = one.check(*options)
        assert done.returncode == 0 and where(done.stdout) == end, done
    await pay()
    end = one.add(1)
    restored = prepared(run, nodes=1)
    for seq in (end[0] - 5, end[0] - 2, end[0]):  # a standby continues at any of them
        assert one.restore(restored, "--until-seq", str(seq))[0] == seq
    restored.start()
    client = await run.client(restored, await restored.wait_leader())
    assert await posted(client, pay.account) == 7

    foreign = Backup(restored)
    foreign.add(1)
    shutil.copytree(foreign.dir, one.dir, dirs_exist_ok=True)
    done = one.check()
    assert done.returncode == DATA_STATUS and "different clusters" in done.stderr, done


TWO_HOSTS = """
set -u
mkdir -p shared a b
bindfs -f shared a & bindfs -f shared b &
trap 'umount a b; wait' EXIT
until mountpoint -q a && mountpoint -q b; do sleep 0.02; done
echo mounted
while read -r _; do
    "$1" backup --config "$2" --node 1 --to a >&2 & one=$!
    "$1" backup --config "$2" --node 2 --to b >&2 & other=$!
    wait $one; one=$?
    wait $other; echo $one $?
done
"""


@case(90)
async def two_hosts_share_a_directory(run):
    """Each FUSE mount has locks of its own, as a host has where the file system shares none."""
    require_root()
    require_program("bindfs", "bindfs")
    cluster = await run.started()
    _, pay = await paying(run, cluster)
    backup = Backup(cluster)
    backup.dir = os.path.join(cluster.dir, "shared")
    hosts = await asyncio.create_subprocess_exec(
        *OWN_PIDS, "bash", "-c", TWO_HOSTS, "hosts",
        os.path.join(cluster.build, "payledgerd"), cluster.config, cwd=cluster.dir,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        assert await hosts.stdout.readline() == b"mounted\n"
        for _ in range(6):
            seq = await pay()
            hosts.stdin.write(b"\n")
            statuses = {int(word) for word in (await hosts.stdout.readline()).split()}
            assert statuses in ({0}, {0, AGAIN_STATUS}), statuses
            done = backup.check()
            assert done.returncode == 0 and where(done.stdout)[0] == seq, done
    finally:
        hosts.kill()  # the mounts end with their namespace
        await hosts.wait()
    with open(os.path.join(backup.dir, "backup.lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # as a host whose locks are shared
        done = backup.add(1, check=False)
        assert done.returncode == AGAIN_STATUS and "another backup" in done.stderr, done


@case(60)
async def a_backup_runs_in_a_second_container(run):
    """The node and the backup have the same process id: first 1, then 2."""
    require_root()
    cluster = prepared(run, nodes=1)
    cluster.format()
    for prefix in (OWN_PIDS, (*OWN_PIDS, "sh", "-c", '"$@"; exit $?', "init")):
        cluster.start(prefix=prefix)
        _, pay = await paying(run, cluster)
        seq = await pay()
        done = execute(cluster, [*prefix, *command(cluster, "backup")])
        assert done.returncode == 0 and where(done.stdout)[0] == seq, done
        await pay()
        cluster.kill(1)

        async def gone():
            lock = os.open(cluster.data_dir(1), os.O_RDONLY)
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                return True
            except BlockingIOError:
                return False
            finally:
                os.close(lock)
        await wait_until("the node to end", 10, gone)


@case(60)
async def a_signal_leaves_no_reader_and_no_temporary_file(run):
    require_program("strace", "strace")
    cluster = await run.started(nodes=1)
    _, pay = await paying(run, cluster)
    seq = await pay()
    backup = Backup(cluster)
    for number in (signal.SIGTERM, signal.SIGINT):
        shutil.rmtree(backup.dir, ignore_errors=True)
        inject = f"inject=sync_file_range:signal={number.name}"  # while it writes a file
        done = execute(cluster, ["env", "--default-signal", "strace", "-o", os.devnull, "-e",
                                 inject, *command(cluster, backup.dir)])
        assert done.returncode == -number and not done.stdout, done
        assert not list(pathlib.Path(backup.dir).glob("unfinished*"))
        assert backup.add(1)[0] == seq
    pathlib.Path(backup.dir, "unfinished.0123").touch()  # of a run that was killed
    backup.add(1)
    assert not list(pathlib.Path(backup.dir).glob("unfinished*"))


@case(60)
async def a_full_check_maps_only_what_it_needs(run):
    cluster = await run.started(nodes=1)
    await paying(run, cluster)
    await cluster.terminate(1)
    backup = Backup(cluster)
    end = backup.add(1)
    check = [os.path.join(cluster.build, "payledgerd"), "check", "--from", backup.dir, "--full"]
    if not run.is_sanitized:  # sanitizers map terabytes
        done = execute(cluster, ["prlimit", f"--as={1 << 30}", *check])
        assert done.returncode == 0 and where(done.stdout) == end, done
        done = execute(cluster, ["prlimit", f"--as={60 << 20}", *check])
        assert done.returncode == 74 and "address space" in done.stderr, done
    os.mkdir(os.path.join(backup.dir, "ledger.check"))
    lock = os.open(os.path.join(backup.dir, "ledger.check"), os.O_RDONLY)
    fcntl.flock(lock, fcntl.LOCK_EX)
    done = backup.check("--full")
    os.close(lock)
    assert done.returncode == AGAIN_STATUS and "another check" in done.stderr, done
    assert where(backup.check("--full").stdout) == end
