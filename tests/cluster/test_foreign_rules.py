"""What another ledger's public tests state as rules, walked here: foreign_rules.txt has the table
and its grammar, docs/guides/tigerbeetle-differences.md what came out of it."""
import asyncio
import os
import re

from book import Book, fresh
from client import leg, new_id
from cluster import patient
from harness import HERE, TREE, case

TABLE = os.path.join(HERE, "foreign_rules.txt")
PAGE = os.path.join(TREE, "docs", "guides", "tigerbeetle-differences.md")
# The accounts of a rule, opened where it names them; `nobody` never is.
ACCOUNTS = {
    "alice": {}, "bob": {}, "carol": {}, "shop": {}, "foreign": {},
    "bank": {"overdraft": "unlimited"},
    "cash": {"normal": "debit"},
}
DONE = {"pay": "posted", "hold": "held", "capture": "posted", "release": "released"}
INTEGERS = {"hold_seconds", "limit"}
HOLD_SECONDS = 600


class Rule:
    """A row of the table; `why` is None where the rule holds."""

    def __init__(self, text):
        self.text = text
        self.steps = []
        self.why = None


def read_rules():
    rules = []
    with open(TABLE, encoding="utf-8") as file:
        for line in file.read().splitlines():
            text = line.strip()
            if not text or text.startswith("#"):
                continue
            if not line.startswith(" "):
                rules.append(Rule(text))
            elif text.startswith("differs: "):
                rules[-1].why = text.removeprefix("differs: ")
            else:
                rules[-1].steps.append(text)
    assert all(rule.steps for rule in rules), "a rule that nobody walks"
    return rules


class Walk:
    """The steps of one rule, with accounts and payments of its own."""

    def __init__(self, client, book, other):
        self.client = client
        self.book = book
        self.other = other
        self.ids = {}  # of the names in the table: payments have capitals
        self.seqs = {}  # by ids

    def id(self, name):
        if name not in self.ids:
            self.ids[name] = new_id() if name.isupper() else fresh(f"{name}-")
        return self.ids[name]

    async def run(self, rule):
        words = set(re.findall(r"\w+", " ".join(rule.steps)))
        for name in ACCOUNTS.keys() & words:
            book = self.other if name == "foreign" else self.book
            await self.client.call("account.open", {
                "id": self.id(name), "currency": book.currency, **ACCOUNTS[name]})
        chain = []
        for step in [*rule.steps, ""]:
            if step.startswith("& "):
                chain.append(step.removeprefix("& "))
                continue
            if chain:
                await self.chain(chain)
                chain = []
            if step:
                await self.step(step)

    async def step(self, step):
        left, _, wanted = step.partition(" ->")
        words = left.split()
        if "." in words[0]:
            self.judge(step, await self.client.reply(words[0], self.fields(words)), wanted)
        elif words[1:] == ["ends"]:
            await self.ends(self.id(words[0]))
        elif words[0].endswith(":"):
            await self.look(step, words[0].removesuffix(":"), words[1:])
        else:
            reply = await self.client.reply("payment.create", self.payment(words))
            self.judge(step, reply, wanted or DONE[words[1]])

    def fields(self, words):
        """Those that a step gives by their names: account=alice, limit=5, to=P."""
        fields = {}
        for name, value in (word.split("=") for word in words if "=" in word):
            if value in ACCOUNTS or value.isupper():
                value = self.id(value)
            fields[name] = (int(value) if name in INTEGERS else
                            value == "true" if name == "up_to" else
                            self.seqs[value] if name in ("from", "to", "at") else value)
        return fields

    def payment(self, words):
        """The params of `P pay alice shop 5, bob shop 5` or `C capture H 5`."""
        name, verb, *rest = (word.rstrip(",") for word in words if "=" not in word)
        params = {"id": self.id(name)}
        if verb in ("pay", "hold"):
            legs = [leg(self.id(debit), self.id(credit), amount)
                    for debit, credit, amount in zip(rest[::3], rest[1::3], rest[2::3])]
            params.update(legs[0] if len(legs) == 1 else {"legs": legs})
        else:
            params.update({verb: self.id(rest[0])}, **({"amount": rest[1]} if rest[1:] else {}))
        if verb == "hold":
            params["hold_seconds"] = HOLD_SECONDS
        return {**params, **self.fields(words)}

    async def chain(self, steps):
        """An atomic batch."""
        halves = [step.partition(" ->") for step in steps]
        reply = await self.client.call("payment.batch", {
            "mode": "atomic", "items": [self.payment(left.split()) for left, _, _ in halves]})
        for (left, _, wanted), row in zip(halves, reply["results"]):
            self.judge(left, row, wanted or DONE[left.split()[1]])

    def judge(self, step, reply, wanted):
        """`wanted`: a code, a status or `replayed`, and facts about it; or all rows of a list."""
        outcome, *facts = wanted.split() or [""]
        got = reply["error"]["data"] if "error" in reply else reply["result"]
        if "id" in got and "seq" in got:
            self.seqs[got["id"]] = got["seq"]
        if "payments" in got or "lines" in got:
            said = " ".join([row["id"] for row in got.get("payments", ())] +
                            [f"{row['payment']} {row['posted']}" for row in got.get("lines", ())])
            outcome = " ".join(self.ids.get(word, word) for word in wanted.split())
            facts = []
        elif "error" in reply:
            said = got["code"]
        else:
            state = got.get("status") or got.get("state", "ok")
            said = "replayed" if got.get("replayed") else state
        assert said == outcome, f"{step}: {said}, {got}"
        self.compare(step, got, facts)

    def compare(self, step, got, facts):
        assert len(facts) % 2 == 0, f"{step}: facts are pairs of a name and a value"
        for name, value in zip(facts[::2], facts[1::2]):
            value = self.ids.get(value, value)
            assert str(got.get(name)) == value, f"{step}: {name} is {got.get(name)}, {got}"

    async def look(self, step, name, facts):
        """`alice: posted 5` or `P: status posted amount 5`."""
        method = "payment.get" if name.isupper() else "account.get"
        got = await self.client.call(method, {"id": self.id(name)})
        self.compare(step, {**got, **got.get("legs", [{}])[0]}, facts)

    async def ends(self, one):
        """Waits for the end of a hold."""
        for _ in range(int(patient(200))):
            if (await self.client.call("payment.get", {"id": one}))["status"] == "expired":
                return
            await asyncio.sleep(0.05)
        raise AssertionError("the hold does not end")


@case(60)
async def each_rule_is_as_the_table_says(run):
    cluster = await run.started()
    clients = [await run.client(cluster, number) for number in cluster.nodes]
    book, other = await Book.make(clients[0]), await Book.make(clients[0])
    rules = read_rules()
    outcomes = await asyncio.gather(
        *(Walk(clients[at % len(clients)], book, other).run(rule) for at, rule in enumerate(rules)),
        return_exceptions=True)
    problems = [f"{rule.text}\n    {outcome!r}"
                for rule, outcome in zip(rules, outcomes) if outcome]
    assert not problems, f"{len(problems)} of {len(rules)}:\n" + "\n".join(problems)
    run.note(f"{len(rules)} rules, {sum(rule.why is None for rule in rules)} hold")


@case()
async def the_page_says_what_the_table_says(_run):
    rules = read_rules()
    with open(PAGE, encoding="utf-8") as file:
        page = file.read()
    wanted = [f"| {rule.text} | {rule.why} |" for rule in rules if rule.why]
    assert re.findall(r"^\| [^|]+ \| [^|]+ \|$", page, re.MULTILINE)[1:] == wanted, \
        "the page's table should be:\n" + "\n".join(wanted)
