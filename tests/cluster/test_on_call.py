"""The person on call can see who is busy, what is wrong, and whether the backup works."""
import asyncio
import json
import pathlib
import re
import shutil
import signal
import time

from api_keys import close, new_user, posted_code
from backups import Backup
from book import Book, Pulse
from client import new_id
from cluster import wait_until
from command_line import pay_tool
from fake_clock import DAY_S, clocks
from harness import case
from health import problems, reload, shown
from preload import preloaded
from raw import Raw


async def problem(cluster, number, code, present=True):
    """Waits until this node shows the problem, or no longer does. Returns the texts by node."""
    status = await shown(cluster, number, code,
                         lambda status: bool(problems(status, code)) == present, 40)
    return problems(status, code)


@case(90)
async def the_busiest_clients_are_shown_to_operators(run):
    cluster = await run.started(nodes=1)
    close(cluster)
    keys = {"shop": new_user(cluster, "shop", "--role", "pay", "--accounts", "shop:*"),
            "slow": new_user(cluster, "slow", "--role", "read", "--accounts", "*", "--rate", "1"),
            "olga": new_user(cluster, "olga", "--role", "operate")}
    keys["shop:ann"] = pay_tool(cluster, "user", "create", "shop:ann", "--role", "read",
                                "--accounts", "shop:ann",
                                env={"PAYLEDGER_KEY": keys["shop"]}).stdout.strip()
    for user in ("shop", "slow", "shop:ann"):
        assert await posted_code(cluster, 1, keys[user], "cluster.clients") == (200, "not_allowed")
    assert await posted_code(cluster, 1, keys["olga"], "cluster.clients") == (200, None)
    links = [await Raw.connect(cluster) for _ in range(8)]
    for link in links[1:]:
        await link.send(f"GET /v1/events HTTP/1.1\r\nHost: localhost\r\n"
                        f"Authorization: Bearer {keys['shop:ann']}\r\n\r\n".encode())
    await links[0].send(f"POST /v1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2000000\r\n"
                        f"Authorization: Bearer {keys['shop']}\r\n\r\n".encode() + bytes(1000000))

    async def listed():
        for _ in range(40):
            await posted_code(cluster, 1, keys["slow"])
        rows = {(row.get("user"), row["delegates"]): row
                for row in cluster.post(1, "cluster.clients")["result"]["clients"]}
        assert len(rows.keys() & {("shop:ann", False), ("shop", False), ("slow", False)}) == 3, rows
        for row in rows["shop:ann", False], rows["shop", True]:
            assert (row["connections"], row["subscriptions"]) == (7, 7), rows
        assert rows["shop", False]["memory_bytes"] >= 1000000, rows
        assert rows["shop", False]["subscriptions"] == 0, rows
        assert rows["slow", False]["rejections"] > 0, rows
        return rows["slow", False]["requests_per_second"] > 1
    await wait_until("the clients", 20, listed, 0.2)
    printed = pay_tool(cluster, "cluster", "clients").stdout
    assert re.search(r"^delegates of shop +7 +7 .* 127\.0\.0\.1:\d+$", printed, re.M), printed
    for link in links:
        link.close()
    many = [new_user(cluster, f"u{number}", "--role", "operate") for number in range(25)]

    async def bounded():
        for key in many:
            await posted_code(cluster, 1, key)
        result = json.loads(pay_tool(cluster, "cluster", "clients", "--json").stdout)
        return len(result["clients"]) == 20
    await wait_until("a full list", 10, bounded)


@case(120)
async def searches_that_mostly_waited_can_be_retried(run):
    cluster = await run.started(nodes=1, top="request_timeout_ms = 2000")
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    account = await book.customer(client)
    for batch in range(30):
        await client.call("payment.batch", {"mode": "independent", "results": "refused", "items": [
            {"id": new_id(), "debit": book.bank, "credit": account, "amount": "1",
             "reference": f"order-{batch}-{number}"} for number in range(1000)]})
    await client.call("session.login", {"key": new_user(cluster, "eve", "--role", "pay",
                                                        "--accounts", "eve:*")})
    replies = await asyncio.gather(*(
        client.reply("payment.list", {"reference_prefix": "order-"}, 60) for _ in range(500)))
    errors = [reply["error"]["data"] for reply in replies if "error" in reply]
    assert all(error["retryable"] for error in errors), {error["code"] for error in errors}
    assert (await client.call("payment.list", {"reference_prefix": "order-"}))["payments"] == []


@case(90, real_timeouts=True)
async def a_slow_disk_is_named(run):
    cluster = run.cluster(nodes=3)
    cluster.format()
    cluster.start(1, 2)
    leader = await cluster.wait_leader()
    cluster.start(3, env={"LD_PRELOAD": preloaded(run, cluster, "bench/slow_disk.c"),
                          "SLOW_DISK_MS": "120"})
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    async with Pulse(cluster, leader, book.bank, await book.customer(client), 0.05):
        await shown(cluster, leader, "the slow disk", lambda status:
                    "disk takes" in problems(status, "disk_slow").get(3, ""), 40)
        assert (await cluster.metrics(3))["payledger_log_flush_seconds"] >= 0.12


@case(120)
async def files_that_would_stop_the_next_start_are_an_error(run):
    cluster = await run.started(nodes=1)
    text = cluster.config_text()
    cluster.write_config(text + "workerz = 3\n")
    cluster.signal(1, signal.SIGHUP)
    assert "can stop a reload or a start" in (await problem(cluster, 1, "config_invalid"))[1]
    assert "ERROR" in pay_tool(cluster, "status", status=1).stdout
    assert re.search("the next start would fail: .*workerz", cluster.log_text(1))
    cluster.write_config(text)
    await reload(cluster, 1)
    await problem(cluster, 1, "config_invalid", False)
    key = pathlib.Path(cluster.pki, "node1.key")
    key.rename(f"{key}.away")  # without a reload
    await problem(cluster, 1, "config_invalid")
    pathlib.Path(f"{key}.away").rename(key)
    pathlib.Path(cluster.pki, "revoked").write_text("ab" * 32 + "\n")
    assert "reload" in (await problem(cluster, 1, "config_pending"))[1]


@case(120)
async def changes_that_parse_but_would_not_run_are_an_error(run):
    data, address, foreign = [await run.started(nodes=1) for _ in range(3)]
    data.write_config(data.config_text().replace('"data/', '"dta/'))
    address.write_config(address.config_text().replace('peer = "127.0.0.1', 'peer = "192.0.2.1'))
    other = pathlib.Path(foreign.dir, "other")

    async def ends_later():  # a node knows its certificate by the second of its end
        return time.time() > pathlib.Path(foreign.pki, "node1.pem").stat().st_mtime + 1
    await wait_until("the next second", 5, ends_later)
    foreign.tool("pki", "init", "--dir", str(other), "--nodes", "1")
    for name in ("node1.pem", "node1.key"):
        shutil.copy(other / name, foreign.pki)
    for cluster, reason in ((data, "the next start would fail: .*`data` names no"),
                            (address, "the next start would fail: .*lacks an address"),
                            (foreign, "a reload would fail: .*verification")):
        await problem(cluster, 1, "config_invalid")

        async def logged(cluster=cluster, reason=reason):
            return re.search(reason, cluster.log_text(1))
        await wait_until(reason, 20, logged)
        cluster.write_config()


@case(120)
async def leftover_unequal_and_unused_settings_are_notices(run):
    cluster = run.cluster(nodes=3)
    cluster.format()
    both = 'origins = { "https://a.example", "https://b.example" }\n'
    tops = {1: both, 2: 'origins = { "https://b.example", "https://a.example" }\n',
            3: f'origins = {{ "https://a.example" }}\nadmin = "{"1" * 64}"\n'}

    def write(number, top):
        return cluster.write_config(top + cluster.config_text(), f"{cluster.dir}/{number}.conf")
    for number, top in tops.items():
        cluster.start(number, config=write(number, top))
    await cluster.wait_leader()
    assert list(await problem(cluster, 1, "admin_line")) == [3]
    status = await shown(cluster, 1, "the origins",
                         lambda status: list(problems(status, "settings_differ")) == [3])
    assert "in origins:" in problems(status, "settings_differ")[3]
    write(3, both)
    write(2, both + "session_requests = 7\n")
    await reload(cluster, 2)
    status = await shown(cluster, 1, "the changes",
                         lambda status: len(problems(status, "config_pending")) == 2, 40)
    assert "restart" in problems(status, "config_pending")[2]
    assert "reload" in problems(status, "config_pending")[3]
    await reload(cluster, 3)
    await shown(cluster, 1, "the reload", lambda status: not problems(status, "admin_line")
                and not problems(status, "settings_differ")
                and list(problems(status, "config_pending")) == [2])


async def backed_up(run):
    """A cluster of one node, and its backup in three files."""
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    backup = Backup(cluster)
    for _ in range(3):
        await book.customer(client, 5)
        end = backup.add(1)
    return cluster, backup, end


@case(90)
async def status_shows_the_last_check_and_a_backup_on_the_same_disk(run):
    cluster, backup, _ = await backed_up(run)

    async def check(passed, *options):
        assert backup.check(*options).returncode == (0 if passed else 65)
        await shown(cluster, 1, "the check", lambda status:
                    status.get("backup_check", {}).get("passed") == passed)
    await problem(cluster, 1, "backup_same_disk")
    assert "last backup check: none recorded" in pay_tool(cluster, "status").stdout
    await check(True, "--full")
    assert "last backup check: passed" in pay_tool(cluster, "status").stdout
    oldest = min(pathlib.Path(backup.dir).glob("*.ledger"))
    whole = oldest.read_bytes()
    oldest.write_bytes(b"")
    await check(False, "--full")
    backup.add(1)
    await problem(cluster, 1, "backup_check_failed")
    assert "last backup check: FAILED" in pay_tool(cluster, "status").stdout
    assert f"the check of {backup.dir} failed" in cluster.log_text(1)
    assert (await cluster.metrics(1))["payledger_backup_check_status"] == 65

    oldest.write_bytes(whole)
    copy = shutil.copytree(backup.dir, f"{backup.dir}.copy")
    cluster.daemon("check", "--from", copy, "--full", check=True)
    oldest.write_bytes(b"")
    before = pathlib.Path(cluster.data_dir(1), "backups").read_bytes()
    cluster.daemon("check", "--from", copy, "--full", check=True)
    assert pathlib.Path(cluster.data_dir(1), "backups").read_bytes() == before, "it is a copy"

    oldest.write_bytes(whole)
    shutil.copy(f"{copy}/checked", backup.dir)  # as a check on another machine leaves it
    backup.add(1)
    await problem(cluster, 1, "backup_check_failed", False)


@case(60)
async def a_check_notices_that_the_newest_file_is_missing(run):
    cluster, backup, _ = await backed_up(run)
    assert "vanished" not in backup.check("--full").stderr
    max(pathlib.Path(backup.dir).glob("*.ledger")).unlink()
    done = backup.check("--full")
    assert done.returncode == 0 and "has vanished" in done.stderr, done
    await problem(cluster, 1, "backup_vanished")
    assert "backup" not in cluster.post(1, "cluster.status")["result"]


@case(60)
async def only_a_fault_of_the_backup_counts_as_a_failed_check(run):
    cluster, backup, _ = await backed_up(run)
    pathlib.Path(backup.dir, "ledger.check").touch()
    assert backup.check("--full").returncode == 74
    assert not pathlib.Path(backup.dir, "checked").exists()
    max(pathlib.Path(backup.dir).glob("*.ledger")).write_bytes(b"")
    done = cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to", backup.dir)
    assert done.returncode == 65, done
    await problem(cluster, 1, "backup_check_failed")


@case(60)
async def a_run_whose_clock_is_ahead_records_the_ledgers_time(run):
    cluster, backup, _ = await backed_up(run)
    environment, shift = clocks(run, cluster)
    shift(1, DAY_S)
    await Book.make(await run.client(cluster, 1))
    seq, _ = backup.add(1, env=environment(1))
    status = await shown(cluster, 1, "the run",
                         lambda status: status.get("backup", {}).get("seq") == seq)
    assert status["backup"]["time"] <= status["nodes"][0]["heard"], status
    await shown(cluster, 1, "its age", lambda status: status["backup"]["age_seconds"] >= 2)


@case(60)
async def a_run_beside_an_idle_ledger_records_its_own_time(run):
    cluster, backup, _ = await backed_up(run)
    await shown(cluster, 1, "an idle time",
                lambda status: status.get("backup", {}).get("age_seconds", 0) >= 6)
    begun_s = int(time.time())
    backup.add(1)

    async def recorded():
        return (await cluster.metrics(1))["payledger_backup_timestamp_seconds"] >= begun_s
    await wait_until("the time of the run", 10, recorded)


@case(30)
async def an_unknown_zone_names_both_packages(run):
    done = pay_tool(await run.common(), "period", "zone", "US/Nowhere", status=2)
    assert "tzdata package" in done.stderr and "tzdata-legacy" in done.stderr, done
