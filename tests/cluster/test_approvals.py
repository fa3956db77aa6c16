"""Payments that wait for approval: m of n, the deadline, a program that says no, and what the tools
make of them."""
import json
import os
import subprocess

from api_keys import new_user
from book import Book, fresh
from chromium import page
from client import new_id, payment
from cluster import wait_until
from command_line import pay_tool
from example_programs import addresses, example
from exit_statuses import REFUSED, USAGE
from harness import case
from missing_tool import missing, send
from rollback import copied, put_all_back

PENDING = 5  # exit status


class Office:
    """A seller with 1000, a clerk who pays for him, and three who approve what is above 100."""

    @classmethod
    async def make(cls, run, cluster, node=1, **rule):
        self = cls()
        self.run, self.cluster = run, cluster
        self.admin = await run.client(cluster, node)
        self.book = await Book.make(self.admin)
        self.seller = await self.book.customer(self.admin, 1000)
        self.payee = await self.book.customer(self.admin)
        self.rule, self.clerk = fresh("big"), fresh("clerk")
        self.approvers = [fresh(name) for name in ("anna", "ben", "cleo")]
        self.keys = {name: new_user(cluster, name, "--role", "read") for name in self.approvers}
        self.keys[self.clerk] = new_user(cluster, self.clerk, "--role", "pay", "--accounts",
                                         self.seller)
        await self.admin.call("rule.create", {
            "id": self.rule, "debit": self.seller, "currency": self.book.currency, "max": "100",
            "per": "payment", "need": 1, "approvers": [*self.approvers, self.clerk], **rule})
        return self

    async def login(self, name, node=1):
        client = await self.run.client(self.cluster, node)
        await client.settled("session.login", {"key": self.keys[name]})
        return client

    def payment(self, amount, **more):
        return payment(self.seller, self.payee, amount, **more)

    async def waiting(self, amount, **more):
        one = self.payment(amount, **more)
        assert (await self.admin.call("payment.create", one))["status"] == "pending"
        return one

    async def money(self):
        account = await self.admin.settled("account.get", {"id": self.seller})
        return int(account["posted"]), int(account["held"])

    async def decided(self, one):
        async def probe():
            now = await self.admin.settled("payment.get", {"id": one["id"]})
            return now["status"] != "pending" and now
        return await wait_until("a decision", 30, probe)


@case(60)
async def two_of_three(run):
    office = await Office.make(run, await run.common(), need=2)
    admin, clerk = office.admin, await office.login(office.clerk)
    anna, ben, cleo = [await office.login(name, node)
                       for node, name in enumerate(office.approvers, 1)]
    one = office.payment(600, reference=fresh("invoice"), metadata={"for": "wood"})
    named = {"id": one["id"]}
    first = await clerk.call("payment.create", one)
    assert first["status"] == "pending" and first["ends_at"] > first["time"], first
    assert first["approvals"] == [{"rule": office.rule, "need": 2, "by": []}], first
    assert await office.money() == (1000, 600)
    await clerk.refused("payment.approve", named, "not_allowed", recorded=False)
    await admin.refused("payment.approve", named, "not_allowed")
    await anna.refused("payment.approve", {"id": new_id()}, "not_found")
    for kind in ("capture", "release", "refund"):
        await admin.refused("payment.create", {"id": new_id(), kind: one["id"]}, "original_differs")
    other = await clerk.reply("payment.create", {**one, "amount": "601"})
    assert other["error"]["data"]["original"]["status"] == "pending", other
    for replayed in (False, True):
        said = await anna.call("payment.approve", named)
        assert (said["status"], said["replayed"]) == ("pending", replayed), said
    listed, = (await ben.call("payment.list", {"status": "pending"}))["payments"]
    assert listed["approvals"][0]["by"] == office.approvers[:1] and not listed["balances"], listed
    assert not (await admin.call("payment.list", {"status": "held"}))["payments"]

    last = await ben.call("payment.approve", named)
    assert last["status"] == "posted" and not last["balances"], last  # they are not his to see
    assert await office.money() == (400, 0)
    got = await admin.call("payment.get", {"reference": one["reference"]})
    assert got["by"] == office.clerk, got
    again = await clerk.call("payment.create", one)
    for now in (got, again, await cleo.call("payment.approve", named)):
        assert now["status"] == "posted", now
        assert (now["seq"], now["pending_seq"]) == (last["seq"], first["seq"]), now
        assert now["approvals"][0]["by"] == office.approvers[:2], now
    await cleo.refused("payment.reject", named, "original_differs", recorded=False)

    since = {"from": first["seq"] - 1}
    line, = (await admin.call("account.statement", {"id": office.seller, **since}))["lines"]
    assert (line["seq"], line["debits"]) == (last["seq"], "600"), line
    assert line["reference"] == one["reference"], line
    history = await admin.call("payment.list", {"account": office.seller, **since})
    assert history["payments"] == [got]
    then = await admin.call("account.get", {"id": office.seller, "at": last["seq"] - 1})
    assert (then["posted"], then["held"]) == ("1000", "600"), then
    for client in (cleo, clerk, admin):
        events = [event for event in (await client.call("event.list", since))["events"]
                  if event["id"] == one["id"]]
        assert [event["type"] for event in events] == [
            "payment.pending", "payment.approved", "payment.posted"]
    assert [event["by"] for event in events] == [office.clerk, *office.approvers[:2]], events
    assert [event["legs"][0].get("debit_entry") for event in events] == [2, None, 3], events
    assert events[2]["metadata"] == one["metadata"]
    await admin.call("payment.create", {"id": new_id(), "refund": one["id"]})
    assert await office.money() == (1000, 0)


@case(60)
async def the_deadline_outlives_the_leader(run):
    cluster = await run.started()
    node = await cluster.follower()
    office = await Office.make(run, cluster, node, within_seconds=1)
    anna = await office.login(office.approvers[0], node)
    leader = await cluster.wait_leader()
    one = await office.waiting(600)
    cluster.kill(leader)
    now = await office.decided(one)
    assert now["status"] == "refused" and now["time"] >= now["ends_at"], now
    assert "by" not in now["error"]["data"] and await office.money() == (1000, 0), now
    await anna.refused("payment.approve", {"id": one["id"]}, "not_approved")
    await office.admin.refused("payment.create", one, "not_approved", recorded=True)
    event, = (await anna.call("event.list", {"types": ["payment.refused"]}))["events"]
    assert event["id"] == one["id"], event


@case(60)
async def a_program_says_no(run):
    cluster = await run.common()
    office = await Office.make(run, cluster, max="0")
    mule = await office.book.customer(office.admin)
    path = os.path.join(cluster.dir, "blocked.txt")
    with open(path, "w", encoding="ascii") as file:
        file.write(mule + "\n")
    early = await office.waiting(1)
    checker = office.approvers[0]
    with subprocess.Popen(example("fraud_check.py", path, *addresses(cluster)),
                          stdout=subprocess.DEVNULL,
                          env={"PAYLEDGER_KEY": office.keys[checker]}) as check:
        try:
            assert (await office.decided(early))["status"] == "posted"
            theft = payment(office.seller, mule, 900)
            await office.admin.call("payment.create", theft)
            error = (await office.decided(theft))["error"]["data"]
            assert (error["code"], error["by"]) == ("not_approved", checker), error
            assert (await office.decided(await office.waiting(2)))["status"] == "posted"
        finally:
            check.kill()
    assert await office.money() == (997, 0)


@case(60)
async def batches_do_not_call_it_posted(run):
    office = await Office.make(run, await run.common())
    items = [office.payment(amount) for amount in (1, 0, 101, 5000, 0, 102, 2)]
    for replayed in (0, 2):
        said = await office.admin.call("payment.batch", {
            "mode": "independent", "results": "refused", "items": items})
        assert (said["posted"], said["pending"], said["replayed"]) == (2, [2, 5], replayed), said
        assert [one["index"] for one in said["refused"]] == [1, 3, 4], said
    said = await office.admin.call("payment.batch", {
        "mode": "atomic", "items": [items[2], office.payment(1)]})
    assert said["results"][0]["result"]["status"] == "pending", said
    assert said["results"][1]["error"]["data"]["code"] == "batch_aborted", said
    said = await office.admin.call("payment.batch", {
        "mode": "atomic", "items": [office.payment(101)]})
    assert said["results"][0]["error"]["data"]["code"] == "approval_needed", said
    assert await office.money() == (997, 203)


@case(60)
async def the_command_line(run):
    cluster = await run.common()
    office = await Office.make(run, cluster)
    currency, anna, one = office.book.currency, office.approvers[0], new_id()
    by_anna = {"env": {"PAYLEDGER_KEY": office.keys[anna]}}
    pay = ("pay", office.seller, office.payee, f"2.00 {currency}", "--id", one)
    assert pay_tool(cluster, *pay, status=PENDING).stdout.startswith("pending")
    assert "held 2.00" in pay_tool(cluster, "history", office.seller).stdout
    said = pay_tool(cluster, "waiting", **by_anna).stdout
    assert one in said and f"{office.rule}: 0 of 1" in said, said
    said = pay_tool(cluster, "approve", one, **by_anna).stdout
    assert said == f"posted: {office.rule}: 1 of 1 ({anna})\n"
    assert pay_tool(cluster, *pay).stdout.startswith("posted before")
    pay_tool(cluster, "reject", one, status=REFUSED, **by_anna)

    lines = f"debit,credit,amount,currency\n{office.seller},{office.payee},3.00,{currency}\n"
    batch = ("batch", "-", "--name", fresh("payouts"))
    assert "1 pending, 0 posted" in pay_tool(cluster, *batch, stdin=lines, status=PENDING).stdout
    said = pay_tool(cluster, *batch, "--again", "--json", stdin=lines, status=PENDING).stdout
    line, = json.loads(said)["payments"]
    assert line["status"] == "pending" and await office.money() == (800, 300), line
    pay_tool(cluster, *batch, stdin=lines.replace("3.00", "3.01"), status=USAGE)  # both might post
    assert anna in pay_tool(cluster, "reject", line["id"], **by_anna).stdout
    for options in ((), ("--again",)):
        done = pay_tool(cluster, *batch, *options, stdin=lines, status=REFUSED)
        assert "1 refused before" in done.stdout and "--again" not in done.stderr, done
        assert "new one" not in done.stderr, done
    assert f"rejected by {anna}" in pay_tool(cluster, "payment", "get", line["id"]).stdout
    assert await office.money() == (800, 0)


@case(60)
async def the_page_says_that_it_waits(run):
    office = await Office.make(run, await run.common(), need=2)
    one = await office.waiting(600)
    await office.admin.call("account.list")  # commits the ledger file, which the console reads
    async with page(office.cluster, address="#payment/" + one["id"]) as show:
        await show.sees("Not paid yet", f"{office.rule}: 0 of 2")
        await show.go("#approvals", "Decision", one["id"][-12:], f"{office.rule}: 0 of 2")


@case(120)
async def only_what_was_approved_comes_back(run):
    cluster = await run.started()
    office = await Office.make(run, cluster)
    kept_waiting, _waits_on = await office.waiting(101), await office.waiting(200)
    office.admin, then = await copied(run, cluster)
    anna = await office.login(office.approvers[0])
    approved, rejected, undecided = [await office.waiting(amount) for amount in (102, 104, 108)]
    await anna.call("payment.approve", {"id": approved["id"]})
    for one in (kept_waiting, rejected):
        assert (await anna.call("payment.reject", {"id": one["id"]}))["status"] == "refused"
    sale = payment(office.payee, office.seller, 102)
    part, rest = [{"id": new_id(), "refund": sale["id"], **more}
                  for more in ({"amount": "101"}, {})]
    for one in (sale, part, rest):
        await office.admin.call("payment.create", one)
    await anna.call("payment.reject", {"id": part["id"]})
    followers = (await office.admin.call("payment.list", {"original": sale["id"]}))["payments"]
    assert [one["status"] for one in followers] == ["posted", "refused"], followers
    await cluster.wait_equal()
    kept = await put_all_back(cluster, then)
    office.admin = await run.client(cluster, 1)
    await office.admin.call("rule.end", {"id": office.rule})  # whatever is sent now passes
    send(cluster, missing(cluster, kept, 1, check=True).stdout, check=False)
    for one in (approved, kept_waiting, rejected, undecided):
        now = await office.decided(one)
        assert now["status"] == ("posted" if one is approved else "refused"), one
    assert await office.money() == (999, 200)


@case(60)
async def an_approval_between_two_pages_changes_neither(run):
    office = await Office.make(run, await run.started(nodes=1))
    anna = await office.login(office.approvers[0])
    for order in ("newest", "oldest"):
        span = {"account": office.payee, "order": order,
                "from": (await office.admin.call("ledger.info"))["seq"]}
        waits = await office.waiting(200, reference=order, metadata={"a": 1})
        await office.admin.call("payment.create", office.payment(1))
        whole = await office.admin.call("payment.list", span)
        first = await office.admin.call("payment.list", {**span, "limit": 1})
        await anna.call("payment.approve", {"id": waits["id"]})
        rest = await office.admin.call("payment.list", {**span, "cursor": first["cursor"]})
        assert first["payments"] + rest["payments"] == whole["payments"], (first, rest)
        closed = await office.admin.call("payment.list", {**span, "to": whole["seq"]})
        assert closed["payments"] == whole["payments"], closed


@case(120)
async def what_was_posted_and_is_refused_now_is_named(run):
    cluster = await run.started()
    office = await Office.make(run, cluster)
    named = {"id": (await office.waiting(101))["id"]}
    office.admin, then = await copied(run, cluster)
    await (await office.login(office.approvers[0])).settled("payment.approve", named)
    await cluster.wait_equal()
    kept = await put_all_back(cluster, then)
    await (await office.login(office.approvers[0])).settled("payment.reject", named)
    done = missing(cluster, kept, 1, check=False)
    assert done.returncode == 65 and named["id"] not in done.stdout, done
    assert "under a new id" in done.stderr and '"101"' in done.stderr, done
