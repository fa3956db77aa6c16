"""payledgerd dev: a temporary node for tests, with a clock that can be moved forward."""
import asyncio
import contextlib
import datetime
import hashlib
import json
import os
import pathlib
import pty
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import urllib.error
import urllib.request

from backups import Backup
from book import Book
from client import Client, payment
from cluster import patient, wait_until
from harness import case

KEY = "plk1_" + "A" * 43
DAY = datetime.timedelta(days=1)


class Dev:
    def __init__(self, run, process, parent):
        self.run, self.process, self.parent = run, process, parent
        self.url = self.address = None

    async def ready(self):
        line = await self.process.stdout.readline()
        assert re.fullmatch(rb'\{"url":"http://127\.0\.0\.1:\d+"\}\n', line), line
        self.url = json.loads(line)["url"]
        self.address = self.url.removeprefix("http://")
        return self

    async def client(self):
        client = await Client.open(f"ws://{self.address}/v1")
        self.run.clients.append(client)
        return client

    def tool(self, *arguments):
        return tool(self.run, self.address, *arguments)

    async def ended(self, status=0):
        """Waits for the exit, checks that nothing is left, and returns standard error."""
        await self.process.wait()
        errors = await self.process.stderr.read() if self.process.stderr else b""
        assert self.process.returncode == status, (self.process.returncode, errors)
        assert await self.process.stdout.read() == b""
        assert os.listdir(self.parent) == []
        return errors.decode()


def tool(run, address, *arguments):
    return subprocess.run([run.binary("payledger"), *arguments], capture_output=True, text=True,
                          env={"PAYLEDGER_NODES": address}, timeout=patient(20))


@contextlib.asynccontextmanager
async def dev(run, *arguments, stderr=subprocess.PIPE, below=""):
    with tempfile.TemporaryDirectory() as parent:
        process = await asyncio.create_subprocess_exec(
            run.binary("payledgerd"), "dev", *arguments, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=stderr, env={**os.environ, "TMPDIR": parent + below})
        try:
            yield Dev(run, process, parent)
        finally:
            if process.returncode is None:
                process.kill()
                await process.wait()


def text(time):
    return time.strftime("%Y-%m-%dT%H:%M:%S.%f000Z")


async def advance(client, time):
    clock = await client.call("cluster.clock", {"advance_to": text(time)}, 60)
    assert clock["time"] >= text(time) and clock["state"] == "sure", clock
    return clock


def next_noon():
    """A start that is far from midnight, when daily limits reset."""
    now = datetime.datetime.now(datetime.timezone.utc)
    return (now + DAY).replace(hour=12, minute=0, second=0, microsecond=0)


@case()
async def two_nodes_accept_payments_at_once_and_end_with_stdin(run):
    async with dev(run, "--exit-with-stdin") as one, dev(run, "--exit-with-stdin") as other:
        for node in (one, other):
            client = await (await node.ready()).client()
            created = await client.call("currency.create", {"code": "EUR", "scale": 2})
            assert created["seq"] == 1, created
            status = await client.call("cluster.status")
            assert [each["client"] for each in status["nodes"]] == [node.address]
            assert len(os.listdir(node.parent)) == 1
        for node in (one, other):
            node.process.stdin.write(b"input is ignored\n")
            node.process.stdin.close()
            assert "ready" not in await node.ended()


@case()
async def a_signal_ends_it_and_stdin_alone_does_not(run):
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        async with dev(run) as node:
            node.process.stdin.close()
            await advance(await (await node.ready()).client(), next_noon())
            node.process.send_signal(number)
            await node.ended()


@case()
async def a_parent_that_is_gone_at_the_start_leaves_nothing(run):
    async with dev(run, "--exit-with-stdin") as node:
        node.process.stdin.close()
        await node.process.stdout.read()
        await node.ended()


@case()
async def the_steps_shown_on_a_terminal_make_a_payment(run):
    terminal, its_end = pty.openpty()
    with open(terminal, "rb", buffering=0) as screen:
        async with dev(run, stderr=its_end) as node:
            os.close(its_end)
            await node.ready()
            shown = b""
            while b"Ctrl-C" not in shown:
                shown += await asyncio.to_thread(screen.read, 4096)
            assert f"export PAYLEDGER_NODES={node.address}" in shown.decode()
            for command in re.findall(r"^    payledger (.*)\r$", shown.decode(), re.M):
                done = node.tool(*shlex.split(command))
                assert done.returncode == 0, (command, done.stderr)
            assert "posted: bank to shop" in done.stdout, done.stdout


@case()
async def bad_arguments_are_rejected_with_the_cause(run):
    for arguments, cause in (
            (["--listen", "0.0.0.0:0"], "Add --insecure-open"),
            (["--listen", "2346"], "must be HOST:PORT"),
            (["--listen", ":0"], "must be HOST:PORT"),
            (["--listen"], "--listen needs a value"),
            (["--origin", "http://localhost/app"], "must be a scheme, a host"),
            (["--origin", "http://localhost"] * 17, "too many origins"),
            (["--admin", KEY], "--admin ...: must be the SHA-256"),
            (["--data", ""], "must be a directory"),
            (["--data", "d/" * 4000], "too long"),
            (["--config", "cluster.conf"], "unknown option '--config'")):
        async with dev(run, *arguments) as node:
            assert cause in await node.ended(64), arguments
    async with dev(run, below="/absent") as node:
        assert "Set TMPDIR" in await node.ended(74)


@case()
async def a_port_in_use_is_reported_and_leaves_nothing(run):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        async with dev(run, "--listen", address) as node:
            line = await node.process.stderr.readline()
            if b"PAYLEDGER_MUTANTS" in line:  # the sanitized build begins with that warning
                line = await node.process.stderr.readline()
            assert address.encode() in line, line
            node.process.terminate()
            await node.ended()


@case()
async def only_listed_origins_may_call(run):
    def status(url, origin):
        request = urllib.request.Request(
            url + "/v1", b'{"jsonrpc":"2.0","id":1,"method":"ledger.info"}',
            {"Content-Type": "application/json", "Origin": origin})
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).status
        except urllib.error.HTTPError as error:
            return error.code
    async with dev(run, "--origin", "http://localhost:5173") as node:
        await node.ready()
        assert status(node.url, "http://localhost:5173") == 200
        assert status(node.url, "http://localhost:5174") == 403


@case()
async def advancing_expires_holds_approvals_and_keys_and_resets_limits(run):
    async with dev(run) as node:
        client = await (await node.ready()).client()
        start = next_noon()
        await advance(client, start)
        book = await Book.make(client)
        bank, shop, other = book.bank, await book.customer(client), await book.customer(client)
        code = (await client.call("account.get", {"id": bank}))["currency"]
        hold = {**payment(bank, other, 5), "hold_seconds": 7 * 86400}
        await client.call("payment.create", hold)
        await client.call("payment.create", payment(bank, other, 50))
        await client.call("user.create", {"id": "clerk", "role": "operate"})
        await client.call("key.create", {"user": "clerk", "until": text(start + 7 * DAY),
                                         "fingerprint": hashlib.sha256(KEY.encode()).hexdigest()})
        rule = {"credit": shop, "currency": code, "max": "10"}
        await client.call("rule.create", {**rule, "id": "daily", "debit": bank, "per": "day"})
        await client.call("rule.create", {**rule, "id": "large", "debit": other, "per": "payment",
                                          "approvers": ["clerk"]})
        pending = payment(other, shop, 11)
        assert (await client.call("payment.create", pending))["status"] == "pending"
        await client.call("payment.create", payment(bank, shop, 10))
        await client.refused("payment.create", payment(bank, shop, 10), "limit_exceeded")
        clerk = await node.client()
        await clerk.call("session.login", {"key": KEY})
        await clerk.refused("cluster.clock", {"advance_to": text(start + DAY)}, "not_allowed")

        async def status(one):
            return (await client.call("payment.get", {"id": one["id"], "stale": True}))["status"]
        await advance(client, start + 6 * DAY)
        assert (await status(hold), await status(pending)) == ("held", "refused")
        await client.call("payment.create", payment(bank, shop, 10))
        await clerk.call("ledger.info")
        await advance(client, start + 8 * DAY)
        assert await status(hold) == "expired"
        await (await node.client()).refused("session.login", {"key": KEY}, "key_unknown")

        past = await advance(client, start)
        assert text(start + 8 * DAY) <= past["time"] < text(start + 9 * DAY), past
        last = await advance(client, datetime.datetime(2200, 1, 1))
        assert (last["ahead_ms"], last["refused_ms"]) == (0, 0), last
        assert (await client.call("payment.create", payment(bank, shop, 1)))["time"] > "2200"
        problems = (await client.call("cluster.status"))["problems"]
        assert not [one for one in problems if re.search("clock|certificate", one["code"])]


@case(120)
async def advancing_answers_after_the_last_of_many_expiries(run):
    async with dev(run) as node:
        client = await (await node.ready()).client()
        book = await Book.make(client)
        shop = await book.customer(client)
        for _ in range(3):  # one log entry expires at most 1,024 holds
            items = [{**payment(book.bank, shop, 1), "hold_seconds": 3600} for _ in range(8000)]
            await client.call("payment.batch",
                              {"mode": "independent", "results": "refused", "items": items})
        before = await client.call("account.get", {"id": shop})
        assert before["credits_held"] == "24000", before
        await advance(client, next_noon())
        after = await client.call("account.get", {"id": shop, "stale": True})
        assert after["credits_held"] == "0", after


@case()
async def advance_to_is_checked_and_has_a_command_line_option(run):
    async with dev(run) as node:
        client = await (await node.ready()).client()
        for params, code in (({"advance_to": "tomorrow"}, None),
                             ({"advance_to": "2200-01-01T00:00:01Z"}, "field_invalid"),
                             ({"advance_to": "2100-01-01T00:00:00Z", "set": True},
                              "fields_exclusive")):
            await client.refused("cluster.clock", params, code, param="advance_to")
        done = node.tool("cluster", "clock", "--advance-to", "7d")
        assert done.returncode == 2 and "must be like 2026" in done.stderr, done
        done = node.tool("cluster", "clock", "--advance-to", "2090-06-01T00:00:00Z")
        assert done.returncode == 0 and "sure 2090-06-01T00:" in done.stdout, done


@case()
async def a_started_node_never_moves_its_clock(run):
    client = await run.client(await run.started(nodes=1), 1)
    error = await client.refused("cluster.clock", {"advance_to": "2090-06-01T00:00:00Z"},
                                 "not_allowed")
    assert "payledgerd dev" in error.text
    assert (await client.call("cluster.clock"))["time"] < "2090"


def contents(folder):
    """Every name below a directory, with the hash of each file."""
    return {path: path.is_file() and hashlib.sha256(path.read_bytes()).digest()
            for path in pathlib.Path(folder).rglob("*")}


@case()
async def a_kept_ledger_survives_a_stop_a_kill_and_a_copy(run):
    with tempfile.TemporaryDirectory() as folder:
        data, start = f"{folder}/new/data", next_noon() + 30 * DAY
        async with dev(run, "--data", data) as node:
            client = await (await node.ready()).client()
            await advance(client, start)
            book = await Book.make(client)
            shop = await book.customer(client)
            async with dev(run, "--data", data) as second:
                assert "in use" in await second.ended(65)
            node.process.terminate()
            await node.ended()
        for count, path in enumerate((data, data, f"{folder}/copy"), 1):
            if path != data:
                shutil.copytree(data, path)
            async with dev(run, "--data", path) as node:  # it ends with SIGKILL
                client = await (await node.ready()).client()
                paid = await client.call("payment.create", payment(book.bank, shop, 1))
                assert paid["balances"][1]["posted"] == str(count), paid
                assert text(start) < paid["time"] < text(start + DAY), paid
                hold = payment(book.bank, shop, 1, hold_seconds=1)
                await client.call("payment.create", hold)

                async def expired():
                    found = await client.call("payment.get", {"id": hold["id"]})
                    return found["status"] == "expired"
                await wait_until("the moved clock to run on", 20, expired)


@case(120)
async def staging_starts_from_a_backup_and_touches_nothing_of_production(run):
    cluster = await run.started(nodes=1)
    production = await run.client(cluster)
    book = await Book.make(production)
    shop = await book.customer(production)
    await production.call("payment.create", payment(book.bank, shop, 500))
    await production.call("user.create", {
        "id": "boss", "role": "admin", "fingerprint": hashlib.sha256(KEY.encode()).hexdigest()})
    await production.call("session.login", {"key": KEY})
    await production.call("access.set", {"closed": True})
    backup = Backup(cluster)
    _, digest = await backup.reach(1, (await production.call("ledger.info"))["seq"])
    cluster.kill(1)
    live, kept = cluster.data_dir(1), os.path.join(cluster.dir, "staging")
    before, key = (contents(backup.dir), contents(live)), "plk1_" + "E" * 43
    options = ("--from", backup.dir, "--admin", hashlib.sha256(key.encode()).hexdigest())

    for more, posted in (((), "501"), (("--data", kept), "501"), (("--data", kept), "502")):
        async with dev(run, *options, *more) as node:
            client = await (await node.ready()).client()
            await client.refused("ledger.info", {}, "login_required")
            await client.call("session.login", {"key": key})
            assert (await client.call("ledger.digest"))["digest"] == digest \
                or posted == "502"
            assert (await client.call("cluster.status"))["cluster"] == "dev"
            paid = await client.call("payment.create", payment(book.bank, shop, 1))
            assert paid["balances"][1]["posted"] == posted, paid
            node.process.terminate()
            assert ("is not read" in await node.ended()) == (posted == "502")

    os.mkdir(linked := os.path.join(cluster.dir, "linked"))
    os.symlink(live, f"{linked}/payledger-dev")
    os.symlink(f"{live}/raft", f"{cluster.dir}/shortcut")
    for path in (live, f"{live}/ledger/a/b", f"{cluster.dir}/shortcut/a", linked, cluster.dir,
                 backup.dir, f"{backup.dir}/staging", f"{kept}/payledger-dev"):
        async with dev(run, *options, "--data", path) as node:
            assert "--data needs a new directory" in await node.ended(65), path
    async with dev(run, "--from", live) as node:
        assert "contains no backup" in await node.ended(65)
    assert (contents(backup.dir), contents(live)) == before

    os.rename(live, f"{live}.aside")
    for path in (f"{kept}/payledger-dev", kept):
        os.rename(path, live)
        done = cluster.daemon("start", "--config", cluster.config, "--node", "1")
        assert done.returncode == 65, done
        os.rename(live, path)
    os.rename(f"{live}.aside", live)


@case()
async def a_stop_during_the_restore_is_prompt_and_the_next_start_continues(run):
    cluster = await run.started(nodes=1)
    production = await run.client(cluster)
    book = await Book.make(production)
    backup, kept = Backup(cluster), os.path.join(cluster.dir, "staging")
    await backup.reach(1, (await production.call("ledger.info"))["seq"])
    file = max(pathlib.Path(backup.dir).glob("*.ledger"))
    saved = file.read_bytes()
    file.unlink()
    os.mkfifo(file)  # the restore waits here
    async with dev(run, "--from", backup.dir, "--data", kept) as node:
        async def begun():
            return os.path.exists(f"{kept}/payledger-dev/standby")
        await wait_until("the restore to begin", 20, begun)
        node.process.terminate()
        await node.ended()
    async with dev(run, "--data", kept) as node:
        assert "add --from" in await node.ended(65)
    file.unlink()
    file.write_bytes(saved)
    async with dev(run, "--from", backup.dir, "--data", kept) as node:
        await (await (await node.ready()).client()).call("account.get", {"id": book.bank})
