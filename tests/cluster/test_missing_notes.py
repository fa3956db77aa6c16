"""`payledgerd missing` says what an administrator's requests cannot bring back."""
import json
import os
import re

from cards import FEBRUARY, JANUARY, grant, hold, opened, programme, rule, state, user
from client import payment
from dev_node import CREATE, follow
from harness import case
from manual import Shell
from restricted_users import key_of, user_params
from runbooks import blocks

CREDIT = "acme:2101-01"


async def delegate(node):
    return next(one for one in (await node.call("user.list"))["users"] if one["id"] == "ann:app")


async def login(node, name):
    return await node.connect(f"user:{key_of(name)}@")


@case(60)
async def delegations_are_repeated_by_their_senders(run):
    async with programme(run) as node:
        await user(node, "till", ["shop"])
        ann, boss = await user(node, "ann", ["ann"]), await user(node, "boss", ["*"], role="admin")
        await node.pay(payment("bank", "ann", 1))
        await node.mark()
        await ann.call("user.create", user_params("ann:app", role="read", accounts=["ann"]))
        await ann.call("mandate.create", {"id": "ann:till", "holder": "till", "debit": "ann"})
        await ann.call("account.update", {"id": "ann", "metadata": {"a": 1}})
        await boss.call("user.create", user_params("clerk", role="read"))
        await boss.call("mandate.create", {"id": "fee", "holder": "clerk", "debit": "fees"})
        before = await delegate(node)
        for name, role in ("ann", "admin"), ("boss", "pay"):  # the role at the time counts
            await node.call("user.update", {"id": name, "role": role})
        await node.lose(JANUARY)
        found = node.missing()
        assert (found.returncode, found.stdout) == (0, ""), found
        notes = re.findall(r"applies, (?:user (\S+),)?.* after the payments: (.*)", found.stderr)
        assert [name for name, _ in notes] == ["ann", "ann"] + [""] * 5, found.stderr
        assert found.stderr.count("a lost change is left out") == len(notes), found.stderr
        for name, request in notes[:-2]:
            sender = await login(node, name or "boss")
            await sender.call(*map(json.loads(request).get, ("method", "params")))
        after = await delegate(node)
        assert (after["maker"], after["rate"]) == ("ann", before["rate"]), after
        till = await login(node, "till")
        await till.call(CREATE, payment("ann", "shop", 1))
        await node.call("user.update", {"id": "ann", "frozen": True})
        await till.refused(CREATE, payment("ann", "shop", 1), "not_allowed")


@case(60)
async def each_lost_approval_names_its_approver(run):
    async with programme(run) as node:
        eve, joe = [await user(node, name, ["ann"], role="read") for name in ("eve", "joe")]
        await rule(node, "large", 10, approvers=["eve", "joe"], need=2)
        half, whole = await node.pay(payment("ann", "shop", 20), payment("ann", "shop", 30))
        await node.mark()
        for approver, one in (eve, half), (eve, whole), (joe, whole):
            await approver.call("payment.approve", {"id": one["id"]})
        await node.lose("2100-12-01T12:10:00Z")
        notes = re.findall(r"user (\S+) must repeat .* payment (\S+)", node.missing().stderr)
        assert notes == [("eve", half["id"]), ("eve", whole["id"]), ("joe", whole["id"])], notes
        for name, one in notes:
            await (await login(node, name)).call("payment.approve", {"id": one})
        assert node.differences() == {}


async def warned(node):
    """Recovers the payments. Returns the first word of what each warning names."""
    await node.recover()
    return set(re.findall(r"expiries may differ .* for (\S+?):? ",
                          node.missing("--compare").stderr))


@case(60)
async def the_runbook_corrects_the_period_of_an_expiry(run):
    async def expired(before):
        row = await node.call("account.get", {"id": "promotions", "effective_before": before})
        return int(row["posted"])

    async with programme(run) as node:
        await node.call("period.set", {"date_expiries": True})
        await opened(node, "promotions")
        await node.clock(JANUARY)
        await grant(node, CREDIT, 5000, FEBRUARY, expires_to="promotions")
        await node.pay(sale := payment("ann", "shop", 2000, use_expiring=True))
        await node.mark()
        await node.pay(follow("refund", sale))
        await node.lose("2101-02-01T09:00:00Z")
        assert await warned(node) == {CREDIT}
        assert await expired(FEBRUARY) == 3000

        shell = Shell(str(node.folder), [node.address.split(":")[1]],
                      f"{os.path.abspath(run.build)}:{os.environ['PATH']}")
        read, correct = (one.replace("2027", "2101")
                         for one in blocks("old-disk.md#correct-the-period-of-an-expiry"))
        assert " 20.00" in (await shell.run(read))[1]
        for _ in range(2):
            done = await shell.run(correct)
            assert await expired(FEBRUARY) == await expired("2101-03-01T00:00:00Z") == 5000, done
            assert await state(node, CREDIT) == (0, 0)


@case(60)
async def only_expiries_that_a_loss_can_change_get_a_warning(run):
    async with programme(run) as node:
        await node.call("period.set", {"date_expiries": True})
        await grant(node, "released", 10)
        await node.pay(reserved := hold(10, days=31, use_expiring=True))
        for name, until in ("same", JANUARY), ("extended", JANUARY), ("cut", FEBRUARY):
            await grant(node, name, 10, until)
        await node.mark()
        await node.pay(follow("release", reserved), payment("ann", "shop", 1))
        await grant(node, "live", 10, FEBRUARY)
        for name, until in ("extended", FEBRUARY), ("cut", JANUARY):
            await node.call("account.update", {"id": name, "expires_at": until})
        await node.clock(JANUARY)
        await node.call("currency.list")  # it waits for the expiries that are due
        await node.lose("2101-01-01T09:00:00Z")
        assert await warned(node) == {"released", "extended", "cut"}


@case(60)
async def undated_expiries_and_a_lost_setting_get_a_warning(run):
    async with programme(run) as node:
        await grant(node, "december", 10, "2100-12-20T00:00:00Z")
        await grant(node, "january", 10)
        await node.mark()
        for time in "2100-12-21T00:00:00Z", JANUARY:
            await node.clock(time)
            await node.call("currency.list")
        await node.call("period.set", {"date_expiries": True})
        await node.lose("2101-01-02T00:00:00Z")
        assert await warned(node) == {"december", "all"}
