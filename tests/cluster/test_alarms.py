"""monitoring/alerts.yml: promtool takes it, its names are those of /metrics, and its alarms ring by
their real causes. Nobody waits for minutes: promtool is given what the nodes really said before and
after the cause, as if they had said it for so long."""
import asyncio
import json
import os
import re
import shutil
import struct
import subprocess

from book import Book
from client import RpcError, payment
from cluster import wait_until
from harness import TREE, Skip, case, require_program
from lmdb_pages import crc32c
from preload import preloaded
from waits import reboot, reported_wait

REAL_TIMEOUTS = True

FOLDER = os.path.join(TREE, "monitoring")
RULES = os.path.join(FOLDER, "alerts.yml")
CURRENCY_CODES_TAG = 3
SAMPLE = re.compile(r"^(\w+)(?:\{(.*)\})? (\S+)$")


def promtool(*arguments):
    program = require_program("promtool", "prometheus")
    done = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=240,
                          check=False, cwd=FOLDER)
    assert done.returncode == 0, done.stdout + done.stderr


async def scrape(cluster):
    """{(name, labels with job and instance): value} of all nodes that run, as Prometheus has it."""
    found = {}
    for number in cluster.nodes:
        own = f'job="payledger",instance="{number}"'
        found[("up", own)] = 1 if number in cluster.running() else 0
        if number not in cluster.running():
            continue
        _, _, text = await asyncio.to_thread(cluster.http, number, "GET", "/metrics")
        for line in text.decode().splitlines():
            if sample := SAMPLE.match(line):
                name, labels, value = sample.groups()
                found[(name, f"{labels},{own}" if labels else own)] = float(value)
    return found


def held(name, before, value, hold):
    """What a scrape says for so many samples: gauges stay, counters grow on as they just did."""
    if value is None:
        return ["_"] * hold
    grows = before is not None and re.search(r"_(total|bucket|sum|count)$", name)
    step = max(value - before, 0) if grows else 0
    return [value + step * i for i in range(hold)]


def rings(run, alarm, scrapes, hold=60):
    """Does it ring at the end, where each scrape but the first came for `hold` samples?"""
    keys = {key for one in scrapes for key in one}
    series = []
    for name, labels in sorted(keys):
        told = [one.get((name, labels)) for one in scrapes]
        values = held(name, None, told[0], 4)
        for before, value in zip(told, told[1:]):
            values += held(name, before, value, hold)
        series.append({"series": f"{name}{{{labels}}}", "values": " ".join(map(str, values))})
    count = 4 + hold * (len(scrapes) - 1)
    test = {"rule_files": [RULES], "evaluation_interval": "15s", "tests": [{
        "interval": "15s", "input_series": series, "promql_expr_test": [{
            "expr": f'count(ALERTS{{alertname="{alarm}",alertstate="firing"}}) > bool 0',
            "eval_time": f"{15 * (count - 1)}s", "exp_samples": [{"labels": "{}", "value": 1}]}]}]}
    path = os.path.join(run.used[-1].dir, f"{alarm}.yml")
    with open(path, "w", encoding="utf-8") as file:
        json.dump(test, file)  # which is YAML as well
    promtool("test", "rules", path)


@case(300)
async def the_file_is_right_and_knows_its_metrics(run):
    promtool("check", "rules", RULES)
    promtool("test", "rules", os.path.join(FOLDER, "alerts_test.yml"))
    promtool("test", "rules", os.path.join(FOLDER, "alerts_days_test.yml"))
    with open(RULES, encoding="utf-8") as file:
        rules = file.read()
    found = await scrape(await run.common())
    names = {name for name, _ in found}
    wanted = set(re.findall(r"\b(?:payledger|process)_\w+", rules))
    assert wanted and wanted <= names, f"not in /metrics: {sorted(wanted - names)}"
    for name, label in re.findall(r'(payledger_\w+)\{(\w+="\w+")', rules):
        assert any(one == name and label in labels for one, labels in found), (name, label)


async def pay_on(client, book, account, count):
    """What becomes of payments, whatever it is."""
    async def one():
        try:
            await client.call("payment.create", payment(book.bank, account, 1), timeout_s=20)
        except RpcError as error:
            return error.code
        return "ok"
    return await asyncio.gather(*(one() for _ in range(count)))


@case(180)
async def alarms_ring_by_their_causes(run):
    require_program("promtool", "prometheus")
    cluster = await run.started(nodes=3, top="request_timeout_ms = 1500")
    leader = await cluster.wait_leader()
    others = [number for number in cluster.nodes if number != leader]
    client = await run.client(cluster, leader)
    book = await Book.make(client)
    account = await book.customer(client)
    well = await scrape(cluster)

    # Followers that stand still for a moment: payments wait for them, and are slow.
    for number in others:
        cluster.pause(number)
    waiting = asyncio.ensure_future(pay_on(client, book, account, 20))
    await asyncio.sleep(0.65)
    for number in others:
        cluster.resume(number)
    assert "ok" in await waiting
    rings(run, "PayledgerSlow", [well, await scrape(cluster)])

    cluster.kill(others[0])
    await wait_until("the problem", 20, lambda: has_problem(cluster, leader, "no_spare"))
    missing = await scrape(cluster)
    rings(run, "PayledgerNoSpare", [well, missing])
    rings(run, "PayledgerNotice", [well, await silent(cluster, leader)])

    before = await scrape(cluster)
    cluster.kill(others[1])
    codes = await pay_on(client, book, account, 200)
    assert codes.count("unknown") > 0, codes
    stopped = await scrape(cluster)
    rings(run, "PayledgerUnknown", [before, stopped])
    await wait_until("no leader", 20, lambda: has_problem(cluster, leader, "payments_stopped"))
    rings(run, "PayledgerStopped", [well, await scrape(cluster)])

    starts = [well]
    for _ in range(3):
        cluster.kill(leader)
        await asyncio.sleep(1)  # a start has a second of its own
        cluster.start(leader)
        await wait_until("its metrics", 20, lambda: cluster.metrics(leader))
        starts.append(await scrape(cluster))
    rings(run, "PayledgerRestarts", starts, hold=8)


@case(60)
async def a_full_disk_rings(run):
    require_program("promtool", "prometheus")
    cluster = run.cluster(nodes=1, top="disk_reserve_mb = 1048576")
    if shutil.disk_usage(cluster.dir).free >= 2**40:
        raise Skip("this disk has more room than any reserve")
    cluster.format()
    cluster.start()
    await wait_until("the problem", 30, lambda: has_problem(cluster, 1, "disk_low"))
    rings(run, "PayledgerProblem", [{}, await scrape(cluster)])


@case(90)
async def the_wait_after_a_power_cut_rings(run):
    require_program("promtool", "prometheus")
    cluster = await run.started(nodes=3)
    await Book.make(await run.client(cluster, await cluster.wait_leader()))
    well = await scrape(cluster)
    cluster.kill(1, 2, 3)
    reboot(cluster, 1, 2)
    cluster.start(1, 2)
    waiting = await reported_wait(cluster, 1, "vote_withheld", 3)
    stopped = await scrape(cluster)
    assert stopped["payledger_awaited_node", f'job="payledger",instance="{waiting}"'] == 3
    rings(run, "PayledgerWaits", [well, stopped])


async def has_problem(cluster, number, code):
    return any(one["code"] == code for one in (await cluster.status(number))["problems"])


async def silent(cluster, number):
    await wait_until("silence", 20, lambda: has_problem(cluster, number, "node_silent"))
    return await scrape(cluster)


def misfile(cluster, number, code):
    """As a bug would: the row of currency_codes (docs/internals/formats.md) leads to a
    currency that there is not, and its checksum is right."""
    def row(currency):
        body = code.encode() + struct.pack("<Q", currency)
        return body + crc32c(bytes([CURRENCY_CODES_TAG, len(code)]) + body)
    with open(os.path.join(cluster.data_dir(number), "ledger", "data.mdb"), "r+b") as file:
        data = file.read()
        assert row(1) in data
        file.seek(0)
        file.write(data.replace(row(1), row(2)))


async def above(cluster, name, least):
    """That metric of a scrape, once a node says more than so much."""
    async def there():
        found = {key: value for key, value in (await scrape(cluster)).items()
                 if "{".join(key).startswith(name)}
        return any(value > least for value in found.values()) and found
    return await wait_until(name, 30, there)


@case(120)
async def bugs_ring(run):
    require_program("promtool", "prometheus")
    cluster = await run.started(nodes=3)
    client = await run.client(cluster, await cluster.wait_leader())
    await client.call("currency.create", {"code": "RING", "scale": 2})
    await cluster.wait_equal()
    unowned = 'payledger_memory_bytes{part="other"'
    well, lean = await scrape(cluster), await above(cluster, unowned, 0)
    for number in cluster.nodes:
        await cluster.terminate(number, 8)
        misfile(cluster, number, "RING")
    cluster.start(1, env={"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/leak.c")})
    cluster.start()
    rings(run, "PayledgerContradiction",
          [well, await above(cluster, "payledger_contradictions", 0)])
    rings(run, "PayledgerMemoryGrows", [lean, lean, await above(cluster, unowned, 2e8)], hold=520)
    for number in cluster.nodes:
        cluster.declare_damage(number, "table=currenc")
