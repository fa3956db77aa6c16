"""An erasure reaches every record of one customer or order, and none of another customer."""
import contextlib
import json
import re

from client import leg, legs_payment, new_id, payment
from dev_node import CREATE, JANUARY, december, follow
from exit_statuses import DONE, REFUSED
from harness import case
from restricted_users import key_of, user_params

ACME, OTHER, BOTH = "acme", "acme2", "both"
# More than the 64 patterns of one request, several times over.
EXPIRED_CREDITS = 200
PAST, FAR = "2100-01-01T00:00:00Z", "2102-01-01T00:00:00Z"


class Customer:
    """Marks each of its records with its name, and a payment also with its order."""

    def __init__(self, node, name):
        self.node, self.name, self.orders = node, name, {}
        self.credit = f"credit:{name}:2101"

    def mark(self, order=None):
        return {"metadata": {"of": self.name, "order": order}}

    async def open(self, account, **terms):
        await self.node.call("account.open",
                             {"id": account, "currency": "EUR", **self.mark(), **terms})
        await self.node.call("account.update", {"id": account, **self.mark("updated")})

    async def open_credit(self, account, **terms):
        await self.open(account, **{"main": self.name, "pays": "*", "expires_at": FAR,
                                    "expires_to": "promotions", **terms})

    async def pay(self, order, params, expected):
        reply = await self.node.client.reply(CREATE, {**params, **self.mark(order)})
        outcome = reply["result"]["status"] if "result" in reply else reply["error"]["data"]["code"]
        assert outcome == expected, (order, params, reply)
        if "result" in reply:
            self.orders.setdefault(order, params["id"])
        return params

    def buy(self, amount, **more):
        return payment(self.name, "shop", amount, use_expiring=True, **more)

    async def begin(self):
        await self.open(self.name)
        await self.open(f"{self.name}:team")
        await self.open_credit(self.credit)
        await self.open_credit(f"credit:{self.name}:team", main=f"{self.name}:team")
        await self.pay("cash", payment("bank", self.name, 1000), "posted")
        self.early = await self.pay("early", payment(self.name, "shop", 9, hold_seconds=600),
                                    "held")

    async def live(self, approver):
        name, pay = self.name, self.pay
        await pay("early", follow("capture", self.early), "posted")
        await pay("sale", self.buy(5000, reference=f"sale of {name}"), "insufficient_funds")
        grant = await pay("grant", payment("bank", self.credit, 9000), "posted")
        await pay("grant", follow("refund", grant, amount="1"), "posted")
        await pay("grant", follow("refund", grant, amounts=["1", "1"]), "original_differs")
        await pay("team", payment("bank", f"credit:{name}:team", 5), "posted")
        sale = await pay("sale", self.buy(5000, reference=f"sale of {name}"), "posted")
        await pay("sale", self.buy(1, reference=f"sale of {name}"), "reference_conflict")
        await pay("sale", follow("refund", sale, amount="7"), "posted")
        hold = await pay("hold", self.buy(50, hold_seconds=600), "held")
        await pay("hold", follow("raise", hold, amount="5"), "raised")
        await pay("hold", follow("lower", hold, amount="2"), "lowered")
        capture = await pay("hold", follow("capture", hold, amount="9", keep=True), "posted")
        await pay("hold", follow("refund", capture, amount="1"), "posted")
        await pay("hold", follow("refund", hold, amount="1", all_captures=True), "posted")
        await pay("hold", follow("release", hold), "released")
        await pay("hold", follow("capture", hold, amount="3", force=True), "posted")
        await pay("sweep", payment(name, "shop", 3, up_to=True), "posted")
        await self.node.call("payment.batch", {"mode": "atomic", "items": [
            payment(self.credit, "shop", amount, **self.mark()) for amount in (1, 10 ** 6)]})
        for step in ("approve", "reject"):
            asked = await pay(step, payment(name, "watched", 20, use_expiring=True), "pending")
            await approver.call(f"payment.{step}", {"id": asked["id"]})

    async def let_credits_expire(self):
        accounts = [f"credit:{self.name}:old:{number}" for number in range(EXPIRED_CREDITS)]
        for account in accounts:
            await self.open_credit(account, expires_at=PAST)
            await self.pay(None, payment("bank", account, 1), "account_expired")
        await self.pay(None, legs_payment(*(leg("bank", one, 1) for one in accounts[::40])),
                       "account_expired")


async def share_references(one, other):
    """Each tries the reference of the other's order, before and after that order."""
    for owner, guest in ((one, other), (other, one)):
        payee, reference = f"kiosk-{new_id()}", f"order {new_id()}"
        await owner.node.call("account.open", {"id": payee, "currency": "EUR"})

        def order(customer, amount):
            return payment(customer.name, payee, amount, reference=reference, use_expiring=True)
        await guest.pay(None, order(guest, 10 ** 6), "insufficient_funds")
        await owner.pay("shared", order(owner, 10 ** 6), "insufficient_funds")
        await owner.pay("shared", order(owner, 1), "posted")
        await guest.pay(None, order(guest, 1), "reference_conflict")


@contextlib.asynccontextmanager
async def two_customers(run):
    async with december(run) as node:
        for account in ("promotions", "watched"):
            await node.call("account.open", {"id": account, "currency": "EUR"})
        await node.call("user.create", user_params("vera", role="read"))
        await node.call("rule.create", {"id": "ask", "debit": "*", "credit": "watched", "max": "0",
                                        "currency": "EUR", "per": "payment", "approvers": ["vera"]})
        customers = acme, other = Customer(node, ACME), Customer(node, OTHER)
        for customer in customers:
            await customer.begin()
        await node.mark()
        for customer in customers:
            await customer.live(await approver_of(node))
        await share_references(acme, other)
        await acme.let_credits_expire()
        # These are the other customer's, although their names or terms mention acme.
        await other.open_credit("credit:acme:gift", expires_to=ACME)
        await other.open_credit("acme-x", expires_to="acme:team")
        for account in ("credit:acme:gift", "acme-x"):
            await other.pay(None, payment("bank", account, 1), "posted")
        await node.pay(payment(OTHER, ACME, 1, metadata={"of": BOTH, "order": None}))
        yield node, acme, other


async def approver_of(node):
    return await node.connect(f"user:{key_of('vera')}@")


async def marked(node):
    """The events that have metadata, by seq."""
    found, page = {}, {"end": False}
    while not page["end"]:
        page = await node.call("event.list", {"limit": 1000, **(
            {"cursor": page["cursor"]} if "cursor" in page else {})})
        found.update({one["seq"]: one for one in page["events"] if "metadata" in one})
    return found


def seqs_of(events, *names, **mark):
    return sorted(seq for seq, one in events.items()
                  if one["metadata"]["of"] in names and mark.items() <= one["metadata"].items())


def uncertain(done):
    return sorted(map(int, re.findall(r"\(payledger erase --seq (\d+)\)", done.stderr)))


def dry_run(node, *arguments):
    """The seqs that it would erase, and those that it names as uncertain."""
    done = node.tool("erase", *arguments, "--dry-run", "--json", status=None)
    assert done.returncode == (REFUSED if done.stderr else DONE), done
    *records, total = map(json.loads, done.stdout.splitlines())
    assert total == {"found": len(records)}, total
    return sorted(one["seq"] for one in records), uncertain(done)


def listed(node, *arguments):
    return dry_run(node, *arguments)[0]


async def check_orders(node, customers, detached=()):
    """`detached` has the ids of the captures that lost the link to their holds."""
    events = await marked(node)
    for customer in customers:
        for order, first in customer.orders.items():
            if order is None:
                continue
            own = seqs_of(events, customer.name, order=order)
            lost = [seq for seq in own if events[seq]["id"] in detached]
            found, named = dry_run(node, "--payment", first, "--related")
            assert found and sorted(found + lost) == own, (customer.name, order, found, own)
            assert set(lost) <= set(named), (customer.name, order, lost, named)
            assert detached or len(named) == (2 if order == "shared" else 0), (order, named)


async def check_accounts(node):
    before = await marked(node)
    own = seqs_of(before, ACME, BOTH)
    assert len(own) > 2 * EXPIRED_CREDITS
    assert listed(node, "--account", ACME, "--related") == own
    narrow = node.tool("erase", "--account", ACME, "--yes", status=REFUSED)
    left = seqs_of(await marked(node), ACME)
    assert f"metadata remains in {len(left)} records" in narrow.stderr, (len(left), narrow)
    node.tool("erase", "--account", ACME, "--related", lines=["y"])
    assert sorted(await marked(node)) == seqs_of(before, OTHER)
    node.tool("erase", "--account", OTHER, "--related", "--yes")
    assert await marked(node) == {}


@case(120)
async def a_customer_is_erased_with_its_credit_and_alone(run):
    async with two_customers(run) as (node, _, _):
        await check_accounts(node)


@case(120)
async def an_order_is_erased_with_its_attempts_and_alone(run):
    async with two_customers(run) as (node, acme, other):
        await check_orders(node, (acme, other))
        before = await marked(node)
        for step in ("approve", "reject"):
            assert listed(node, "--payment", acme.orders[step]) == seqs_of(before, ACME, order=step)
        narrow = node.tool("erase", "--payment", f"sale of {ACME}", "--dry-run", status=REFUSED)
        assert "metadata remains in 3 records" in narrow.stderr, narrow
        node.tool("erase", "--payment", acme.orders["shared"], "--related", lines=["y"],
                  status=REFUSED)
        assert sorted(before.keys() - await marked(node)) == seqs_of(before, ACME, order="shared")


@case(60)
async def attempts_with_other_accounts_are_named_and_not_erased(run):
    async with december(run) as node:
        acme, other = Customer(node, ACME), Customer(node, OTHER)
        for name in (ACME, OTHER):
            await node.call("account.open", {"id": name, "currency": "EUR"})
            await node.pay(*(payment("bank", name, 9) for _ in range(3)))
        sale = payment(ACME, "shop", 1, reference="7")  # the shop has the shorter history
        await node.call("payment.batch", {"mode": "atomic", "items": [
            payment(OTHER, "shop", 1, id=sale["id"], **other.mark()), payment("shop", "ann", 99)]})
        hold = await other.pay(None, payment(OTHER, "shop", 1, reference="7", hold_seconds=600),
                               "held")
        await other.pay(None, follow("release", hold), "released")
        await acme.pay(None, payment(ACME, "shop", 99, reference="7"), "insufficient_funds")
        await node.pay(*(payment("bank", ACME, 1) for _ in range(3)))
        await acme.pay(None, sale, "posted")
        await other.pay(None, payment(OTHER, "shop", 1, reference="7"), "reference_conflict")
        before = await marked(node)
        done = node.tool("erase", "--payment", "7", "--related", lines=["y"], status=REFUSED)
        assert sorted(await marked(node)) == seqs_of(before, OTHER)
        assert uncertain(done) == seqs_of(before, OTHER), done


@case(60)
async def an_attempt_from_another_account_is_named_until_it_is_erased(run):
    async with december(run) as node:
        ann = Customer(node, "ann")
        for account in ("ann:card", "ann:wallet", "ann:old"):
            await node.call("account.open", {"id": account, "currency": "EUR"})
        await node.pay(payment("bank", "ann:wallet", 9), payment("bank", "ann:old", 9),
                       *(payment("bank", "shop", 1) for _ in range(5)))
        await ann.pay("other", payment("ann:card", "shop", 5, reference="7"), "insufficient_funds")
        for account, order, seconds in (("ann:old", "other", 600), ("ann:wallet", "own", 10 ** 6)):
            hold = await ann.pay(order, payment(account, "shop", 5, reference="7",
                                                hold_seconds=seconds), "held")
            await node.clock(JANUARY)  # the first hold expires
            await node.client.reply(CREATE, follow("release", hold))
        await ann.pay("own", payment("ann:wallet", "shop", 5, reference="7"), "posted")
        others = seqs_of(await marked(node), "ann", order="other")
        assert uncertain(node.tool("erase", "--payment", "7", "--yes", status=REFUSED)) == others
        done = node.tool("erase", "--payment", "7", "--related", "--yes", status=REFUSED)
        assert uncertain(done) == others == sorted(await marked(node)), done
        for seq in others:
            node.tool("erase", "--seq", str(seq), "--yes")
        node.tool("erase", "--payment", "7", "--related", "--yes")


@case(60)
async def attempts_with_the_reference_of_a_capture_or_refund_are_found(run):
    async with december(run) as node:
        ann = Customer(node, "ann")
        hold = await ann.pay("own", payment("ann", "shop", 9, hold_seconds=600), "held")
        await ann.pay("own", {"id": new_id(), "refund": new_id(), "reference": "back"},
                      "payment_not_found")
        capture = await ann.pay("own", follow("capture", hold, reference="Sale 7"), "posted")
        await ann.pay("own", follow("refund", capture, amount="1", reference="back"), "posted")
        await ann.pay("own", payment("ann", "shop", 9, reference="Sale 7"), "reference_conflict")
        await ann.pay("own", payment("shop", "ann", 1, reference="back"), "reference_conflict")
        await ann.pay("bank", payment("bank", "shop", 9, reference="Sale 7"), "reference_conflict")
        # The reference of the order's refusal leads nowhere, because another order has it.
        await ann.pay("next", payment("ann", "shop", 1, reference="8"), "posted")
        await ann.pay("next", payment("ann", "shop", 1, reference="8"), "reference_conflict")
        await ann.pay("own", follow("refund", capture, reference="8"), "reference_conflict")
        events = await marked(node)
        first, legless, *own = seqs_of(events, "ann", order="own")
        assert dry_run(node, "--payment", hold["id"], "--related") == (
            [first, *own], [legless, *seqs_of(events, "ann", order="bank")])


@case(60)
async def a_capture_that_came_back_as_a_plain_payment_is_named(run):
    async with december(run) as node:
        ann = Customer(node, "ann")
        hold = await ann.pay("hold", payment("ann", "shop", 50, hold_seconds=600), "held")
        await node.mark()
        # With both an amount and a time, it comes back without the mark of a recovery.
        dated = await ann.pay("lost", follow("capture", hold, amount="9", keep=True,
                                             effective_at="2100-12-30T00:00:00Z"), "posted")
        capture = await ann.pay("lost", follow("capture", hold), "posted")
        await ann.pay("lost", follow("refund", capture, amount="1"), "posted")
        await ann.pay("cash", payment("bank", "ann", 1), "posted")
        await node.lose(JANUARY)
        await node.client.settled(CREATE, payment("ann", "shop", 1, **ann.mark("later")))
        await node.recover()
        assert "valid_until" not in await node.get(dated)
        before = await marked(node)
        assert dry_run(node, "--payment", capture["id"], "--related")[1][:1] == seqs_of(
            before, "ann", order="hold")
        for options in ((), ("--related",)):
            done = node.tool("erase", "--payment", hold["id"], "--yes", *options, status=REFUSED)
            assert uncertain(done) == seqs_of(before, "ann", order="lost"), done
        assert sorted(before.keys() - await marked(node)) == seqs_of(before, "ann", order="hold")
        for one in (dated, capture):
            node.tool("erase", "--payment", one["id"], "--related", "--yes", status=None)
        node.tool("erase", "--payment", hold["id"], "--related", "--yes")


@case(60)
async def credit_under_an_id_is_only_named_if_its_main_is_another_account(run):
    async with december(run) as node:
        acme, other = Customer(node, ACME), Customer(node, OTHER)
        for customer in (acme, other):
            await customer.open(customer.name)
            await customer.open_credit(f"acme:{customer.name}", expires_to="bank")
            await customer.pay(None, payment("bank", f"acme:{customer.name}", 5), "posted")
        before = await marked(node)
        done = node.tool("erase", "--account", ACME, "--related", "--yes", status=REFUSED)
        assert sorted(await marked(node)) == seqs_of(before, OTHER)
        assert uncertain(done) == seqs_of(before, OTHER)[2:], done
        node.tool("erase", "--account", "acme:*", "--yes")
        node.tool("erase", "--account", ACME, "--related", "--yes")


@case(120)
async def recovered_books_are_erased_alike(run):
    async with two_customers(run) as (node, acme, other):
        await node.lose(JANUARY)
        found = node.missing()
        assert found.returncode == 0, found
        await node.send(found.stdout, await approver_of(node))
        assert node.differences() == {}
        detached = re.findall(r"capture (\S+) .*comes back as a plain payment", found.stderr)
        assert len(detached) == 2, found.stderr
        assert all(one in node.tool("history", "shop").stdout for one in detached)
        await check_orders(node, (acme, other), detached)
        await check_accounts(node)


@case(60)
async def every_form_of_an_account_id_finds_its_credit_and_no_more(run):
    async with december(run) as node:
        await node.call("account.open", {"id": "promotions", "currency": "EUR"})
        names = ("customer:7", "customer:70", "customer:", "x" * 63, "x" * 64)
        for number, name in enumerate(names):
            customer = Customer(node, name)
            await customer.open(name)
            await customer.open_credit(f"credit:{number}")
        await Customer(node, "x" * 63).open("x" * 63 + ":")
        events = await marked(node)
        for given, owners in (*((name, [name]) for name in names), ("customer:*", names[:3]),
                              ("customer:7,customer:70", names[:2])):
            assert listed(node, "--account", given, "--related") == seqs_of(events, *owners), given


@case(60)
async def an_attempt_is_found_by_any_leg_of_its_order(run):
    async with december(run) as node:
        acme = Customer(node, ACME)
        for account in (ACME, "acme:bonus"):
            await acme.open(account)
        await acme.pay("sale", payment(ACME, "shop", 9, reference="7"), "insufficient_funds")
        await node.pay(*(payment("bank", one, 9) for one in (ACME, "acme:bonus", *["shop"] * 3)))
        await acme.pay("sale", legs_payment(leg("acme:bonus", "shop", 4), leg(ACME, "shop", 5),
                                            reference="7"), "posted")
        await check_orders(node, [acme])
