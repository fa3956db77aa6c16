"""Erasure of metadata: the command line, restores, imports, and the search for what is left."""
import contextlib
import hashlib
import json
import pathlib
import re
import struct

from backups import Backup, prepared, where
from client import payment
from command_line import pay_tool
from exit_statuses import REFUSED, USAGE
from harness import case
from import_files import imported, line, pay, restored
from missing_tool import missing, send
from releases import release_build
from restricted_users import key_of, uid, user_params
from rollback import copied, put_all_back, rest

ARCHIVE_HEAD_BYTES, ARCHIVE_TAIL_BYTES = 64, 64
HAS_FURTHER_FLAGS, READABLE = 128, 4


def secret(name):
    return {"name": f"MARKER-{name}"}


async def open_books(client):
    await client.settled("currency.create", {"code": "EUR", "scale": 2})
    await client.call("account.open", {"id": "bank", "currency": "EUR", "overdraft": "unlimited"})
    await client.call("account.open", {"id": "shop", "currency": "EUR"})


async def books(run, **options):
    cluster = await run.started(**options)
    client = await run.client(cluster, await cluster.leader())
    await open_books(client)
    return cluster, client


async def events(client, **params):
    return (await client.call("event.list", {"limit": 1000, **params}))["events"]


async def readable(client):
    """The seqs of the events that have metadata."""
    return [event["seq"] for event in await events(client) if "metadata" in event]


def erasure(outcome):
    return {"record": outcome["seq"], "record_time": outcome["time"]}


def erase(cluster, *arguments, **options):
    return pay_tool(cluster, "erase", *map(str, arguments), **options)


def salts(folder):
    """The salt of each readable record in a backup, by seq."""
    found = {}
    for path in pathlib.Path(folder).iterdir():
        data = path.read_bytes()
        if not data.startswith(b"paylARCH"):
            continue
        seq, at = struct.unpack_from("<Q", data, 48)[0], ARCHIVE_HEAD_BYTES
        while at < len(data) - ARCHIVE_TAIL_BYTES:
            size = shift = 0
            while data[at] & 128:
                size, shift, at = size | (data[at] & 127) << shift, shift + 7, at + 1
            size, at = size | data[at] << shift, at + 1
            if data[at + 1] & HAS_FURTHER_FLAGS and data[at + 2] & READABLE:
                found[seq] = data[at + 3:at + 19]
            seq, at = seq + 1, at + size
    return found


def files_with(needles, *paths):
    """The files below the paths that contain any needle. A running node may delete files."""
    found = []
    for path in map(pathlib.Path, paths):
        for file in [path, *path.rglob("*")]:
            with contextlib.suppress(FileNotFoundError):
                data = file.read_bytes() if file.is_file() else b""
                found += [str(file)] if any(needle in data for needle in needles) else []
    return found


@case(60)
async def the_command_selects_asks_and_reports(run):
    cluster, client = await books(run, nodes=1)
    opened = await client.call("account.open",
                               {"id": "ada", "currency": "EUR", "metadata": secret("open")})
    paid = [await client.call("payment.create", payment(
        "bank", credit, 5, reference=f"order {number}", metadata=secret(number)))
        for number, credit in enumerate(("ada", "ada", "shop", "shop", "shop"))]
    seqs = [one["seq"] for one in paid]
    before = await readable(client)

    listed = erase(cluster, "--account", "ada", "--dry-run").stdout
    assert re.findall(r"found: seq (\d+)", listed) == [str(seq) for seq in before[:3]], listed
    assert "MARKER" not in listed
    for answer in ("", "n\n"):
        done = erase(cluster, "--account", "ada", stdin=answer, status=REFUSED)
        assert "3 records permanently?" in done.stderr, done
    for arguments in ((), ("--seq", 1, "--account", "ada"), ("--seq", 0), ("--account", "")):
        erase(cluster, "--yes", *arguments, status=USAGE)
    for arguments in (("--account", "nobody"), ("--seq", 999), ("--payment", "order 9")):
        erase(cluster, "--yes", *arguments, status=REFUSED)
    await client.call("user.create", user_params("otto", role="operate"))
    assert "not_allowed" in erase(cluster, "--account", "ada", "--yes", status=REFUSED,
                                  env={"PAYLEDGER_KEY": key_of("otto")}).stderr
    assert await readable(client) == before

    erase(cluster, "--account", "ada", "--to", seqs[0], stdin="y\n")
    assert await readable(client) == seqs[1:]
    assert "(erased)" in pay_tool(cluster, "account", "get", "ada").stdout
    erase(cluster, "--payment", "order 2", "--yes")
    erase(cluster, "--seq", seqs[3], "--yes")
    assert await readable(client) == [seqs[1], seqs[4]]
    assert "0 found" in erase(cluster, "--seq", seqs[3]).stdout

    await client.call("payment.batch", {"mode": "independent", "results": "refused", "items": [
        payment("bank", "ada", 1, metadata=secret("many")) for _ in range(1100)]})
    assert json.loads(erase(cluster, "--account", "ada", "--yes", "--json").stdout) == {
        "found": 1101, "erased": 1101, "not_erasable": 0}
    assert "1 erased" in erase(cluster, "--to", seqs[4], "--yes").stdout

    await client.refused("metadata.erase", {**erasure(opened), "record": seqs[0]}, "not_found",
                         param="record_time")
    late = {"id": "ada", "metadata": secret("open")}
    await client.refused("account.update", {**late, "if_seq": 1}, "changed_meanwhile")
    again = await client.call("account.update", late)
    assert again["metadata"] == secret("open") and "metadata_erased" not in again, again


@case(90, slow=True)
async def metadata_from_before_the_upgrade_is_reported(run):
    cluster = run.cluster(nodes=1)
    cluster.build = release_build("75058d70")
    cluster.format()
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    await open_books(client)
    await client.call("payment.create", payment("bank", "shop", 1, metadata=secret("old")))
    await rest(cluster, 1)
    cluster.build = run.build
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    old = await client.settled("payment.create", payment("bank", "shop", 1, metadata=secret("2")))
    await client.refused("metadata.erase", erasure(old), "not_supported_yet")
    assert "cluster upgrade" in erase(cluster, "--account", "shop", "--yes", status=REFUSED).stderr
    pay_tool(cluster, "cluster", "upgrade")
    await client.call("payment.create", payment("bank", "shop", 1, metadata=secret("new")))
    await client.refused("metadata.erase", erasure(old), "not_erasable", recorded=False)
    done = erase(cluster, "--account", "shop", "--yes", status=REFUSED)
    assert f"not_erasable: seq {old['seq']} " in done.stdout, done
    assert "3 found, 1 erased, 2 not erasable" in done.stdout, done
    assert await readable(client) == [old["seq"] - 1, old["seq"]]


@case(90)
async def backups_from_before_and_after_restore_alike(run):
    cluster, client = await books(run, nodes=1)
    first = await client.call("payment.create", payment("bank", "shop", 1, metadata=secret(1)))
    before, after = Backup(cluster), Backup(cluster)
    after.dir += "-after"
    early = await before.reach(1, first["seq"])
    second = await client.call("payment.create", payment("bank", "shop", 1, metadata=secret(2)))
    for one in (first, second):
        last = await client.call("metadata.erase", erasure(one))
    end = await before.reach(1, last["seq"])
    assert await after.reach(1, last["seq"]) == end
    assert files_with([b"MARKER"], before.dir) and not files_with([b"MARKER"], after.dir)

    for backup, expected in ((before, [first["seq"]]), (after, [])):
        assert where(backup.check("--full").stdout) == end
        whole, part = prepared(run, nodes=1), prepared(run, nodes=1)
        assert backup.restore(whole) == end
        done = part.daemon("restore", "--config", part.config, "--node", "1", "--from", backup.dir,
                           "--until-seq", str(first["seq"]), check=True)
        later = [json.loads(one) for one in done.stdout.splitlines() if one.startswith("{")]
        assert later == [{"method": "metadata.erase", "params": erasure(first)}], done
        assert where(done.stdout) == early
        for copy, seqs in ((whole, []), (part, expected)):
            copy.daemon("check", "--config", copy.config, "--node", "1", "--full", check=True)
            copy.start()
            assert await readable(await run.client(copy, await copy.wait_leader())) == seqs


@case(90)
async def missing_repeats_erasures_and_leaves_erased_metadata_out(run):
    cluster, client = await books(run, nodes=1)
    kept = await client.call("payment.create", payment("bank", "shop", 1, metadata=secret(1)))
    client, then = await copied(run, cluster)
    await client.settled("account.open", {"id": "ada", "currency": "EUR", "metadata": secret(2)})
    await client.call("payment.create", payment("bank", "ada", 7, id=uid(1), metadata=secret(3)))
    await client.refused("payment.create", payment("ada", "shop", 8, metadata=secret(4)))
    await client.call("account.update", {"id": "ada", "metadata": secret(5)})
    erase(cluster, "--account", "*", "--yes")

    done = missing(cluster, await put_all_back(cluster, then), 1, check=True)
    assert "MARKER" not in done.stdout + done.stderr and "metadata_erased" not in done.stdout, done
    client = await run.client(cluster)
    assert await readable(client) == [kept["seq"]]
    assert send(cluster, done.stdout, check=False) == (3, 1)
    assert await readable(client) == []
    assert (await client.call("payment.get", {"id": uid(1)}))["status"] == "posted"


@case(60)
async def imported_metadata_is_erasable_and_its_salts_are_repeatable(run):
    cluster = prepared(run, nodes=1)
    history = [line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
               *(line("2024-01-01", "account.open", {"id": name, "currency": "EUR",
                                                     "overdraft": "unlimited"}) for name in "ab"),
               *(pay("2024-01-02", n, "a", "b", 1, metadata=secret("same")) for n in (1, 2))]
    plain = [imported(cluster, history, to=to, check=True) for to in ("one", "two")]
    assert "warning: without --salt" in plain[0].stderr

    def salted(content, to):
        pathlib.Path(cluster.dir, "salt").write_bytes(content)
        return cluster.daemon("import", "--from", "history.jsonl", "--to", to, "--salt", "salt")
    runs = [salted(b"a" * 32, "backup"), salted(b"a" * 32, "again"), salted(b"b" * 32, "other")]
    digests = [where(done.stdout)[1] for done in plain + runs]
    assert digests[0] == digests[1] and digests[2] == digests[3] and len(set(digests)) == 3
    assert runs[0].stderr == "" and len(set(salts(Backup(cluster).dir).values())) == 2
    short = salted(b"short", "none")
    assert short.returncode != 0 and "16 to 4096 bytes" in short.stderr, short
    client = await restored(run, cluster)
    assert "2 erased" in erase(cluster, "--account", "a", "--yes").stdout
    assert await readable(client) == []


@case(60)
async def a_salt_cannot_be_computed_from_the_term_and_a_counter(run):
    cluster, client = await books(run, nodes=1)
    paid = await client.call("payment.create", payment("bank", "shop", 1, metadata=secret(1)))
    backup = Backup(cluster)
    await backup.reach(1, paid["seq"])
    guesses = {hashlib.sha256(struct.pack("<3Q", paid["term"], count, paid["seq"])).digest()[:16]
               for count in range(10000)}
    assert salts(backup.dir)[paid["seq"]] not in guesses
