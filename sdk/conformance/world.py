"""What a conformance case works with: clusters, drivers, and the ledger's own account of events."""
import asyncio
import base64
import collections
import hashlib
import itertools
import json
import os
import socket
import uuid
from decimal import Decimal
from pathlib import Path

import compiled
from cluster import Cluster, slow, wait_until
from proxy import Proxy, Relay

HERE = Path(__file__).resolve().parent
SDK = HERE.parent
CASES = []
AMOUNTS = ("amount", "amounts", "max", "min", "overdraft", "total")
TICK_SECONDS = 0.1
REPLIES_MIN = 10  # the reply that starts a client's first measurement
ATTEMPT_FACTOR = 20  # stretches the 2 s after which a client repeats a request


class Target(collections.namedtuple("Target", "name command scheme options")):
    """One client over one transport."""

    python = property(lambda self: "python" in self.name)
    language = property(lambda self: self.name.split("-")[0])
    compiled = property(lambda self: self.language in ("go", "java"))
    sync = property(lambda self: "-sync" in self.name)
    # Whether it can tell a failed connect from a lost answer.
    sees_connects = property(lambda self: not self.options.get("fetch") and (
        self.scheme == "ws" or not self.name.startswith(("deno", "bun"))))


def node_targets(name="node", command=("node",)):
    return [Target(f"{name}-http", command, "http", {}), Target(f"{name}-ws", command, "ws", {}),
            Target(f"{name}-fetch", command, "http", {"fetch": True})]


def python_targets(name="python", command=("/usr/bin/python3",)):
    return [Target(f"{name}-sync", command, "http", {}),
            Target(f"{name}-http", command, "http", {}), Target(f"{name}-ws", command, "ws", {})]


def compiled_targets():
    return [Target(f"{language}-http", None, "http", {}) for language in ("go", "java")]


def case(where=lambda target: True, quick=False, release=False, full=False, real_timeouts=False):
    """Marks a case. It runs for all targets that `where` accepts, at the same time.

    It belongs to the ci tier, unless it is `quick` or for the `release` tier. A `full` case is
    also left out of the runs for one client, for other runtimes and for mutants. Without
    `real_timeouts`, a stalled machine causes no election and no second attempt of a client.
    """
    def mark(function):
        function.where, function.quick, function.full = where, quick, full
        function.release, function.real_timeouts = release, real_timeouts
        CASES.append(function)
        return function
    return mark


def coalescing(target):
    return not target.sync


def scripted(target):
    return not target.compiled


def once_a_language(target):
    """Once for Python and once for JavaScript. cases_compiled.py has the same for Go and Java."""
    return target.sync or (scripted(target) and not target.python and target.name.endswith("-http"))


def new_id():
    return str(uuid.uuid4())


def new_key():
    return "plk1_" + base64.urlsafe_b64encode(os.urandom(32)).decode().rstrip("=")


def call(method, params=None, **options):
    return {"method": method, "params": params or {}, **options}


def tagged(value, name=""):
    """Marks the integers that a driver must pass as amounts."""
    if isinstance(value, dict):
        return {key: one if key.endswith("metadata") else tagged(one, key)
                for key, one in value.items()}
    if isinstance(value, (list, tuple)):
        return [tagged(one, name) for one in value]
    return {"$int": str(value)} if type(value) is int and name in AMOUNTS else value


def value(outcome):
    assert "value" in outcome, outcome
    return outcome["value"]


def failed(outcome, kind, code=None, says=""):
    assert outcome.get("error") == kind and says in outcome.get("message", ""), \
        (kind, says, outcome)
    assert code is None or outcome["code"] == code, (code, outcome)
    assert not outcome.get("leaks"), f"the error shows the key: {outcome}"
    return outcome


async def until(what, probe):
    async def ask():
        return probe()
    return await wait_until(what, 20, ask, 0.01)


async def within(seconds, future):
    """Awaits a future with a time limit. It counts ticks, so a stalled machine uses up only one."""
    for _ in range(round(slow(seconds) / TICK_SECONDS)):
        await asyncio.wait([future], timeout=TICK_SECONDS)
        if future.done():
            return future.result()
    future.cancel()
    raise AssertionError(f"not finished within {slow(seconds):g} s")


def deadlines(seconds):
    """Growing timeouts, for a call that must reach a certain state before its deadline passes."""
    while seconds < 10:
        yield slow(seconds)
        seconds *= 2


class Ledger:
    """A cluster, as the runner asks it without any library."""

    starting = asyncio.Lock()  # a port is free between its choice and the start of its node

    def __init__(self, cluster):
        self.cluster = cluster
        self.events = []
        self.lock = asyncio.Lock()

    @classmethod
    async def start(cls, build, stable_leader=True, **options):
        async with cls.starting:
            cluster = Cluster(build, stable_leader=stable_leader, **options)
            await asyncio.to_thread(cluster.format)
            cluster.start()
            await cluster.wait_leader()
        ledger = cls(cluster)
        await ledger.ask("currency.create", code="EUR", scale=2)
        return ledger

    def urls(self, scheme):
        return [f"{scheme}{'s' * self.cluster.tls}://127.0.0.1:{node.client_port}/v1"
                for node in self.cluster.nodes.values()]

    async def ask(self, method, **params):
        async def answered():
            reply = await asyncio.to_thread(self.cluster.post, self.cluster.running()[0], method,
                                            params)
            return reply if "result" in reply or not reply["error"]["data"]["retryable"] else None
        reply = await wait_until(f"an answer to {method}", 30, answered)
        assert "result" in reply, reply
        return reply["result"]

    async def history(self):
        async with self.lock:
            while True:
                page = await self.ask("event.list", limit=1000, **{"from": len(self.events)})
                self.events += page["events"]
                if page["end"]:
                    return self.events

    async def posted(self, calls):
        """How often the ledger posted the payment of each call."""
        counts = collections.Counter(event["id"] for event in await self.history()
                                     if event["type"] == "payment.posted")
        return [counts[one["params"]["id"]] for one in calls]


class World:
    """What all cases share. `place` has the driver for Node.js, and `python_path` the package."""

    def __init__(self, build, full):
        self.build, self.full = build, full
        self.place, self.python_path = HERE, SDK / "python"
        self.made = {}
        # Bound, but not listening: every connection to it is refused.
        self.dead = socket.socket()
        self.dead.bind(("127.0.0.1", 0))
        self.dead_port = self.dead.getsockname()[1]

    async def once(self, name, make):
        if name not in self.made:
            self.made[name] = asyncio.ensure_future(make())
        return await asyncio.shield(self.made[name])

    async def ledger(self, stable_leader):
        return await self.once(("ledger", stable_leader),
                               lambda: Ledger.start(self.build, stable_leader))

    async def command(self, language):
        """The command of a compiled driver, which is built on first use."""
        return await self.once(language, lambda: compiled.prepare(run, language))

    def environment(self):
        inherited = {name: text for name, text in os.environ.items()
                     if not name.upper().startswith(("PAYLEDGER_", "NO_PROXY"))}
        return {**inherited, "PYTHONPATH": str(self.python_path), "PYTHONDONTWRITEBYTECODE": "1",
                "PAYLEDGERD": os.path.join(self.build, "payledgerd"), **compiled.ENVIRONMENT}


async def run(*command, seconds=180, exit_seconds=None, **options):
    """Runs a program and returns its output. `exit_seconds` count from its first line."""
    process = await asyncio.create_subprocess_exec(
        *map(str, command), stdin=asyncio.subprocess.DEVNULL, stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.PIPE, **options)
    try:
        output = b""
        if exit_seconds:
            output = await asyncio.wait_for(process.stdout.readline(), slow(seconds))
        rest, errors = await asyncio.wait_for(process.communicate(), exit_seconds or slow(seconds))
        output += rest
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()
    assert process.returncode == 0, \
        f"{command[0]} exited with {process.returncode}:\n{output.decode()}{errors.decode()}"
    return output.decode()


class Driver:
    """The process that runs one target's library."""

    async def start(self, world, target):
        self.compiled = target.compiled
        script = [HERE / "driver.py", "sync" if target.sync else "async"] if target.python else [
            world.place / "driver.mjs"]
        command = [*target.command, *script] if scripted(target) else (
            target.command or await world.command(target.language))
        environment = world.environment()
        if not target.name.startswith(("deno", "bun")):  # the libraries must not read these
            environment["http_proxy"] = environment["https_proxy"] = environment["HTTP_PROXY"] = \
                f"http://127.0.0.1:{world.dead_port}"
        self.process = await asyncio.create_subprocess_exec(
            *command, stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
            limit=1 << 28, env=environment)
        self.numbers, self.waiting = itertools.count(1), {}
        self.reader = asyncio.create_task(self._read())
        return self

    async def _read(self):
        while line := await self.process.stdout.readline():
            answer = json.loads(line, parse_float=Decimal)
            answer = compiled.plain(answer) if self.compiled else answer
            future = self.waiting.pop(answer.pop("number"))
            if not future.done():
                future.set_result(answer)
        for future in self.waiting.values():
            if not future.done():
                future.set_exception(AssertionError("the driver exited"))

    def send(self, op, **arguments):
        """Sends a command at once, and returns the future of its outcome."""
        assert not self.reader.done(), "the driver exited"
        number = next(self.numbers)
        self.waiting[number] = asyncio.Future()
        line = json.dumps({"number": number, "op": op, **tagged(arguments)})
        line = compiled.untagged(line) if self.compiled else line
        self.process.stdin.write(line.encode() + b"\n")
        return self.waiting[number]

    async def stop(self):
        if self.process.returncode is None:
            self.process.kill()
        await self.process.wait()
        await self.reader


class Client:
    """A client object inside a driver."""

    def __init__(self, driver):
        self.driver, self.name = driver, new_id()

    def send(self, op, **arguments):
        return self.driver.send(op, client=self.name, **arguments)

    def all(self, calls, width=None):
        """Starts calls, all at once unless `width` limits them. The task gives their outcomes."""
        async def outcomes(future):
            return value(await future)
        return asyncio.create_task(outcomes(self.send("calls", calls=calls,
                                                      width=width or len(calls))))

    async def one(self, one_call):
        return (await self.all([one_call]))[0]

    def iterate(self, one_call, pages=False, take=None):
        return self.send("iterate", call=one_call, pages=pages, take=take)

    async def retries(self):
        return value(await self.send("retries"))


class Meeting:
    """Lets the targets of a case wait for each other."""

    def __init__(self, members):
        self.members, self.arrived, self.step = members, 0, None

    async def together(self, action):
        if not self.arrived:
            self.step = asyncio.Event()
            self.task = asyncio.create_task(self._perform(self.step, action))
        self.arrived += 1
        task = self.task
        self.leave(0)
        return await asyncio.shield(task)

    def leave(self, count=1):
        self.members -= count
        if self.arrived and self.arrived >= self.members:
            self.arrived = 0
            self.step.set()

    @staticmethod
    async def _perform(step, action):
        await step.wait()
        return await action()


class Trial:
    """One case for one target. It has two accounts of its own, `bank` and `shop`."""

    def __init__(self, world, target, driver, meeting):
        self.world, self.target, self.driver = world, target, driver
        self.together = meeting.together
        self.prefix = "t" + new_id()[:8]
        self.bank, self.shop = f"{self.prefix}:bank", f"{self.prefix}:shop"
        self.cleanups = []

    async def begin(self, real_timeouts):
        value(await self.driver.send("stretch", factor=1 if real_timeouts else ATTEMPT_FACTOR))
        self.ledger = await self.world.ledger(stable_leader=not real_timeouts)
        await self.open_accounts(self.ledger)

    async def open_accounts(self, ledger):
        await asyncio.gather(
            ledger.ask("account.open", id=self.bank, currency="EUR", overdraft="unlimited"),
            ledger.ask("account.open", id=self.shop, currency="EUR"))

    async def end(self):
        for cleanup in reversed(self.cleanups):
            await cleanup()

    def fields(self, **more):
        return {"id": new_id(), "debit": self.bank, "credit": self.shop, "amount": 1, **more}

    def pay(self, timeout=None, tag=None, **more):
        options = {"timeout": timeout, "tag": tag and self.prefix + str(tag)}
        return call("pay", self.fields(**more), **{k: v for k, v in options.items() if v})

    def payments(self, count, **options):
        return [self.pay(**options) for _ in range(count)]

    async def cancel(self, *tags):
        value(await self.driver.send("cancel", tags=[self.prefix + str(tag) for tag in tags]))

    def url(self, port):
        return f"{self.target.scheme}://127.0.0.1:{port}"

    async def open(self, *nodes, own=None, **options):
        """Tries to create a client. A node is a URL or a proxy. `own`: [key] for with_key."""
        urls = [one if isinstance(one, str) else self.url(one.port) for one in nodes]
        client = Client(self.driver)
        options = {"nodes": urls or self.ledger.urls(self.target.scheme), "timeout": slow(60),
                   **self.target.options, **options}
        return client, await client.send("open", options=options, **({"own": own} if own else {}))

    async def client(self, *nodes, **options):
        client, opened = await self.open(*nodes, **options)
        assert "plk1_" not in value(opened), "the printed client shows the key"

        async def close():
            client.send("close")
        self.cleanups.append(close)
        return client

    async def measuring_client(self):
        """A client of all nodes that has begun to measure them, unless it never does."""
        client = await self.client()
        assert all(map(value, await client.all([call("ledger.info")] * REPLIES_MIN, 1)))
        assert value(await client.send("measured")) or self.target.options.get("fetch")
        return client

    async def proxy(self, *rules):
        proxy = await Proxy(self.ledger.urls("http")[0], rules).start()
        self.cleanups.append(proxy.close)
        return proxy

    async def relay(self, change):
        relay = await Relay(self.ledger.cluster.nodes[1].client_port, change).start()
        self.cleanups.append(relay.close)
        return relay

    async def behind(self, *rules, **options):
        """A proxy with these rules, and a client that knows only the proxy."""
        proxy = await self.proxy(*rules)
        return proxy, await self.client(proxy, **options)

    async def user(self, ledger=None, **fields):
        """Creates a user who may pay from this trial's accounts. Returns its id and key."""
        name, key = f"{self.prefix}:{new_id()[:8]}", new_key()
        await (ledger or self.ledger).ask(
            "user.create", id=name, fingerprint=hashlib.sha256(key.encode()).hexdigest(),
            **{"role": "pay", "accounts": [f"{self.prefix}:*"], **fields})
        return name, key

    async def script(self, text, exit_seconds=None, **environment):
        """Runs a program of the target's language, which must exit by itself."""
        suffix = ".py" if self.target.python else ".mjs"
        directory = Path(self.ledger.cluster.dir, self.prefix)
        if not directory.exists():
            directory.mkdir()
            (directory / "package.json").write_text('{"dependencies": {"payledger": "*"}}')
            (directory / "node_modules").symlink_to(
                (SDK if self.world.place == HERE else self.world.place) / "node_modules")
        path = directory / f"program{suffix}"
        path.write_text(text)
        return await run(*self.target.command, path, exit_seconds=exit_seconds, cwd=directory, env={
            **self.world.environment(), "BANK": self.bank, "SHOP": self.shop,
            "PAYLEDGER_NODES": ",".join(self.ledger.urls(self.target.scheme)), **environment})
