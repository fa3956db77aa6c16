"""A measurement does not disturb the program around it: signals, fake timers, forking servers."""
import asyncio
import contextlib
import os
import signal
import socket

from cases_packages import scratch
from cases_steering import silent_sites
from cluster import wait_until
from world import REPLIES_MIN, case

WORKERS = 4
UWSGI = f"uwsgi_python3 --http-socket fd://{{fd}} --module app --need-app --processes {WORKERS}"
GUNICORN = f"/usr/bin/python3 -m gunicorn --bind fd://{{fd}} --workers {WORKERS} app"
# Each command, and whether the process that imports the application measures.
SERVERS = ((f"{UWSGI} --master", False), (UWSGI, False), (f"{UWSGI} --master --threads 2", False),
           (f"{UWSGI} --master --lazy-apps --enable-threads", True),
           (f"{GUNICORN} --preload", True), (f"{GUNICORN} --preload --threads 2", True))
APPLICATION = f"""
import os, time
from payledger import Client, new_id
client = Client(timeout=60)

def application(_environment, respond):
    client.pay(id=new_id(), debit=os.environ["BANK"], credit=os.environ["SHOP"], amount=1)
    respond("200 OK", [])
    return [f"{{os.getpid()}} {{measuring}} {{client._route.measured_at > imported}}".encode()]

for _ in range({REPLIES_MIN}):
    client.ledger.info()
measuring, imported = bool(client._route.survey), time.monotonic()
"""


@case(lambda target: target.sync)
async def the_library_raises_no_sigpipe(t):
    assert await t.script(f"""
import select, signal, socket, threading
from payledger import Client, _http, _survey
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
_survey.SURVEY_SECONDS = 600
probe, exchange = _survey.Survey.probe, _http.Connection.exchange

def measure(before_the_write):
    def late_probe(survey, connection, reading):
        connected.wait()
        before_the_write(connection.sock)
        probe(survey, connection, reading)
    _survey.Survey.probe, connected = late_probe, threading.Barrier(4, timeout=60)
    with Client() as client:
        for _ in range({REPLIES_MIN}):
            client.ledger.info()
        connected.wait()

# The connection breaks.
measure(lambda sock: sock.shutdown(socket.SHUT_WR))
assert signal.SIGPIPE not in signal.pthread_sigmask(signal.SIG_BLOCK, [])

# The client closes, on a system where a thread's signal mask does not help.
signal.pthread_sigmask = lambda *_: None
measure(lambda sock: select.select([sock], [], []))

# The client closes just before a follow loop writes.
client = Client()
_http.Connection.exchange = lambda *arguments: client.close() or exchange(*arguments)
print(list(client.follow(from_=0)))
""") == "[]\n"


@case(lambda target: target.python and target.scheme == "http")
async def a_call_needs_no_thread(t):
    """In a subinterpreter of Python 3.14, the constructor of a daemon thread raises."""
    nodes = ",".join(t.ledger.urls("http"))
    assert await t.script(f"""
import asyncio, os, threading
from unittest import mock
from payledger import AsyncClient, Client, new_id

def payments():
    return (dict(id=new_id(), debit=os.environ["BANK"], credit=os.environ["SHOP"], amount=1)
            for _ in range({REPLIES_MIN + 1}))

def pay():
    with Client() as client:
        return {{client.pay(**one)["status"] for one in payments()}}

async def pay_async():
    async with AsyncClient() as client:
        return {{(await client.pay(**one))["status"] for one in payments()}}

for step in ("__init__", "start"):
    for error in (RuntimeError, MemoryError):
        with mock.patch.object(threading.Thread, step, side_effect=error) as failing:
            print(*{"pay()" if t.target.sync else "asyncio.run(pay_async())"}, failing.called)
""", PAYLEDGER_NODES=nodes.replace("127.0.0.1", "localhost") if t.target.sync else nodes) == \
        "posted True\n" * 4


@case(lambda target: target.sync)
async def a_finalizer_can_call_at_exit(t):
    """Before Python 3.12, a thread that is started then never runs, and Thread.start waits."""
    nodes = ",".join(t.ledger.urls("http"))
    for host in ("localhost", "127.0.0.1"):  # a look-up needs a thread, and so does a measurement
        assert await t.script(f"""
from payledger import Client

class Late:
    client = Client()

    def __del__(self):
        for _ in range({REPLIES_MIN + 1}):
            self.client.ledger.info()
        self.client.close()
        print("called")

late = Late()
print("exiting", flush=True)
""", exit_seconds=30, PAYLEDGER_NODES=nodes.replace("127.0.0.1", host)) == "exiting\ncalled\n"


@case(lambda target: target.sync)
async def a_failed_look_up_is_a_failed_attempt(t):
    assert await t.script("""
import os, socket, threading
from unittest import mock
from payledger import Client
nodes = os.environ["PAYLEDGER_NODES"].split(",")
with mock.patch.object(threading.Thread, "start", side_effect=RuntimeError), \\
        mock.patch.object(socket, "getaddrinfo", wraps=socket.getaddrinfo,
                          side_effect=[UnicodeError, mock.DEFAULT]) as look_up:
    Client([nodes[0].replace("127.0.0.1", "localhost"), nodes[1]], in_order=True).ledger.info()
print(look_up.call_count)
""") == "2\n"


@case(lambda target: target.name == "node-http")
async def a_measurement_without_a_timer_ends_no_process(t):
    await t.script("""
import { Client } from 'payledger'
// A measurement sets two timers at its start, and the third from the callback of the first.
for (const working of [0, 1, 2]) {
  const timers = []
  AbortSignal.timeout = () => {
    if (timers.push(new AbortController()) > working) throw new Error('no timer')
    return timers.at(-1).signal
  }
  const client = new Client()
  while (timers.length === 0) await client.call('ledger.info')
  await client.call('ledger.info')
  timers[0].abort()
  await client.call('ledger.info')
  await client.close()
}
""", PAYLEDGER_NODES=await silent_sites(t))


@case(lambda target: target.name in ("node-http", "node-ws"))
async def fake_timers_come_to_an_end(t):
    await t.script("""
import assert from 'node:assert'
import { Client } from 'payledger'
const timers = new Set()
let now = 0
const fake = (repeats) => (run, ms) => {
  const timer = { run, ms, repeats, at: now + ms }
  timers.add(timer)
  return timer
}
globalThis.setTimeout = fake(false)
globalThis.setInterval = fake(true)
globalThis.clearTimeout = globalThis.clearInterval = (timer) => timers.delete(timer)

async function measuringClient() {
  const client = new Client(), probes = async () => (await client.call('ledger.info')).probes
  for (const before = await probes(); await probes() < before + 2;);
  return client
}
await measuringClient()
assert.equal(timers.size, Number(process.env.PAYLEDGER_NODES.startsWith('ws'))) // the idle socket's

// Some fake clocks replace this too. A call in flight keeps the measurement from becoming idle.
AbortSignal.timeout = (ms) => {
  const controller = new AbortController()
  setTimeout(() => controller.abort(), ms)
  return controller.signal
}
const client = await measuringClient()
client.call('ledger.info', { wait: true }).catch(() => undefined)
await new Promise(setImmediate)
for (let count = 0; timers.size > 0; count++) {
  assert(count < 100, 'the timers do not end')
  const [timer] = [...timers].sort((a, b) => a.at - b.at)
  now = timer.at
  timer.at += timer.ms
  if (!timer.repeats) timers.delete(timer)
  timer.run()
}
""", PAYLEDGER_NODES=await silent_sites(t))


@contextlib.asynccontextmanager
async def serving(t, command):
    """Runs the application in a server, and yields its address."""
    directory = scratch(t)
    (directory / "app.py").write_text(APPLICATION)
    with socket.create_server(("127.0.0.1", 0)) as listener, (directory / "log").open("w") as log:
        server = await asyncio.create_subprocess_exec(
            *command.format(fd=listener.fileno()).split(), pass_fds=[listener.fileno()],
            cwd=directory, stdin=asyncio.subprocess.DEVNULL, stdout=log, stderr=log,
            start_new_session=True, env={**t.world.environment(), "BANK": t.bank, "SHOP": t.shop,
                                         "PAYLEDGER_NODES": ",".join(t.ledger.urls("http"))})
        address = listener.getsockname()
    try:
        yield address
    except Exception as error:
        raise AssertionError(f"{(directory / 'log').read_text()[-1500:]}\n{command}\n{error!r}")
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(server.pid, signal.SIGKILL)
        await server.wait()


@case(lambda target: target.name == "python-sync", release=True)
async def the_workers_of_uwsgi_and_gunicorn_pay_and_measure(t):
    async def request():
        reader, writer = await asyncio.open_connection(*address)
        with contextlib.closing(writer):
            writer.write(b"GET / HTTP/1.0\r\n\r\n")
            pid, at_import, later = (await reader.read()).decode().split("\r\n\r\n")[1].split()
        assert at_import == str(importer_measures), f"measuring at the import: {at_import}"
        if later == "True":
            workers.add(pid)

    async def all_have_measured():
        await asyncio.gather(*(request() for _ in range(4 * WORKERS)))
        return len(workers) == WORKERS

    for command, importer_measures in SERVERS:
        workers = set()
        async with serving(t, command) as address:
            await wait_until("a measurement in every worker", 60, all_have_measured)
