"""What must not cost the whole history: a restricted user's lists, and a restart of the scrub."""
import json
import os
import re
import shutil

from client import new_id, payment
from cluster import wait_until
from harness import case
from releases import CONFIG, THIRD, daemon, release_build
from restricted_users import logged_in, pushed_until, town, user_params

OTHERS = 6000  # more than a subscription reads without an index


async def others_pay(client, count, **more):
    for _ in range(count // 2000):
        await client.call("payment.batch", {"mode": "independent", "items": [
            payment("bank", "shop", 1, **more) for _ in range(2000)]})


async def open_accounts(client, *names):
    await client.call("currency.create", {"code": "EUR", "scale": 2})
    for name in names:
        await client.call("account.open", {"id": name, "currency": "EUR", "overdraft": "unlimited"})


async def all_pages(client, method, params):
    rows, cursor = [], None
    while True:
        page = await client.call(method, {**params, "cursor": cursor})
        rows += page["events" if method == "event.list" else "payments"]
        cursor = page["cursor"]
        if cursor is None or page.get("end"):
            return [row["seq"] for row in rows]


async def seqs_seen(client, **params):
    oldest = await all_pages(client, "event.list", params)
    assert await all_pages(client, "event.list", {**params, "order": "newest"}) == oldest[::-1]
    return oldest


@case(limit_s=60)
async def a_users_lists_do_not_read_what_others_pay(run):
    cluster, ann, carol = await town(run)
    await ann.call("user.create", user_params("dora", accounts=["dora:*"]))
    dora = await logged_in(run, cluster, "dora")
    for name in ("dora:eur", "dora:savings"):
        await dora.call("account.open", {"id": name, "currency": "EUR"})
    await others_pay(ann, OTHERS, hold_seconds=999)
    await carol.refused("payment.create", payment("carol", "dora:typo", 1))
    held = [(await carol.call("payment.create", payment("carol", name, 1, hold_seconds=seconds)))
            ["seq"] for name, seconds in (("dora:savings", 5000), ("dora:eur", 4000))]

    async def subscribed(user):
        client = await logged_in(run, cluster, user)
        await client.call("event.subscribe", {"from": 0})
        return [event["seq"] for event in await pushed_until(client, held[-1])]
    reads = {"carol": lambda: seqs_seen(carol), "dora": lambda: seqs_seen(dora),
             "prefix": lambda: seqs_seen(ann, accounts=["dora:*"]),
             "foreign": lambda: seqs_seen(carol, accounts=["shop", "dora:*"]),
             "holds": lambda: all_pages(dora, "payment.list", {"status": "held", "limit": 1}),
             "subscription": lambda: subscribed("dora")}
    await others_pay(ann, OTHERS)
    found = {}
    for name, read in reads.items():
        await ann.call("event.list", {"limit": 1})  # the file now has all records
        before = await cluster.metric_sum("payledger_records_read_total")
        found[name] = await read()
        count = await cluster.metric_sum("payledger_records_read_total") - before
        assert 0 < count < 600, (name, count)
    assert found["dora"] == found["prefix"] == found["subscription"], found
    assert len(found["dora"]) == len(found["carol"]) == 5, found
    assert found["foreign"] == found["dora"][2:] and found["holds"] == held[::-1], found


@case(limit_s=60)
async def a_user_finds_the_payments_that_name_none_of_its_accounts(run):
    cluster, ann, carol = await town(run)
    await ann.call("account.open", {"id": "vault", "currency": "EUR"})
    users = {}
    for name, accounts in (("till", ["till"]), ("boss", ["boss"]), ("moved", ["carol", "moved"])):
        await ann.call("user.create", user_params(name, accounts=accounts))
        users[name] = await logged_in(run, cluster, name)
    till, boss, moved = users.values()
    await ann.call("mandate.create", {"id": "till", "holder": "till", "debit": "carol"})
    await ann.call("rule.create", {"id": "ask", "debit": "carol", "credit": "vault", "max": "9",
                                   "per": "payment",
                                   "currency": "EUR", "approvers": ["boss"]})
    await others_pay(ann, 2000)

    async def paid(client, credit, amount, **more):
        done = await client.call("payment.create", payment("carol", credit, amount, **more))
        return done["seq"]
    own = [await paid(moved, "shop", 1, hold_seconds=999)]
    await ann.call("user.update", {"id": "moved", "accounts": ["moved"]})
    sent = [await paid(till, "shop", 1), await paid(till, "shop", 1, hold_seconds=999)]
    await till.refused("payment.create", {"id": new_id(), "refund": new_id()})
    sent.append(sent[-1] + 1)
    waits = await till.call("payment.create", payment("carol", "vault", 10))
    assert await all_pages(boss, "payment.list", {"status": "pending"}) == [waits["seq"]]
    approval = [waits["seq"], (await boss.call("payment.approve", {"id": waits["id"]}))["seq"]]
    expiring = await paid(till, "shop", 1, hold_seconds=1)

    async def expired():
        return await all_pages(carol, "event.list", {"types": ["payment.expired"]})
    expiry = await wait_until("the hold's expiry", 20, expired)
    await others_pay(ann, 2000)
    assert await seqs_seen(till) == [*sent, *approval, expiring, *expiry]
    assert await seqs_seen(boss) == approval
    assert await seqs_seen(moved) == own
    assert await all_pages(till, "payment.list", {"status": "held"}) == [sent[1]]
    assert await all_pages(moved, "payment.list", {"status": "held"}) == own


def rows_continued(cluster):
    """Where the scrub began, in each process that continued a pass."""
    found = re.findall(r"continues its pass: rows=(\d+)", cluster.log_text(1))
    return [int(rows) for rows in found]


@case(limit_s=90)
async def the_scrub_continues_on_the_same_file_and_growth_is_reported(run):
    cluster, ann, _ = await town(run)
    await others_pay(ann, 52000)  # SCRUB_SAVE_ROWS_MIN rows, with their ids
    await ann.call("access.set", {"closed": False})
    await cluster.terminate(1)
    cluster.write_config(cluster.config_text().replace("map_mb = 2048", "map_mb = 28"))
    marker = os.path.join(cluster.data_dir(1), "scrub")

    async def stopped_within_a_pass():
        cluster.start(1)
        await cluster.wait_leader()
        await cluster.terminate(1)
        return os.path.exists(marker) and os.path.getsize(marker) > 500

    async def passed():
        return await cluster.metric_sum("payledger_scrub_passes_total") > 0

    async def age():
        return await cluster.metric_sum("payledger_scrub_age_seconds")

    async def map_low():
        return [one for one in (await cluster.status(1))["problems"] if one["code"] == "map_low"]

    await wait_until("a stop within a pass", 30, stopped_within_a_pass)
    before = len(rows_continued(cluster))
    cluster.start(1)
    await cluster.wait_leader()
    await wait_until("the end of the pass", 30, passed)
    assert rows_continued(cluster)[before] > 0 and "begins again" not in cluster.log_text(1)
    problem, = await wait_until("the problem map_low", 30, map_low)
    assert "within 4 weeks" in problem["text"], problem
    assert await wait_until("the age of the pass", 30, age) > 0

    await cluster.terminate(1)
    await wait_until("a stop within a pass", 30, stopped_within_a_pass)
    before = len(rows_continued(cluster))
    path = os.path.join(cluster.data_dir(1), "ledger", "data.mdb")
    os.replace(shutil.copy(path, path + ".copy"), path)
    cluster.start(1)
    await cluster.wait_leader()
    await wait_until("a pass through the new file", 30, passed)
    assert len(rows_continued(cluster)) == before


@case(limit_s=60)
async def erasure_and_rare_events_do_not_read_what_others_pay(run):
    cluster = run.cluster(nodes=1)
    cluster.format()
    cluster.start()
    client = await run.client(cluster, await cluster.wait_leader())
    await open_accounts(client, "bank", "shop", "dora")
    paid = payment("bank", "dora", 1, metadata={"name": "Dora"})
    early = {"id": new_id(), "refund": paid["id"], "metadata": {"name": "Dora"}}
    await client.refused("payment.create", early)
    await others_pay(client, 2000)
    closed = await client.call("period.set", {"closed_before": "2020-01-01T00:00:00Z"})
    await client.refused("payment.create", payment("bank", "typo", 1))
    await client.call("payment.create", paid)
    await others_pay(client, 2000)
    before = await cluster.metric_sum("payledger_records_read_total")
    refusals = await seqs_seen(client, types=["payment.refused"])
    assert len(refusals) == 2, refusals
    assert await seqs_seen(client, types=["payment.refused"], without_accounts=True) == refusals[:1]
    assert await seqs_seen(client, types=["period.changed"]) == [closed["seq"]]
    await client.refused("event.list", {"accounts": ["dora"], "without_accounts": True},
                         "fields_exclusive")
    await others_pay(client, 2000, currency="USD")  # all are refused
    erased = cluster.tool("erase", "--account", "dora", "--yes", "--json", "--node",
                          f"127.0.0.1:{cluster.nodes[1].client_port}")
    assert json.loads(erased.stdout)["erased"] == 2, erased.stdout
    count = await cluster.metric_sum("payledger_records_read_total") - before
    assert count < 1000, count


@case(limit_s=90)
async def the_size_of_a_converted_ledger_with_dates_is_known_beforehand(run):
    cluster = run.cluster(nodes=1)
    new, cluster.build = cluster.build, release_build(THIRD)
    cluster.format()
    cluster.start()
    cluster.build = new
    client = await run.client(cluster, await cluster.wait_leader())
    await open_accounts(client, "bank", "shop")
    await others_pay(client, 30_000, effective_at="2020-01-01T00:00:00Z")
    assert (await cluster.terminate(1, 20))[0] == 0
    small = cluster.write_config(re.sub(r"map_mb = \d+", "map_mb = 16", cluster.config_text()),
                                 f"{cluster.dir}/small.conf")
    for verb, status in ("test", CONFIG), ("rebuild", 74):
        done = cluster.daemon(verb, "--config", small, "--node", "1")
        assert done.returncode == status and "raise map_mb" in done.stderr, done
        assert not os.path.exists(f"{cluster.data_dir(1)}/ledger.next")
    estimate = int(re.search(r"will take about (\d+) MB", daemon(cluster, "test"))[1]) * 1e6
    cluster.start(1)
    await cluster.wait_leader(40)
    size = os.path.getsize(f"{cluster.data_dir(1)}/ledger/data.mdb")
    assert size <= estimate <= 1.4 * size, (size, estimate)
    assert "will take" not in daemon(cluster, "test")
