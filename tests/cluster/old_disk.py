"""Follows docs/operations/old-disk.md on a development node, as an operator would."""
import collections
import json
import re

from cards import DAY_S
from client import leg, legs_payment
from dev_node import CREATE, follow, time_of
from exit_statuses import DATA_STATUS, DONE, REFUSED
from restricted_users import key_of
from runbooks import section

PENDING_STATUS = 5


def call(node, requests, status=None):
    return node.tool("call", "--file", "-", lines=requests.splitlines(), status=status)


async def logins(node, *names):
    return {name: await node.connect(f"user:{key_of(name)}@") for name in names}


async def approve(approvers, payment_id):
    for approver in approvers.values():
        await approver.reply("payment.approve", {"id": payment_id})


async def send_requests(node, approvers, due):
    """Steps 1 to 4. Only the ids in `due` are approved. Returns how often `call` stopped."""
    found, stops = node.missing(), []
    assert found.returncode == (DATA_STATUS if re.search(r"is left out[,;]", found.stderr) else 0)
    while (done := call(node, found.stdout)).returncode == PENDING_STATUS:
        waiting, = re.findall(r"payledger approve (\S+)", done.stderr)
        assert waiting not in stops, done
        stops.append(waiting)
        if waiting in due:
            await approve(approvers, waiting)
        else:
            await node.call("payment.reject", {"id": waiting})
    assert done.returncode in (DONE, REFUSED) and "was not sent" not in done.stderr, done
    assert '"code":-32602' not in done.stdout, done
    page = await node.call("payment.list", {"status": "pending", "limit": 1000})
    pending = {one["id"] for one in page["payments"]}
    assert not pending & due, f"`call` did not stop at {pending & due}"
    for name, one in re.findall(r"user (\S+) must repeat .* payment (\S+)", found.stderr):
        if one in pending:
            await approvers[name].reply("payment.approve", {"id": one})
    return len(stops)


def row_of(difference):
    """The action in the guide's table for a difference that is left after the requests."""
    rows = dict(re.findall(r"^\| (.*?) \| (.*) \|$", section("old-disk.md#the-comparison"), re.M))
    if not difference.startswith("status"):
        return rows[re.match("effective time|amounts", difference)[0].capitalize()]
    old, new = re.fullmatch(r"status: (\w+) in the old ledger, (.*) in the cluster",
                            difference).groups()
    word = new.split()[0]
    patterns = (rf"^Still `{word}`", rf"^[^,]*`{re.escape(new)}`(?!.*old ledger)",
                rf"`{old}`.* in the old ledger, .*`{word}`")
    actions = [rows[key] for pattern in patterns for key in rows if re.search(pattern, key)]
    assert actions, f"the guide has no row for {difference}"
    return actions[0]


async def send_absent(node):
    """Follows the row for the items of an atomic batch that stay absent."""
    for text in node.differences().values():
        assert "absent" not in text or "without its refused items" in row_of(text), text
    found = node.missing()
    for request in map(json.loads, found.stdout.splitlines()):
        items = request["params"].get("items", [])
        while items:
            rows = (await node.call("payment.batch", {"mode": "atomic", "items": items}))["results"]
            items = [one for one, row in zip(items, rows)
                     if row.get("error", {}).get("data", {}).get("code") == "batch_aborted"]
    assert "absent" not in str(node.differences()) or "is left out" in found.stderr, found


def time_in_books(one):
    return one.get("effective_at", one["time"])


def replaced(legs, expired, sides=("debit", "credit")):
    """`expired` maps credit that has ended to its `expires_to`."""
    legs = [leg(*(expired.get(row[side], row[side]) for side in sides), row["amount"])
            for row in legs if row["amount"] != "0"]
    return [row for row in legs if row["debit"] != row["credit"]]


def corrections(action, old, new, expired):
    """The legs and dates of the payments that a row asks for."""
    expired = expired if "#expired-credit" in action else {}
    repeats = re.search("new id|#expired-credit", action) and old["status"] == "posted"
    reverses = re.search("Correct the date|refund the difference|Refund it", action)
    assert repeats or reverses or re.search("new id|hold|#expired-credit", action), action
    payments = [(replaced(old["legs"], expired), time_in_books(old))] if repeats else []
    if reverses and new["status"] == "posted":
        payments.append((replaced(new["legs"], expired, ("credit", "debit")), time_in_books(new)))
    return [(legs, time) for legs, time in payments if legs]


async def pay_all(node, approvers, payments):
    """A correction may need money that a later payment has taken, which `force` overcomes. Credit
    cannot be overdrawn, so its corrections may have to wait for one another."""
    while payments:
        rest, errors = [], []
        for legs, time in payments:
            fresh = legs_payment(*legs, effective_at=time, force=True)
            reply = await node.client.reply(CREATE, fresh)
            if "error" in reply:
                rest.append((legs, time))
                errors.append(reply["error"])
            elif reply["result"]["status"] == "pending":
                await approve(approvers, fresh["id"])
        assert len(rest) < len(payments), errors
        payments = rest


async def monthly_books(node, expired):
    """What each account gained in each month. Credit that has ended counts for its `expires_to`."""
    sums, page = collections.Counter(), {"end": False, "cursor": None}
    while not page["end"]:
        page = await node.call("event.list", {"types": ["payment.posted"], "limit": 1000,
                                              "cursor": page["cursor"]})
        for event in page["events"]:
            month = time_in_books(event)[:7]
            for row in replaced(event["legs"], expired):
                sums[row["debit"], month] -= int(row["amount"])
                sums[row["credit"], month] += int(row["amount"])
    return {key: amount for key, amount in sums.items() if amount != 0}


async def open_holds(node):
    """The legs that each open hold still reserves."""
    signs = {"amount": 1, "raised": 1, "excess": 1, "captured": -1, "lowered": -1}
    holds = (await node.call("payment.list", {"status": "held", "limit": 1000}))["payments"]
    return {one["id"]: replaced(
        [{**row, "amount": str(sum(sign * int(row.get(name, 0)) for name, sign in signs.items()))}
         for row in one["legs"]], {}) for one in holds}


async def all_payments(node):
    pages = [await node.call("payment.list", {"prefix": digit, "limit": 1000})
             for digit in "0123456789abcdef"]
    return {one["id"]: one for page in pages for one in page["payments"]}


def refund_parts(node, old):
    """The parts of each refund that the requests split, in the form of the old payments. The
    comparison lists each part by itself, and the first one has the id of the whole."""
    parts = {}
    for request in map(json.loads, node.missing().stdout.splitlines()):
        for item in request["params"].get("items", ()):
            whole = old.get(item["id"], {"status": "posted", "legs": []})
            if "refund" not in item or whole["status"] != "posted":
                continue
            if sum(map(int, item["amounts"])) == sum(int(row["amount"]) for row in whole["legs"]):
                continue
            legs = old[item["refund"]]["legs"]
            if len(legs) > len(item["amounts"]):  # a capture that became a plain payment
                legs = [row for row in legs if row["amount"] != "0"]
            parts[item["id"]] = {
                "status": "posted", "original": item["refund"], "time": item["effective_at"],
                "legs": [leg(row["credit"], row["debit"], amount)
                         for row, amount in zip(legs, item["amounts"], strict=True)]}
    return parts


async def recover_by_the_runbook(node, now, approvers, resent=()):
    """Loses what follows the mark, recovers it at `now`, and settles each difference by its row.
    Clients are first with the requests in `resent`. Returns the differences that needed a new id or
    a correction, and how often `call` stopped for an approval."""
    await node.clock(now)
    accounts = (await node.call("account.list", {"limit": 1000}))["accounts"]
    expired = {one["id"]: one["expires_to"] for one in accounts
               if "main" in one and time_of(one["expires_at"]) <= time_of(now)}
    old, old_holds = await all_payments(node), await open_holds(node)
    old_books = await monthly_books(node, expired)
    await node.lose(now)
    for request in resent:
        await node.client.reply(*request)
    approvers = await logins(node, *approvers)
    due = {one for one in old if old[one]["status"] == "posted"}
    stops = sum([await send_requests(node, approvers, due) for _ in range(2)])
    await send_absent(node)
    old |= refund_parts(node, old)
    different, new, holds = node.differences(), await all_payments(node), await open_holds(node)
    named = {*different, *(old[one].get("original") for one in different)}
    wrong = {one for one in {*holds, *old_holds} if holds.get(one) != old_holds.get(one)}
    assert wrong <= named, ("unlisted holds", wrong - named, different)
    await node.pay(*(follow("release", new[one]) for one in wrong & holds.keys()))
    # A correction is a new payment, so a payee's rule would refuse it.
    for rule in (await node.call("rule.list"))["rules"]:
        if rule.get("each") == "credit":
            await node.call("rule.update", {"id": rule["id"], "counts_forced": True})
    await pay_all(node, approvers, [
        payment for one, text in different.items()
        for payment in corrections(row_of(text), old[one], new.get(one), expired)])
    await node.pay(*(legs_payment(*legs, hold_seconds=DAY_S, force=True) for one in wrong
                     if (legs := replaced(old_holds.get(one, ()), expired))))
    new_books = await monthly_books(node, expired)
    assert new_books == old_books, (new_books.items() ^ old_books.items(), different)
    return different, stops
