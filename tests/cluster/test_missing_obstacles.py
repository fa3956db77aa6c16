"""After a restore to an earlier moment, the requests of `payledgerd missing` bring every payment
back, whether the later changes are sent before or after them."""
import json
import pathlib

from backups import Backup, prepared
from book import Book, posted
from client import leg, legs_payment, new_id, payment
from cluster import slow, wait_until
from exit_statuses import DATA_STATUS
from harness import case
from missing_tool import missing, send


class Loss:
    """A cluster of one, and the payments that it acknowledges after a moment."""

    @classmethod
    async def make(cls, run):
        loss = cls()
        loss.run, loss.paid = run, []
        loss.old = await run.started(nodes=1)
        loss.client = await run.client(loss.old, 1)
        loss.book = await Book.make(loss.client)
        loss.shop = await loss.book.customer(loss.client)
        return loss

    async def mark(self):
        self.seq = (await self.client.call("ledger.digest"))["seq"]

    async def send(self, params):
        await self.client.call("payment.create", params)
        self.paid.append(params)

    async def pay(self, account, amount):
        await self.send(payment(account, self.shop, amount))

    async def update(self, account, **fields):
        """With `if_seq`, as the command line sends it."""
        seq = (await self.client.call("account.get", {"id": account}))["changed_seq"]
        await self.client.call("account.update", {"id": account, "if_seq": seq, **fields})

    async def rule(self, name, account, most, per, **more):
        await self.client.call("rule.create", {"id": name, "debit": account, "max": str(most),
                                               "currency": self.book.currency, "per": per,
                                               **more})

    async def state(self):
        accounts = (await self.client.call("account.list"))["accounts"]
        rules = (await self.client.call("rule.list"))["rules"]
        return ({one["id"]: (one["posted"], one["held"], one["state"], one["overdraft"])
                 for one in accounts},
                sorted((one["debit"], one["max"], one["per"], one.get("approvers"), one.get("need"))
                       for one in rules))

    async def restored(self):
        """Starts a cluster at the moment; returns it, and the changes that restore lists."""
        await self.old.terminate(1)
        backup = Backup(self.old)
        backup.add(1)
        new = prepared(self.run, nodes=1)
        done = new.daemon("restore", "--config", new.config, "--node", "1", "--from", backup.dir,
                          "--until-seq", str(self.seq), check=True)
        new.start()
        self.client = await self.run.client(new, await new.wait_leader())
        return new, "".join(line + "\n" for line in done.stdout.splitlines() if line[0] == "{")

    def requests(self, new):
        return missing(new, self.old.data_dir(1), 1, check=True)

    async def check_posted(self):
        for one in self.paid:
            assert (await self.client.call("payment.get", {"id": one["id"]}))["status"] == "posted"


async def history(run):
    """Each account has a change that would reject its payments, before them or after them."""
    loss = await Loss.make(run)
    client, book = loss.client, loss.book
    frozen, thawed, capped, freed, counted, holding = [await book.customer(client, 100)
                                                       for _ in range(6)]
    closed, raised = await book.customer(client), await book.customer(client)
    lowered = await book.customer(client, overdraft="50")
    for user in ("anna", "ben"):
        await client.call("user.create", {"id": user, "role": "pay"})
    await loss.update(thawed, state="frozen")
    await loss.rule("freed", freed, 10, "total")
    await loss.rule("counted", counted, 10, "total")
    await loss.pay(freed, 8)
    await loss.mark()

    for _ in range(3):
        await loss.pay(frozen, 1)
    await loss.update(frozen, state="frozen")
    await loss.update(thawed, state="open")
    await loss.pay(thawed, 2)
    await loss.update(thawed, state="frozen")
    await loss.send(payment(book.bank, closed, 3))
    await loss.pay(closed, 3)
    await loss.update(closed, state="closed")
    await loss.pay(lowered, 40)
    await loss.update(lowered, overdraft="0")
    await loss.update(raised, overdraft="30")
    await loss.pay(raised, 30)
    await loss.update(raised, overdraft="5")
    await loss.send(legs_payment(leg(capped, loss.shop, 4), leg(capped, book.bank, 4)))
    await loss.rule("capped", capped, 5, "payment", approvers=["anna", "ben"], need=2)
    await client.call("rule.end", {"id": "freed"})
    await loss.pay(freed, 8)
    await loss.pay(counted, 10)
    hold = payment(holding, loss.shop, 9, hold_seconds=3600)
    await client.call("payment.create", hold)
    await loss.send({"id": new_id(), "capture": hold["id"], "amount": "7"})
    await loss.update(holding, state="frozen")
    late = await book.customer(client)
    await loss.update(late, overdraft="unlimited")
    await loss.pay(late, 6)
    await loss.update(late, state="frozen")
    await loss.update(book.bank, state="frozen")
    return loss, await loss.state()


async def comes_back(run, changes_first):
    loss, state = await history(run)
    new, changes = await loss.restored()
    if changes_first:
        assert send(new, changes)[1] == 0
    found = loss.requests(new)
    assert '"counted"' not in found.stdout, "a rule with room keeps its count"
    for _ in range(2):
        assert send(new, found.stdout)[1] == 0
        await loss.check_posted()
    again = loss.requests(new).stdout
    assert "account.update" not in again and "rule." not in again, again
    named = [line[line.index("{"):] for line in found.stderr.splitlines() if "{" in line]
    assert send(new, "\n".join(named))[1] == 0
    assert await loss.state() == state


@case(60)
async def the_changes_follow_the_payments(run):
    await comes_back(run, changes_first=False)


@case(60)
async def the_changes_were_sent_first(run):
    await comes_back(run, changes_first=True)


@case(60)
async def what_was_decided_since_stays(run):
    loss = await Loss.make(run)
    account = await loss.book.customer(loss.client, overdraft="20")
    await loss.rule("daily", account, 20, "day")
    await loss.mark()
    await loss.pay(account, 15)
    new, _ = await loss.restored()
    await loss.client.call("payment.create", payment(loss.book.bank, account, 10))
    await loss.client.call("payment.create", payment(account, loss.shop, 10))
    await loss.update(account, state="frozen", overdraft="1")
    found = loss.requests(new)
    assert "set it back to frozen" in found.stderr and "rule daily" in found.stderr, found
    assert send(new, found.stdout)[1] == 0
    await loss.check_posted()
    accounts, rules = await loss.state()
    assert accounts[account] == ("-15", "0", "frozen", "1")
    assert rules == [(account, "20", "day", None, None)]


@case(90)
async def a_capture_outlives_its_hold(run):
    loss = await Loss.make(run)
    account = await loss.book.customer(loss.client, 100)
    await loss.pay(account, 7)  # so that the shop could pay a refund that is too large
    loss.paid.clear()
    hold = legs_payment(leg(account, loss.book.bank, 5), leg(account, loss.shop, 50),
                        hold_seconds=int(slow(3)))
    loss.seq = (await loss.client.call("payment.create", hold))["seq"]
    await loss.send({"id": new_id(), "capture": hold["id"], "amounts": ["0", "40"]})
    await loss.send({"id": new_id(), "refund": loss.paid[0]["id"], "amount": "15"})
    await loss.send({"id": new_id(), "refund": hold["id"], "all_captures": True, "amount": "5"})
    await loss.send({"id": new_id(), "refund": loss.paid[0]["id"]})
    new, _ = await loss.restored()

    async def expired():
        return (await loss.client.call("payment.get", {"id": hold["id"]}))["status"] == "expired"
    await wait_until("the hold to expire", 10, expired)
    for _ in range(2):
        assert send(new, loss.requests(new).stdout) == (4, 0)
        await loss.check_posted()
        assert await posted(loss.client, loss.shop) == 7


@case(90)
async def refunds_of_an_expired_hold_cannot_be_made_again(run):
    loss = await Loss.make(run)
    account = await loss.book.customer(loss.client, 1000)
    await loss.client.call("payment.create", payment(loss.book.bank, loss.shop, 500))
    await loss.rule("total", account, 100, "total")  # it has counted the hold already
    hold = payment(account, loss.shop, 100, hold_seconds=int(slow(3)))
    await loss.client.call("payment.create", hold)
    captures = [{"id": new_id(), "capture": hold["id"], "amount": amount, "keep": True}
                for amount in ("50", "20", "30")]
    await loss.send(captures[0])
    await loss.mark()
    whole = {"refund": hold["id"], "all_captures": True}
    for one in (*captures[1:], {"id": new_id(), **whole, "amount": "15"},
                {"id": new_id(), "refund": captures[1]["id"], "amount": "10"},
                {"id": new_id(), **whole, "amount": "65", "reference": "back", "force": True}):
        await loss.send(one)
    new, _ = await loss.restored()

    async def expired():
        return (await loss.client.call("account.get", {"id": account}))["held"] == "0"
    await wait_until("the hold to expire", 10, expired)
    for _ in range(2):
        assert send(new, loss.requests(new).stdout)[1] == 0
        await loss.check_posted()
        assert await posted(loss.client, loss.shop) == 510
    await loss.client.call("payment.batch", {"mode": "independent", "items": [
        {"id": new_id(), "refund": one["id"]} for one in captures]})
    assert await posted(loss.client, loss.shop) == 500, "only 10 were left to refund"


@case(60)
async def a_refund_that_its_hold_limited_does_not_grow(run):
    loss = await Loss.make(run)
    account = await loss.book.customer(loss.client, 1000)
    hold, whole = payment(account, loss.shop, 200, hold_seconds=600), payment(account, loss.shop, 9)
    capture = {"id": new_id(), "capture": hold["id"], "amount": "70", "keep": True}
    for one in (hold, whole, capture,
                {"id": new_id(), "refund": hold["id"], "all_captures": True, "amount": "20"}):
        await loss.send(one)
    await loss.mark()
    for one in (capture, whole):
        await loss.send({"id": new_id(), "refund": one["id"]})
    new, _ = await loss.restored()
    await loss.client.call("payment.create", {**capture, "id": new_id(), "amount": "30"})
    assert send(new, loss.requests(new).stdout) == (2, 0)
    assert await posted(loss.client, loss.shop) == 30, "the capture is refunded by 50, not 70"
    assert (await loss.client.call("payment.create", loss.paid[-1]))["replayed"]


@case(60)
async def a_refund_of_a_hold_keeps_its_amount_and_only_the_right_tier_is_lifted(run):
    loss = await Loss.make(run)
    account = await loss.book.customer(loss.client, 1000)
    await loss.rule("basic", account, 250, "total", tier="", restores=True)
    await loss.rule("other", account, 1, "total", tier="other")
    await loss.rule("gold", account, 1000, "payment", tier="gold")
    hold = payment(account, loss.shop, 100, hold_seconds=600)
    loss.seq = (await loss.client.call("payment.create", hold))["seq"]
    await loss.update(account, tier="gold")
    await loss.pay(account, 200)
    await loss.send({"id": new_id(), "capture": hold["id"], "amount": "30", "keep": True})
    await loss.send({"id": new_id(), "refund": hold["id"], "all_captures": True})
    new, changes = await loss.restored()
    assert '"tier":"gold"' in changes, changes
    await loss.client.call("payment.create",
                           {"id": new_id(), "capture": hold["id"], "amount": "7", "keep": True})
    requests = loss.requests(new).stdout
    for _ in range(2):
        assert send(new, requests)[1] == 0, requests
        await loss.check_posted()
        assert await posted(loss.client, loss.shop) == 207
    assert send(new, loss.requests(new).stdout)[1] == 0
    rules = (await loss.client.call("rule.list"))["rules"]
    assert [(one["id"][:5], one["tier"], one.get("restores")) for one in rules] == \
        [("other", "other", None), ("gold", "gold", None), ("basic", "", True)], rules


@case(60)
async def payments_in_the_log_alone_are_not_passed_over(run):
    loss = await Loss.make(run)
    await loss.mark()
    backup = Backup(loss.old)
    await loss.old.terminate(1)
    backup.add(1)
    ledger = pathlib.Path(loss.old.data_dir(1), "ledger/data.mdb")
    before = ledger.read_bytes()
    loss.old.start()
    loss.client = await run.client(loss.old, await loss.old.wait_leader())
    await loss.pay(loss.book.bank, 5)
    loss.old.kill(1)
    ledger.write_bytes(before)  # as if the crash had come before the ledger was written
    new, spare = prepared(run, nodes=1), prepared(run, nodes=1)
    backup.restore(new)
    new.start()
    await new.wait_leader()
    done = missing(new, loss.old.data_dir(1), 1)
    assert done.returncode == DATA_STATUS and "--accept-loss" in done.stderr, done
    spare.daemon("restore", "--config", spare.config, "--node", "1", "--from", loss.old.data_dir(1),
                 "--accept-loss", check=True)
    done = missing(new, spare.data_dir(1), 1, check=True)
    assert json.loads(done.stdout)["params"]["id"] == loss.paid[0]["id"], done


@case(90)
async def a_closed_period_is_reopened_for_its_lost_payments(run):
    loss = await Loss.make(run)
    payer = await loss.book.customer(loss.client, 100)
    await loss.mark()
    for amount, day in ((1, "2024-12-31"), (2, "2024-11-01")):
        await loss.send(payment(payer, loss.shop, amount, effective_at=day + "T12:00:00Z"))
    await loss.client.call("period.set", {"closed_before": "2025-01-01T00:00:00Z",
                                          "if_seq": loss.seq + 2})  # the restored ledger lacks it
    new, changes = await loss.restored()
    assert "period.set" in changes and send(new, changes)[1] == 0
    found = loss.requests(new)
    assert "is closed, but has lost payments (2)" in found.stderr, found
    assert send(new, found.stdout)[1] == 0
    await loss.check_posted()
    shop = await loss.client.call("account.get", {
        "id": loss.shop, "effective_before": "2025-01-01T00:00:00Z", "final": True})
    assert shop["posted"] == "3" and "period.set" not in loss.requests(new).stdout, shop
