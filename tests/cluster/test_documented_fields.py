"""Every documented field of a result, event or error appears in real output.

A tour calls the methods, and notes each field that it sees. A new field needs a step here.
"""
import json
import re
from pathlib import Path

from cards import (FEBRUARY, JANUARY, START, credit_params, grant, hold, opened, programme, rule,
                   user)
from client import leg, legs_payment, new_id, payment
from dev_node import CREATE, follow
from harness import TREE, case
from restricted_users import key_of, user_params
from schema import REFERENCE, resolved, value_fault

# One writer produces all results of these methods, so a field has to appear in only one of them.
SHARED = {r"account\.(open|update|get)": "Account", r"(user|key)\.(create|update|end)": "User",
          r"mandate\.(create|update|end)": "Mandate", r"rule\.(create|update|end)": "Rule",
          r"period\..*": "Period", r"payment\.approve": CREATE,
          r"cluster\.(add|remove|lead)": "Members"}
# These need a health problem, a backup, load or an upgrade, and are left to those tests.
ELSEWHERE = ("Problem", "NewestBackup", "BackupCheck", "cluster.status backup",
             "OffSiteCopy", "cluster.status off_site",
             "ErrorData retry_after_ms", "ErrorData trace", "BusyClient", "ClusterUpgradedEvent")
NOTE = {"metadata": {"a": 1}}


class Tour:
    def __init__(self, document):
        self.document, self.seen = document, set()
        self.results = {one["name"]: one["result"]["schema"] for one in document["methods"]}

    def owner(self, schema, method):
        return schema.get("$ref", "").removeprefix(REFERENCE) or next(
            (name for pattern, name in SHARED.items() if re.fullmatch(pattern, method)), method)

    def documented(self, schema, owner):
        owner, schema = self.owner(schema, owner), resolved(self.document, schema)
        for name, inner in schema.get("properties", {}).items():
            yield f"{owner} {name}"
            yield from self.documented(inner, owner)
        for inner in schema.get("oneOf", [schema["items"]] if "items" in schema else []):
            yield from self.documented(inner, owner)

    def note(self, schema, owner, value):
        owner, schema = self.owner(schema, owner), resolved(self.document, schema)
        for inner in schema.get("oneOf", []):
            if not value_fault(self.document, inner, value, ""):
                self.note(inner, owner, value)
        for item in value if "items" in schema and value else []:
            self.note(schema["items"], owner, item)
        for name in value if "properties" in schema else []:
            self.seen.add(f"{owner} {name}")
            self.note(schema["properties"][name], owner, value[name])

    def watch(self, client):
        """Validates and notes all further responses to this client."""
        real = client.reply

        async def reply(method, *rest):
            response = await real(method, *rest)
            schema, value = ((self.results[method], response["result"]) if "result" in response
                             else ({"$ref": REFERENCE + "RpcError"}, response["error"]))
            assert not (fault := value_fault(self.document, schema, value, method)), fault
            self.note(schema, method, value)
            return response
        client.reply = reply
        return client

    def assert_agrees(self, name, shown, stored):
        """If payment.get has a field that is documented here too, then so must this output."""
        schema = self.results.get(name) or self.document["components"]["schemas"][name]
        for field in stored.keys() & schema["properties"].keys() - {"legs", "balances"}:
            assert field in shown, f"{name} lacks {field}: {shown}"
            assert field == "ends_at" or shown[field] == stored[field], (name, field, shown)


async def pay_and_compare(tour, client, one):
    batch = {"mode": "independent", "items": [one]}
    outputs = [("Simulated", (await client.call("payment.simulate", batch))["results"][0]),
               (CREATE, await client.call(CREATE, one)), (CREATE, await client.call(CREATE, one)),
               ("BatchResult", (await client.call("payment.batch", batch))["results"][0]["result"])]
    stored = await client.call("payment.get", {"id": one["id"]})
    events = await client.call("event.list", {"from": stored["seq"] - 1})
    listed = await client.call("payment.list", {"prefix": one["id"]})
    for name, shown in (*outputs, ("PaymentEvent", events["events"][0]),
                        ("Payment", listed["payments"][0])):
        tour.assert_agrees(name, shown, stored)


async def erase(client, done):
    await client.call("metadata.erase", {"record": done["seq"], "record_time": done["time"]})


async def payments(tour, node, boss):
    await grant(node, "plan", 50)
    await rule(node, "large", 300, "payment", approvers=["boss"], need=1, within_seconds=600,
               credit="shop")
    reserved = hold(90, use_expiring=True, reference="order", **NOTE)
    forced, waits, rejected = hold(5, force=True), *(payment("ann", "shop", 301) for _ in "ab")
    taken = follow("capture", reserved, amount="60", keep=True)
    sale = payment("ann", "shop", 9, valid_until=JANUARY, effective_at=START, **NOTE)
    for one in (reserved, follow("raise", reserved, amount="2", force=True), taken,
                follow("lower", reserved, amount="1"), follow("refund", taken, amount="1"),
                follow("capture", reserved, amount="40", force=True, reference="last", **NOTE),
                follow("refund", reserved, all_captures=True), forced, follow("release", forced),
                sale, follow("refund", sale, force=True), payment("ann", "shop", 1, force=True),
                {**waits, "force": True}, rejected,
                legs_payment(leg("bank", "ann", 1), conditions=[
                    {"account": "ann", "min": "0", "max": "9999"}]),
                payment("bank", "fees", 1, conditions=[{"account": "fees", "entries": 0}]),
                legs_payment({**leg("ann", "shop", 5), "up_to": True}, total="3")):
        await pay_and_compare(tour, node.client, one)
    await node.call("payment.batch", {"mode": "independent", "results": "refused", "items": [
        rejected, payment("fees", "ann", 99)]})
    assert (await boss.call("payment.approve", {"id": waits["id"]}))["force"]
    await boss.call("payment.reject", {"id": rejected["id"]})
    await erase(node, await node.get(sale))
    for one in (reserved, sale, rejected):
        await node.get(one)
    for one in (rejected, {**sale, "amount": "1"}, follow("release", forced),
                payment("ann", "shop", 301, hold_seconds=9), payment("fees", "ann", 99),
                legs_payment({**leg("fees", "shop", 9), "up_to": True}, total="9")):
        for method in ("payment.simulate", "payment.batch"):
            await node.call(method, {"mode": "independent", "items": [one]})


async def settings(tour, node):
    restores = {"restores": True, "restores_unapproved": True}
    await node.call("currency.create", {"code": "JPY", "scale": 0})
    await opened(node, "kept", tier="gold", **NOTE)
    await erase(node, await opened(node, "gone", **NOTE))
    await erase(node, await node.call("account.update", {"id": "shop", **NOTE}))
    await node.call("account.open", credit_params("pack"))
    parent = tour.watch(await user(node, "parent", ["ann"], role="pay", may=["rate"], rate=0))
    await parent.call("user.create", user_params("parent:bot", role="read", rate=100))
    await parent.call("mandate.create", {
        "id": "parent:m", "holder": "parent:bot", "debit": "ann", "credit": "shop",
        "currency": "EUR", "max": "5", "per": "day", "until": FEBRUARY, **restores})
    bot = tour.watch(await node.connect())
    await bot.call("session.login", {"key": key_of("parent:bot")})
    await bot.refused(CREATE, payment("ann", "shop", 6), "limit_exceeded")
    await bot.refused("user.list", {}, "not_allowed")
    await tour.watch(await node.connect()).call("session.login", {"key": key_of("parent")})
    await rule(node, "gold", 5, debit="kept", tier="gold", exempt_forced=True, counts_forced=True,
               counts_all_tiers=True, **restores)
    await rule(node, "receives", 5, each="credit", debit="*", credit="kept",
               **{"except": ["fees"]})
    for method, params in (
            ("account.update", {"id": "pack", "expires_at": FEBRUARY}),
            ("account.update", {"id": "fees", "state": "frozen", "overdraft": "1", "tier": "a",
                                **NOTE}),
            ("mandate.update", {"id": "parent:m", "max": "4", "until": JANUARY}),
            ("mandate.list", {}), ("mandate.end", {"id": "parent:m"}),
            ("rule.list", {"account": "kept"}),
            ("rule.update", {"id": "gold", "max": "4", "counts_forced": False}),
            ("rule.end", {"id": "gold"}),
            ("key.create", {"user": "parent", "fingerprint": "ab" * 32, "until": JANUARY}),
            ("key.end", {"user": "parent", "number": 1}),
            ("user.update", {"id": "parent", "role": "pay", "accounts": ["shop"], "frozen": True,
                             "rate": 5, "may": ["freeze"]}),
            ("period.set", {"closed_before": "2100-01-01T00:00:00Z", "window_seconds": 5,
                            "zone": "UTC", "future_seconds": 5, "date_expiries": True}),
            ("access.set", {"closed": True})):
        await node.call(method, params)
    for change in ({"state": "closed"}, {"state": "frozen", "if_seq": 1}):
        await node.client.refused("account.update", {"id": "ann", **change})


async def reads(node):
    for method in ("currency.list", "user.list", "account.list", "period.get", "ledger.info",
                   "cluster.status", "cluster.clock", "cluster.clients", "cluster.upgrade"):
        await node.call(method)
    for method, params in (
            ("account.get", {"id": "ann", "at": JANUARY}), ("account.list", {"at": JANUARY}),
            ("account.sum", {"currency": "EUR", "at": JANUARY}), ("ledger.digest", {"at": JANUARY}),
            ("account.statement", {"id": "ann", "effective_before": JANUARY,
                                   "with_metadata": True, "with_expiring": True}),
            ("payment.list", {"account": "ann", "to": JANUARY}),
            ("event.list", {"to": JANUARY, "limit": 1000}), ("ledger.totals", {"before": START}),
            ("event.subscribe", {"from": JANUARY}), ("event.unsubscribe", {"subscription": 1}),
            ("cluster.lead", {"node": 1})):
        await node.call(method, params)


def fields_of_the_manual():
    """The names in each table column whose heading ends in "field"."""
    for path in Path(TREE, "docs/reference/methods").glob("*.md"):
        for table in re.findall(r"(?:^\|.*\n)+", path.read_text(encoding="utf-8"), re.MULTILINE):
            for head, *cells in zip(*(row.split("|") for row in table.splitlines())):
                if head.strip().endswith("field"):
                    yield from re.findall(r"`(\w+)`", "".join(cells))


@case()
async def each_appears_in_real_output(run):
    async with programme(run) as node:
        tour = Tour(json.loads(Path(TREE, "docs/openrpc.json").read_text(encoding="utf-8")))
        await node.call("user.create", user_params("root", role="admin"))
        await tour.watch(node.client).call("session.login", {"key": key_of("root")})
        await node.call("rpc.discover")
        await payments(tour, node, tour.watch(await user(node, "boss", ["boss"])))
        await settings(tour, node)
        await reads(node)
    documented = {field for name, schema in tour.results.items()
                  for field in tour.documented(schema, name)}
    excused = {field for field in documented if field.startswith(ELSEWHERE)}
    assert not (lacking := documented - tour.seen - excused), sorted(lacking)
    names = {field.split()[1] for field in documented}
    assert not (unknown := set(fields_of_the_manual()) - names), sorted(unknown)


@case()
async def a_live_event_has_the_reference_of_an_original_that_is_not_written_yet(run):
    async with programme(run) as node:
        old, new = hold(9, reference="old"), hold(9, reference="new")
        await node.pay(old)
        await node.call("account.list")  # waits for the ledger's file
        ann = await user(node, "ann", ["ann"])
        cursor = (await ann.call("event.subscribe"))["cursor"]
        captures = [follow("capture", one, reference=new_id()) for one in (old, new)]
        await node.call("payment.batch", {"mode": "independent", "items": [
            new, *captures, *(follow("refund", one) for one in captures)]})
        await ann.stray(4, 10)
        pushed = [one["params"] for one in ann.strays if one["method"] == "event"]
        assert [one.get("original_reference") for one in pushed] == [None, *["old", "new"] * 2]
        listed = (await ann.call("event.list", {"cursor": cursor}))["events"]
        assert pushed == [{**one, "subscription": 1} for one in listed]
