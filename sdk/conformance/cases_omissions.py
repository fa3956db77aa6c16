"""A missing value that would move more money or leave more rights fails before anything is sent.
The node is never asked, so these cases also hold for a node that would accept the request."""
from world import call, case, failed, new_id, new_key, once_a_language, scripted, value

# method: (a valid request, the fields that must not be null)
NOT_NULL = {
    "account.update": ({"id": "a", "metadata": {}}, "state overdraft tier expires_at"),
    "user.create": ({"id": "u", "role": "read"}, "accounts rate"),
    "user.update": ({"id": "u", "frozen": True}, "role accounts frozen rate may"),
    "key.create": ({"user": "u", "fingerprint": "0" * 64}, "until"),
    "mandate.create": ({"id": "m", "holder": "u", "debit": "a", "max": 5, "per": "day"},
                       "max until"),
    "mandate.update": ({"id": "m"}, "max until"),
    "rule.create": ({"id": "r", "debit": "a", "currency": "EUR", "max": 5, "per": "day"}, "each"),
    "rule.update": ({"id": "r"}, "max counts_forced"),
    "period.set": ({"zone": ""}, "closed_before window_seconds future_seconds date_expiries"),
}
# Java's other setters take a primitive, or an amount, whose null is a NullPointerException.
JAVA_OBJECTS = ("state", "overdraft", "tier", "expires_at", "accounts", "role", "may", "until",
                "closed_before", "conditions", "valid_until", "each")


async def rejected(t, client, one, says):
    """Calls in sequence, because only then does the Java driver report what a call throws."""
    outcome, _ = await client.all([one, call("ledger.info")], 1)
    failed(outcome, "ValueError" if t.target.compiled else "TypeError", says=says)


def payments_with_a_null(t):
    leg = {"debit": t.bank, "credit": t.shop, "amount": 9}
    for name in ("hold_seconds", "use_expiring", "up_to", "conditions", "valid_until"):
        yield name, t.fields(**{name: None})
    for name in ("min", "max", "entries"):
        yield f"conditions[0].{name}", t.fields(conditions=[{"account": t.bank, name: None}])
    for kind in ("refund", "capture"):
        yield "amount", {"id": new_id(), kind: new_id(), "amount": None}
        yield "amounts", {"id": new_id(), kind: new_id(), "amount": 5, "amounts": None}
    yield "total", t.fields(up_to=True, total=None)
    yield "total", {"id": new_id(), "legs": [leg, {**leg, "up_to": True}], "total": None}
    yield "legs[1].up_to", {"id": new_id(), "legs": [leg, {**leg, "up_to": None}]}


@case(quick=True)
async def a_null_that_would_allow_more_sends_nothing(t):
    proxy, client = await t.behind()
    calls = [(name, method, {**fields, name: None})
             for method, (fields, names) in NOT_NULL.items() for name in names.split()]
    for name, fields in payments_with_a_null(t):
        calls.append((name, "payment.create", fields))
        calls += [(f"items[1].{name}", method, {"mode": "atomic", "items": [t.fields(), fields]})
                  for method in ("payment.batch", "payment.simulate")]
    tried = [(name, call(method, fields, raw=True)) for name, method, fields in calls]
    tried += [(name, call(method, fields)) for name, method, fields in calls
              if scripted(t.target) or t.target.language == "java" and (
                  name in JAVA_OBJECTS or "items" in fields)]
    tried += [("total", t.pay(up_to=True, total=None))] * scripted(t.target)
    for (name, one), outcome in zip(tried, await client.all([one for _, one in tried], 1)):
        failed(outcome, "ValueError" if t.target.compiled else "TypeError",
               says=f"{name} " * ("raw" in one) + "must not be")
    assert not proxy.requests
    harmless = t.fields(total=None, legs=None, amounts=None, reference=None)
    value(await client.one(call("payment.create", harmless, raw=t.target.compiled)))


@case(lambda target: once_a_language(target) and not target.python, quick=True)
async def an_explicit_undefined_counts_as_null(t):
    assert await t.script("""
import { Client, newId } from 'payledger'
const client = new Client()
const sale = { id: newId(), debit: process.env.BANK, credit: process.env.SHOP, amount: 5n }
const items = [{ id: newId(), refund: sale.id, amount: undefined }]
for (const attempt of [
  () => client.pay({ ...sale, reference: undefined, total: undefined }),
  () => client.payment.create({ ...sale, id: newId(), hold_seconds: undefined }),
  () => client.payment.batch({ mode: 'atomic', items }),
  () => client.call('payment.simulate', { mode: 'atomic', items }),
  async () => new Client({ key: undefined }),
]) console.log(await attempt().then(() => 'sent', (error) => error.message.split(':')[0]))
""") == ("sent\nhold_seconds must not be undefined\n"
         + "items[0].amount must not be undefined\n" * 2 + "key must not be undefined\n")


@case(lambda target: once_a_language(target) and not target.python, quick=True)
async def an_inherited_field_is_never_dropped(t):
    assert await t.script("""
import { Client, newId } from 'payledger'
const client = new Client()
class Sale {
  id = newId(); debit = process.env.BANK; credit = process.env.SHOP; amount = 5n
  get label() { return 'no field of the protocol' }
  refund() {}
}
const sale = new Sale()
class Refund { id = newId(); refund = sale.id; get amount() { return 1n } }
const hold = Object.assign(Object.create({ hold_seconds: 60 }), new Sale())
for (const attempt of [
  () => client.pay(sale),
  () => client.payment.create(new Refund()),
  () => client.payment.batch({ mode: 'atomic', items: [new Refund()] }),
  () => client.payment.create(hold),
  () => client.pay({ ...new Sale(), metadata: new Refund() }),
]) console.log(await attempt().then(() => 'sent', (error) => error.message.split(',')[0]))
""") == ("sent\namount is inherited\nitems[0].amount is inherited\nhold_seconds is inherited\n"
         "sent\n")


@case(lambda target: target.language != "go")  # Go has no such option
async def a_null_key_selects_no_other(t):
    failed((await t.open(key=None))[1], "ValueError" if t.target.compiled else "TypeError",
           says="key must not be")
    if once_a_language(t.target):
        program = "from payledger import Client\nClient(key='').ledger.info()" \
            if t.target.python else \
            "import { Client } from 'payledger'\nawait new Client({ key: '' }).ledger.info()"
        await t.script(program, PAYLEDGER_KEY=new_key())
        await t.script(program, PAYLEDGER_KEY="")
        program = ("from payledger import Client\ntry: Client()\nexcept ValueError as e: print(e)"
                   if t.target.python else "import { Client } from 'payledger'\n"
                   "try { new Client() } catch (error) { console.log(error.message) }")
        assert "PAYLEDGER_KEY is empty" in await t.script(program, PAYLEDGER_KEY="")


@case(quick=True)
async def a_default_that_would_allow_more_must_be_stated(t):
    (proxy, client), (user, _), (other, _) = await t.behind(), await t.user(), await t.user()
    limit = {"debit": f"{t.prefix}:unused", "currency": "EUR", "max": 5, "per": "day"}
    mandate = {"id": f"{t.prefix}:mandate", "holder": user, **limit}
    rule = {"id": f"{t.prefix}:rule", "approvers": [user, other], "need": 2, **limit}
    for method, fields, name, advice in (
            ("user.create", {"id": t.prefix}, "role", "read, pay"),
            ("mandate.create", mandate, "max", "unlimited"),
            ("mandate.create", mandate, "per", "day, week, month"),
            ("rule.create", rule, "per", "balance"),
            ("rule.create", rule, "need", "several approvers")):
        rest = {key: one for key, one in fields.items() if key != name}
        for raw in ({}, {"raw": True}):
            await rejected(t, client, call(method, rest, **raw), advice)
    assert {one["method"] for one in proxy.requests} == {"ledger.info"}
    assert value(await client.one(call("rule.create", rule)))["need"] == 2
    await t.ledger.ask("rule.end", id=rule["id"])
    free = {"id": mandate["id"], "holder": user, "debit": limit["debit"]}
    typed = {"unlimited": True} if t.target.language == "go" else {"max": "unlimited"}
    for one in (call("mandate.create", {**free, **typed}),
                call("mandate.create", {**free, "max": "unlimited"}, raw=True)):
        assert value(await client.one(one)).get("available") is None
        assert proxy.requests[-1]["params"] == free, proxy.requests[-1]


@case(scripted, quick=True)
async def a_removed_method_names_its_replacements(t):
    client = await t.client()
    for method, says in (("refund", "refund_amount or refund_all"), ("hold", "reserve"),
                         ("capture", "capture_amount or capture_all"), ("raise", "reserve_more")):
        message = (await client.one(call(method, t.fields())))["message"]
        assert message.lower().replace("_", "").endswith("use " + says.replace("_", "")), message
