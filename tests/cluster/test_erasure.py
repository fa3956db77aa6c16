"""Erasure of metadata: the command line, restores, imports, and the search for what is left."""
import asyncio
import contextlib
import hashlib
import json
import pathlib
import re
import shutil
import struct
import subprocess
import sys

from backups import Backup, prepared, where
from client import payment
from cluster import wait_until
from command_line import pay_tool
from exit_statuses import REFUSED, USAGE
from harness import TREE, case
from import_files import imported, line, pay, restored
from missing_tool import missing, send
from releases import THIRD, unpacked
from restricted_users import key_of, logged_in, pushed_until, uid, user_params
from rollback import copied, put_all_back, rest
from state_transfer import caught_up

ARCHIVE_HEAD_BYTES, ARCHIVE_TAIL_BYTES = 64, 64
HAS_FURTHER_FLAGS, READABLE = 128, 4
UNCOVERED = "erased records that no erasure covers"


def secret(name):
    return {"name": f"MARKER-{name}"}


async def open_books(client):
    await client.settled("currency.create", {"code": "EUR", "scale": 2})
    await client.call("account.open", {"id": "bank", "currency": "EUR", "overdraft": "unlimited"})
    await client.call("account.open", {"id": "shop", "currency": "EUR"})


async def books(run, **options):
    cluster = await run.started(**options)
    client = await run.client(cluster, await cluster.any_leader())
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
    assert "MARKER" not in listed and "0 not erasable" not in listed, listed
    listed = erase(cluster, "--account", "ada", "--dry-run", "--json").stdout
    assert json.loads(listed.splitlines()[-1]) == {"found": 3}, listed
    for answer in ("", "n\n"):
        done = erase(cluster, "--account", "ada", stdin=answer, status=REFUSED)
        assert "3 records permanently?" in done.stderr, done
    for arguments in ((), ("--seq", 1, "--account", "ada"), ("--seq", 0), ("--account", "")):
        erase(cluster, "--yes", *arguments, status=USAGE)
    for arguments in (("--account", "nobody"), ("--seq", 999), ("--payment", "order 9")):
        erase(cluster, "--yes", *arguments, status=REFUSED)
    await client.call("user.create", user_params("otto", role="operate"))
    for arguments in (("erase", "--account", "ada", "--yes"), ("period", "close", "2024-01"),
                      ("call", "currency.create", '{"code":"USD","scale":2}')):
        done = pay_tool(cluster, *arguments, status=REFUSED, env={"PAYLEDGER_KEY": key_of("otto")})
        assert re.search("requires the role admin.*not_allowed", done.stdout + done.stderr), done
    await client.call("user.create", user_params("rita", role="read"))
    done = erase(cluster, "--to", seqs[4], "--yes", status=REFUSED,
                 env={"PAYLEDGER_KEY": key_of("rita")})
    assert "requires the role admin" in done.stderr, done
    assert await readable(client) == before

    assert "point_not_reached" in erase(cluster, "--yes", "--to", "2172-12-31",
                                        status=REFUSED).stderr
    erase(cluster, "--yes", "--to", 999, status=REFUSED)
    erase(cluster, "--yes", "--to", 2027, status=USAGE)
    assert f"kept: seq {opened['seq']}" in erase(cluster, "--yes", "--to", opened["seq"]).stdout
    assert await readable(client) == before

    mistyped = erase(cluster, "--account", "adda", "--to", seqs[0], "--yes", status=REFUSED)
    assert "adda" in mistyped.stderr, mistyped
    assert "0 found" in erase(cluster, "--account", "ada", "--to", 1, "--yes").stdout
    erase(cluster, "--account", "ada", "--to", seqs[0], stdin="y\n")
    assert await readable(client) == seqs[1:]
    assert "(erased)" in pay_tool(cluster, "account", "get", "ada").stdout
    for number, text in ((0, "(erased)"), (1, '{"name":"MARKER-1"}')):
        shown = pay_tool(cluster, "payment", "get", f"order {number}").stdout
        assert shown.splitlines()[-1].replace('": "', '":"') == f"metadata: {text}", shown
    erase(cluster, "--payment", "order 2", "--yes")
    erase(cluster, "--seq", seqs[3], "--yes")
    assert await readable(client) == [seqs[1], seqs[4]]
    assert "0 found" in erase(cluster, "--seq", seqs[3]).stdout

    await client.call("payment.batch", {"mode": "independent", "results": "refused", "items": [
        payment("bank", "ada", 1, metadata=secret("many")) for _ in range(1100)]})
    assert json.loads(erase(cluster, "--account", "ada", "--yes", "--json").stdout) == {
        "found": 1101, "erased": 1101, "not_erasable": 0}
    assert "1 erased" in erase(cluster, "--to", seqs[4], "--yes").stdout
    await client.call("account.open", {"id": "eve", "currency": "EUR", "metadata": secret("old")})
    for change in ({"metadata": secret("new")}, {"state": "closed"}):
        changed = await client.call("account.update", {"id": "eve", **change})
        assert "1 erased" in erase(cluster, "--to", changed["seq"], "--yes").stdout
    erase(cluster, "--to", 2019, "--yes", status=USAGE)  # this seq exists

    await client.refused("metadata.erase", {**erasure(opened), "record": seqs[0]}, "not_found",
                         param="record_time")
    late = {"id": "ada", "metadata": secret("open")}
    await client.refused("account.update", {**late, "if_seq": 1}, "changed_meanwhile")
    again = await client.call("account.update", late)
    assert again["metadata"] == secret("open") and "metadata_erased" not in again, again


@case(60)
async def refusals_without_legs_belong_to_the_accounts_of_their_original(run):
    cluster, client = await books(run, nodes=1)
    await client.call("account.open", {"id": "ada", "currency": "EUR"})

    async def refused(number, **params):
        await client.refused("payment.create",
                             {"id": uid(number), "metadata": secret(number), **params})
    await refused(10, capture=uid(1))  # before its hold
    for number, credit in ((1, "ada"), (2, "shop")):
        await client.call("payment.create",
                          payment("bank", credit, 9, id=uid(number), hold_seconds=900))
    await client.call("payment.batch", {"mode": "atomic", "items": [
        payment("bank", "ada", 1, id=uid(3)), payment("shop", "bank", 1)]})
    await refused(11, refund=uid(1))
    await refused(12, capture=uid(1), amounts=["1", "2"])
    await refused(13, refund=uid(11))
    await refused(14, release=uid(3))
    before = await readable(client)
    await refused(15, refund=uid(2))
    await refused(16, refund=uid(99))
    assert "5 found" in erase(cluster, "--account", "ada", "--dry-run").stdout
    assert "5 erased" in erase(cluster, "--account", "ada", stdin="y\n").stdout
    assert await readable(client) == [before[-1] + 1, before[-1] + 2]
    assert "2 erased" in erase(cluster, "--account", "*", "--yes").stdout


@case(90)
async def metadata_from_before_the_upgrade_is_reported(run):
    cluster, archive, _ = unpacked(run, THIRD, 3)
    (archive / "data").rename(pathlib.Path(cluster.dir, "data"))
    for number in cluster.nodes:
        cluster.vouch(number, check=True)
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    bank, shop = "bank:A", "shop:A"
    old = await client.settled("payment.create", payment(bank, shop, 1, metadata=secret("old")))
    before = await readable(client)
    await client.refused("metadata.erase", erasure(old), "not_supported_yet")
    assert "cluster upgrade" in erase(cluster, "--account", shop, "--yes", status=REFUSED).stderr
    pay_tool(cluster, "cluster", "upgrade")
    await client.call("payment.create", payment(bank, shop, 1, metadata=secret("new")))
    await client.refused("metadata.erase", erasure(old), "not_erasable", recorded=False)
    done = erase(cluster, "--account", shop, "--yes", status=REFUSED)
    assert f"not_erasable: seq {old['seq']} " in done.stdout, done
    assert "4 found, 1 erased, 3 not erasable" in done.stdout, done
    assert await readable(client) == before and before[-1] == old["seq"]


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
        assert where(done.stdout) == early and UNCOVERED not in done.stderr, done
        for copy, seqs in ((whole, []), (part, expected)):
            done = copy.daemon("check", "--config", copy.config, "--node", "1", "--full",
                               check=True)
            assert (UNCOVERED in done.stderr) == (copy is part and backup is after), done
            copy.start()
            assert await readable(await run.client(copy, await copy.wait_leader())) == seqs


async def joined_beside(run, sound):
    """Node 3 joins a follower that has an erased record without an erasure, and a leader that has
    the record readable if it is `sound`. Returns the record's seq and the cluster."""
    old, client = await books(run, nodes=1)
    paid = await client.call("payment.create", payment("bank", "shop", 1, metadata=secret(1)))
    before, after = Backup(old), Backup(old)
    after.dir += "-after"
    await before.reach(1, paid["seq"])
    await after.reach(1, (await client.call("metadata.erase", erasure(paid)))["seq"])
    new = prepared(run, nodes=3)
    for number, backup in ((1, after), (2, before if sound else after)):
        backup.restore(new, "--until-seq", str(paid["seq"]), numbers=[number])
        new.start(number)
    await new.wait_leader()
    await new.lead(2)
    new.daemon("join", "--config", new.config, "--node", "3", check=True)
    new.start(3)
    await caught_up(new, 3, 60)
    return paid["seq"], new


@case(120)
async def a_state_transfer_prefers_the_peer_that_has_the_metadata(run):
    seq, cluster = await joined_beside(run, sound=True)
    assert await readable(await run.client(cluster, 3)) == [seq]
    backup = Backup(cluster)
    backup.add(1)
    assert f"{UNCOVERED}: 1, the first at seq {seq}." in backup.check().stderr


@case(120)
async def a_state_transfer_accepts_what_a_restore_left_on_all_nodes(run):
    _, cluster = await joined_beside(run, sound=False)
    assert await readable(await run.client(cluster, 3)) == []


def remains(done):
    return [int(seq) for seq in re.findall(r"remains: seq (\d+)", done.stderr)]


@case(60)
async def the_rest_of_an_order_is_named_and_erased_on_request(run):
    cluster, client = await books(run, nodes=1)
    for one in (payment("shop", "bank", 9, reference="order 7"),  # a refused first attempt
                payment("bank", "shop", 9, id=uid(1), reference="order 7", hold_seconds=600),
                {"id": uid(2), "capture": uid(1), "amount": "4", "keep": True},
                {"id": uid(3), "refund": uid(2), "amount": "1"},
                {"id": uid(4), "refund": uid(2), "amount": "99"},
                {"id": uid(5), "release": uid(1)},
                {"id": uid(6), "refund": uid(2), "amounts": ["1", "1"]},  # refused without legs
                payment("bank", "shop", 1, reference="order 70")):
        await client.reply("payment.create", {**one, "metadata": secret(1)})
    attempt, _, *linked, other = await readable(client)
    for option in ("--dry-run", "--yes"):
        done = erase(cluster, "--payment", "order 7", option, status=REFUSED)
        assert sorted(remains(done)) == [attempt, *linked] and "--related" in done.stderr, done
        assert uid(3) in done.stderr and "MARKER" not in done.stderr, done
    assert await readable(client) == [attempt, *linked, other]
    assert remains(erase(cluster, "--payment", uid(3), "--related", "--yes")) == []
    assert await readable(client) == [other]


@case(60)
async def an_order_is_named_and_erased_without_reading_other_orders(run):
    cluster, client = await books(run, nodes=1)
    for one in (payment("bank", "shop", 9, id=uid(1), reference="order 7", hold_seconds=600),
                {"id": uid(2), "capture": uid(1), "amount": "4", "keep": True},
                {"id": uid(3), "refund": uid(2), "amount": "1"}, {"id": uid(5), "release": uid(1)}):
        await client.call("payment.create", {**one, "metadata": secret(1)})
    seqs = await readable(client)
    await client.call("payment.batch", {"mode": "independent", "results": "refused",
                                        "items": [payment("bank", "shop", 1) for _ in range(5000)]})
    before = await cluster.metric_sum("payledger_records_read_total")
    for at, number in ((0, 1), (2, 3)):
        done = erase(cluster, "--payment", uid(number), "--dry-run", status=REFUSED)
        assert sorted(remains(done)) == seqs[:at] + seqs[at + 1:], done
        assert "payment.released" in done.stderr, done
    erase(cluster, "--payment", uid(3), "--related", "--yes")
    count = await cluster.metric_sum("payledger_records_read_total") - before
    assert count < 2000, count
    assert not await readable(client)


@case(60)
async def the_accounts_under_an_id_are_named_and_erased_on_request(run):
    cluster, client = await books(run, nodes=1)
    for name in ("customer:7", "customer:70", "customer:7:savings"):
        await client.call("account.open", {"id": name, "currency": "EUR", "metadata": secret(1)})
    await client.call("payment.create", payment("bank", name, 1, metadata=secret(2)))
    _, other, *under = await readable(client)
    for options in ((), ("--related",), ("--related", "--to", under[-1])):
        done = erase(cluster, "--account", "customer", "--yes", *options, status=REFUSED)
        assert "--account 'customer:*'" in done.stderr, done
    await client.refused("payment.create", payment("bank", "customer", 1, metadata=secret(3)))
    erase(cluster, "--account", "shop,customer", "--related", "--yes", status=REFUSED)
    assert len(await readable(client)) == 5
    done = erase(cluster, "--account", "customer", "--yes", status=REFUSED)  # only the refusal
    assert "'customer:*'" in done.stderr and "--related" not in done.stderr, done
    done = erase(cluster, "--account", "customer:7", "--yes", status=REFUSED)
    assert remains(done) == under and "Add --related" in done.stderr, done
    assert await readable(client) == [other, *under]
    erase(cluster, "--account", "customer:7", "--related", "--yes")
    assert await readable(client) == [other]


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


@case(90)
async def missing_erases_the_last_common_record_and_a_payment_that_was_sent_again(run):
    cluster, client = await books(run, nodes=1)
    await client.call("account.update", {"id": "shop", "metadata": secret(1)})
    client, then = await copied(run, cluster)
    lost = payment("bank", "shop", 7, metadata=secret(2))
    await client.settled("payment.create", lost)
    erase(cluster, "--account", "shop", "--yes")
    folder = await put_all_back(cluster, then)
    client = await run.client(cluster)
    await client.settled("payment.create", lost)
    assert len(await readable(client)) == 2
    send(cluster, missing(cluster, folder, 1, check=True).stdout, check=False)
    assert await readable(client) == []


@case(60)
async def imported_metadata_is_erasable_and_its_salts_are_repeatable(run):
    cluster = prepared(run, nodes=1)
    history = [line("2024-01-01", "currency.create", {"code": "EUR", "scale": 2}),
               *(line("2024-01-01", "account.open", {"id": name, "currency": "EUR",
                                                     "overdraft": "unlimited"}) for name in "ab"),
               *(pay("2024-01-02", n, "a", "b", 1, metadata=secret("same")) for n in (1, 2))]
    plain = [imported(cluster, history, to=to, check=True) for to in ("one", "two")]
    assert not set(salts(f"{cluster.dir}/one").values()) & set(salts(f"{cluster.dir}/two").values())

    def salted(content, to):
        pathlib.Path(cluster.dir, "salt").write_bytes(content)
        return cluster.daemon("import", "--from", "history.jsonl", "--to", to, "--salt", "salt")
    runs = [salted(b"a" * 32, "backup"), salted(b"a" * 32, "again"), salted(b"b" * 32, "other")]
    digests = [where(done.stdout)[1] for done in plain + runs]
    assert digests[2] == digests[3] and len(set(digests)) == 4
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


# ---- the search for markers --------------------------------------------------------------------

async def mark_every_record(run, cluster, client):
    """Gives ada one record of each kind, with a marker. Returns requests that can be retried."""
    opening = {"id": "ada", "currency": "EUR", "metadata": secret("opened")}
    posted = payment("bank", "ada", 1000, id=uid(1), metadata={**secret("long"), "x": "x" * 4000})
    await client.call("account.open", opening)
    await client.call("account.update", {"id": "ada", "metadata": secret("updated")})
    for name, params in (
            ("posted", payment("bank", "ada", 500, id=uid(2))),
            ("refund", {"id": uid(3), "refund": uid(2), "amount": "1"}),
            ("hold", payment("ada", "shop", 9, id=uid(4), hold_seconds=900)),
            ("raise", {"id": uid(5), "raise": uid(4), "amount": "1"}),
            ("capture", {"id": uid(6), "capture": uid(4), "amount": "2", "keep": True}),
            ("release", {"id": uid(7), "release": uid(4)})):
        await client.call("payment.create", {**params, "metadata": secret(name)})
    await client.call("payment.create", posted)
    await client.refused("payment.create", payment("ada", "shop", 9999, metadata=secret("refused")))
    await client.refused("payment.create", payment("ada", "nobody", 1, metadata=secret("unknown")))
    await client.call("payment.batch", {"mode": "atomic", "items": [
        payment("ada", "shop", amount, metadata=secret("aborted")) for amount in (1, 9999)]})
    for name in ("ben", "cleo"):
        await client.call("user.create", user_params(name, role="read", accounts=["ada"]))
    await client.call("rule.create", {"id": "ask", "debit": "ada", "currency": "EUR", "max": "50",
                                      "per": "payment", "approvers": ["ben", "cleo"], "need": 2})
    ben, cleo = [await logged_in(run, cluster, name) for name in ("ben", "cleo")]
    for number, steps in ((8, [(ben, "approve"), (cleo, "approve")]), (9, [(ben, "reject")]),
                          (10, [(ben, "approve")])):
        await client.call("payment.create",
                          payment("ada", "shop", 60, id=uid(number), metadata=secret(number)))
        for approver, step in steps:
            await approver.call(f"payment.{step}", {"id": uid(number)})
    return [("account.open", opening), ("payment.create", posted)]


async def all_responses(run, cluster, last):
    """What every read shows of ada, on every node."""
    texts = []
    for number in cluster.nodes:
        client = await run.client(cluster, number)
        shown = [await client.settled("account.get", {"id": "ada"})]
        shown += [await client.call("payment.get", {"id": uid(n)}) for n in range(1, 11)]
        assert all(one["metadata_erased"] and "metadata" not in one for one in shown), shown
        await client.call("event.subscribe", {"from": 0})
        shown += [await pushed_until(client, last), await events(client, order="newest"),
                  await events(client, stale=True), await client.call("account.list", {}),
                  await client.call("payment.list", {"account": "ada"}),
                  await client.call("account.statement", {"id": "ada"}),
                  await client.call("cluster.status", {}), cluster.http(number, "GET", "/metrics")]
        texts.append(repr(shown))
    return "".join(texts).encode()


@contextlib.contextmanager
def postgres_copy(cluster):
    """Yields a PostgreSQL server that `payledger-connect postgres` writes to."""
    sys.path.append(f"{TREE}/connect/tests")
    from server import Postgres
    nodes = ",".join(f"127.0.0.1:{node.client_port}" for node in cluster.nodes.values())
    with contextlib.closing(Postgres()) as server, open(f"{cluster.dir}/copy.log", "w") as log:
        copier = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", f"{TREE}/connect/payledger-connect", "postgres",
             server.conninfo], stderr=log, env={"PAYLEDGER_NODES": nodes, "PATH": "/usr/bin:/bin"})
        try:
            yield server
        finally:
            copier.kill()
            copier.wait()


async def copied_to(server, seq):
    async def there():
        return (server.query("SELECT to_regclass('payledger.progress')") != [(None,)]
                and server.query("SELECT seq FROM payledger.progress")[0][0] >= seq)
    await wait_until(f"seq {seq} in PostgreSQL", 30, there, 0.2)
    return repr(server.query("SELECT body::text FROM payledger.events")).encode()


async def follow_runbook(cluster, needles):
    """Steps 1 to 4 of docs/guides/personal-data.md. Returns the new backup."""
    async def logs_are_clean():
        return not files_with(needles, *(f"{cluster.data_dir(n)}/raft" for n in cluster.nodes))
    await wait_until("Raft logs without markers", 20, logs_are_clean, 0.5)
    for number in cluster.nodes:
        done = await asyncio.to_thread(cluster.daemon, "rebuild", "--fresh", "--config",
                                       cluster.config, "--node", str(number), check=True)
        await rest(cluster, number)
        cluster.start(number)
        await cluster.wait_leader()
        for path in re.findall(r"may hold erased metadata.*: (.*)", done.stdout):
            leftover = pathlib.Path(cluster.dir, path)
            (shutil.rmtree if leftover.is_dir() else pathlib.Path.unlink)(leftover)
    backup = Backup(cluster)
    backup.dir += "-new"
    assert backup.add(1) == where(backup.check().stdout) == await cluster.wait_equal()
    return backup


@case(180)
async def no_marker_or_salt_is_left_after_the_runbook(run):
    cluster, client = await books(run, nodes=3, raft="snapshot_seconds = 1",
                                  top='log = "debug"')
    await cluster.lead(1)
    client = await run.client(cluster, 2)
    retries = await mark_every_record(run, cluster, client)
    marked = await readable(client)
    seq, _ = await cluster.wait_equal()
    old = Backup(cluster)
    await old.reach(1, seq)
    known_salts = salts(old.dir)
    assert sorted(known_salts) == marked and len(marked) == 20, marked
    needles = [b"MARKER", *known_salts.values(), *(s.hex().encode() for s in known_salts.values())]

    with postgres_copy(cluster) as server:
        assert (await copied_to(server, seq)).count(b"MARKER") == len(marked)
        await rest(cluster, 3)  # it keeps the text, and later needs a state transfer
        assert "3 erased" in erase(cluster, "--payment", uid(8), "--yes", node=1).stdout
        erase(cluster, "--account", "ada", "--yes", node=2)
        for method, params in retries:
            assert (await client.call(method, params))["replayed"]
        await client.call("payment.simulate", {"mode": "independent", "items": [retries[1][1]]})
        cleo = await logged_in(run, cluster, "cleo")
        last = await cleo.call("payment.approve", {"id": uid(10)})
        assert last["status"] == "posted"
        assert "metadata.erased" not in [event["type"] for event in await events(cleo)]

        async def leader_log_is_clean():
            return not files_with(needles, f"{cluster.data_dir(1)}/raft")
        await wait_until("a Raft log without markers", 20, leader_log_is_clean, 0.5)
        cluster.start(3)
        await cluster.wait_leader(60)
        await cluster.wait_equal(60)
        texts = await all_responses(run, cluster, last["seq"])
        backup = await follow_runbook(cluster, needles)
        texts += await all_responses(run, cluster, last["seq"])
        texts += await copied_to(server, last["seq"])
        server.query("VACUUM FULL payledger.events")
        server.query("CHECKPOINT")
        assert not any(needle in texts for needle in needles)
        assert files_with(needles, *pathlib.Path(cluster.dir).glob("*.log"), f"{cluster.dir}/data",
                          backup.dir, f"{server.folder}/data/base") == []
