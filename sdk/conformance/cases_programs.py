"""Whole programs: exit, fork, threads, module loading, the test helpers, and the READMEs."""
import re

from world import REPLIES_MIN, SDK, Ledger, call, case, failed, once_a_language, run, scripted


def readme(target):
    return (SDK / ("python" if target.python else "typescript") / "README.md").read_text()


def blocks(text, language):
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.MULTILINE | re.DOTALL)


@case(lambda target: target.name == "python-sync", quick=True)
async def the_generated_files_are_current(_t):
    await run(SDK / "generate", "--check")


@case(scripted)
async def a_process_exits_without_close(t):
    """It must exit well before the 30 s after which idle sockets are dropped."""
    if t.target.python:
        pay = 'client.pay(id=new_id(), debit=env["BANK"], credit=env["SHOP"], amount=1)'
        program = f"""
import asyncio
from os import environ as env
from payledger import AsyncClient, Client, new_id
client = {'Client' if t.target.sync else 'AsyncClient'}()
async def main():
    return [({'' if t.target.sync else 'await '}{pay})["status"] for _ in range({REPLIES_MIN})]
print(*asyncio.run(main()), flush=True)
assert client._route.measured_at > 0, "no measurement has started"
"""
    else:
        program = f"""
import assert from 'node:assert'
import {{ env }} from 'node:process'
import {{ Client, newId }} from 'payledger'
const timeout = AbortSignal.timeout.bind(AbortSignal), limits = []
AbortSignal.timeout = (ms) => limits.push(ms) && timeout(ms)
const client = new Client({{ {'fetch, ' * bool(t.target.options)}timeoutMs: 600000 }})
for (let amount = 1n; amount <= {REPLIES_MIN}; amount++) {{
  const paid = await client.pay({{ id: newId(), debit: env.BANK, credit: env.SHOP, amount }})
  console.log(paid.status)
}}
assert({'!' * bool(t.target.options)}limits.includes(1500), 'the time limit of a measurement')
"""
    assert set((await t.script(program, exit_seconds=20)).split()) == {"posted"}


@case(lambda target: target.sync)
async def threads_and_children_get_their_own_answers(t):
    await t.script("""
import os, signal, socket
from concurrent.futures import ThreadPoolExecutor
from payledger import Client, new_id
client = Client([url.replace("127.0.0.1", "localhost") for url in
                 os.environ["PAYLEDGER_NODES"].split(",")], timeout=60, in_order=True)

def pay(_):
    id_ = new_id()
    paid = client.pay(id=id_, debit=os.environ["BANK"], credit=os.environ["SHOP"], amount=1)
    assert paid["id"] == id_

def ports():
    return {one.sock.getsockname()[1] for one in client._process.pool.idle}

with ThreadPoolExecutor(16) as threads:
    list(threads.map(pay, range(160)))
# The parent first stays idle: if it took a response, the child would replace the shared sockets.
for payments_of_parent in (0, 20):
    inherited = ports()
    child = os.fork()
    for _ in range(payments_of_parent if child else 20):
        pay(0)
    if child == 0:
        os._exit(1 if ports() & inherited else 0)
    assert os.waitpid(child, 0)[1] == 0, "the child used a socket of its parent"

# A connection with an unread answer is never used again.
receive = socket.socket.recv_into
def interrupt(*_):
    socket.socket.recv_into = receive
    raise KeyboardInterrupt
socket.socket.recv_into, before = interrupt, len(ports())
try:
    pay(0)
except KeyboardInterrupt:
    assert len(ports()) < before, "the interrupted connection is back in the pool"
pay(0)

signal.signal(signal.SIGALRM, lambda *_: client.close())
signal.setitimer(signal.ITIMER_REAL, 0.5)
try:
    assert not list(client.follow(from_=0, accounts=["nobody"]))
except Exception as error:
    assert error.code == "closed"  # the signal came before the loop began
""")


@case(lambda target: target.python and not target.sync and target.scheme == "http")
async def an_async_client_stays_in_its_loop(t):
    assert "another event loop" in await t.script("""
import asyncio
from payledger import AsyncClient
client = AsyncClient()
asyncio.run(client.ledger.info())
try:
    asyncio.run(client.ledger.info())
except RuntimeError as error:
    print(error)
""")


@case(lambda target: once_a_language(target) and not target.python)
async def require_and_import_share_the_error_classes(t):
    assert (await t.script("""
import { createRequire } from 'node:module'
import { Refused } from 'payledger'
const { Client } = createRequire(import.meta.url)('payledger')
console.log(await new Client().account.get({ id: 'nobody' }).catch((e) => e instanceof Refused))
""", NO_COLOR="1")).strip() == "true"


@case(lambda target: target.name in ("node-http", "node-ws"))
async def bundles_of_both_kinds_pay(t):
    await t.script("""
import { execFileSync } from 'node:child_process'
import assert from 'node:assert'
import fs from 'node:fs'
fs.writeFileSync('app.js', `
  import { Client, Refused, newId } from 'payledger'
  import { startLedger } from 'payledger/testing'
  const { BANK: debit, SHOP: credit } = process.env
  const same = require('payledger').Refused === Refused
  new Client()
  new Client().pay({ id: newId(), debit, credit, amount: 1n })
    .then((paid) => console.log(paid.status, same, typeof startLedger))`)
for (const [format, file] of [['esm', 'out.mjs'], ['cjs', 'out.cjs']]) {
  execFileSync('esbuild', ['app.js', '--bundle', '--platform=node', `--format=${format}`,
    `--outfile=${file}`])
  assert.equal(String(execFileSync(process.execPath, [file])), 'posted true function\\n')
}
""", NO_COLOR="1", FORCE_COLOR="0")


@case(once_a_language)
async def a_provisional_result_gets_one_warning(t):
    output = await t.script("""
import os, sys
from payledger import Client, Refused
sys.stderr = sys.stdout
client, shop = Client(), os.environ["SHOP"]
for name, final in (("at", None), ("at", None), ("effective_before", False)):
    assert client.account.get(id=shop, final=final, **{name: "2200-01-01T00:00:00Z"})["provisional"]
try:
    list(client.account.statement(id=shop, to="2200-01-01T00:00:00Z", final=True))
except Refused as error:
    print(error.code)
""" if t.target.python else """
import { Client } from 'payledger'
console.warn = console.log
const client = new Client(), id = process.env.SHOP
for (const [name, final] of [['at'], ['at'], ['effective_before', false]]) {
  const account = await client.account.get({ id, final, [name]: '2200-01-01T00:00:00Z' })
  if (!account.provisional) process.exit(1)
}
await client.account.statement({ id, to: '2200-01-01T00:00:00Z', final: true }).pages().next()
  .catch((error) => console.log(error.code))
""")
    warning, code = output.splitlines()
    assert "account.get" in warning and "can still change" in warning, output
    assert code == "point_not_reached"


@case()
async def follow_from_a_unix_time_fails(t):
    failed(await (await t.client()).iterate(call("follow", {"from": 1798761600})), "Refused",
           "point_not_reached", says="2027-01-01T00:00:00Z")


@case(lambda target: target.name == "python-sync", quick=True)
async def the_program_of_the_main_readme_needs_no_accounts(t):
    ledger = await Ledger.start(t.world.build, nodes=1)
    (program,) = blocks((SDK.parent / "README.md").read_text(), "python file=pay.py")
    for _ in range(2):
        assert await t.script(program, PAYLEDGER_NODES=ledger.urls("http")[0]) == "posted\n"
    ledger.cluster.close()


@case(once_a_language)
async def an_unknown_field_points_to_metadata(t):
    outcome = await (await t.client()).one(t.pay(description="lunch"))
    failed(outcome, "TypeError", says="your own data in metadata")
    outcome = await (await t.client()).one(t.pay(hold_seconds=60))
    failed(outcome, "TypeError", says="needs another method")
    outcome = await (await t.client()).one(t.pay(to="shop"))
    failed(outcome, "TypeError", says="accounts are debit and credit")


@case(lambda target: target.name == "node-http")
async def misuse_in_javascript_names_the_remedy(t):
    output = await t.script("""
import { Client } from 'payledger'
for (const misuse of [() => new Client('one:2346'), () => [...new Client().account.list()]]) {
  try { misuse() } catch (error) { console.log(error.message) }
}
""")
    assert "{ nodes, key" in output and "for await" in output, output


@case(once_a_language)
async def the_test_helper_names_a_missing_program(t):
    program = """
from payledger.testing import start_ledger
for program in ("/nonexistent/payledgerd", "/bin/false"):
    try:
        start_ledger(program=program)
    except RuntimeError as error:
        print(error)
""" if t.target.python else """
import { startLedger } from 'payledger/testing'
for (const program of ['/nonexistent/payledgerd', '/bin/false']) {
  await startLedger({ program }).catch((error) => console.log(error.message))
}
"""
    output = await t.script(program)
    assert "set PAYLEDGERD" in output and "exited at start" in output, output


@case(once_a_language, quick=True)
async def the_readme_runs_as_printed(t):
    program = "\n".join(blocks(readme(t.target), "python" if t.target.python else "js"))
    # The helper provides the empty ledger that the README asks for, and is never stopped.
    start = """
import os, payledger.testing
first = payledger.testing.start_ledger()
os.environ["PAYLEDGER_NODES"] = first.url
""" if t.target.python else """
import process from 'node:process'
process.env.PAYLEDGER_NODES = (await (await import('payledger/testing')).startLedger()).url
"""
    lines = (await t.script(start + program, NO_COLOR="1")).splitlines()
    expected = re.findall(r"(?:#|//) prints (.*)", program)
    assert expected and [line for line in lines if line in expected] == expected, lines
