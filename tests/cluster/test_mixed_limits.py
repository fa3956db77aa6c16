"""The current build and release 0.6.3 decide alike while rules and mandates change.

Nodes keep copies of rules, mandates and counters. A node that restarts reads them from its store.
"""
import asyncio
import collections
import copy
import itertools
import random
import time

import costly
from client import Payer, Refused, leg, legs_payment, new_id, payment
from harness import case
from restricted_users import key_of, user_params
from work_cluster import DISPUTE, opened

CREATE = "payment.create"
OLD_NODE = 2
WALLETS = ("ann:a", "ann:b", "bob:a", "bob:b")
TILLS = ("shop:a", "shop:b")
HOLDERS = ("app", "ann:bot")
PERIODS = ("payment", "day", "month", "total")
TIERS = ("", "gold")
LIMITS_MAX = 6  # of each kind at once, since more would refuse nearly every payment
WAVE_REQUESTS = 24  # in flight together, so that changes and payments share log entries
WAVES_MAX = 1000  # only ends a history that never has the required outcomes
# A node that diverges replaces its ledger, so equal digests alone would prove too little.
DIFFERENCE = (DISPUTE, "outcome difference", " differs ", "a different digest")
EXPECTED_NOTICE = "settings_differ"  # the defaults of the two releases differ
# The random requests must have each of these outcomes under each leader.
REQUIRED = {
    *(f"{kind}.{verb} ok" for kind in ("rule", "mandate") for verb in ("create", "update", "end")),
    *(f"{form} {outcome}" for form in ("single", "atomic", "independent", "simulated")
      for outcome in ("posted", "limit_exceeded rule", "limit_exceeded mandate")),
    *(f"{kind} accepted" for kind in ("hold", "raise", "lower", "capture", "release", "refund")),
    "single pending", "payment.approve ok", "payment.reject ok"}


def outcome_of(reply):
    if "error" in reply:
        data = reply["error"]["data"]
        return " ".join([data["code"], *(kind for kind in ("rule", "mandate") if kind in data)])
    result = reply.get("result", reply)
    return result.get("would") or result.get("status") or "ok"


def payer_with_key(cluster, user, node):
    view = copy.copy(cluster)
    view.key = key_of(user)
    return Payer(view, node)


class History:
    """Draws requests, each as (user, method, params), and learns from their replies."""

    def __init__(self, run, cluster):
        users = {"root": {"role": "admin"}, "boss": {"role": "read"},
                 "ann": {}, "bob": {}, "shop": {}, "app": {}}
        for user, more in users.items():
            costly.call(cluster, "user.create", **user_params(user, **more))
        costly.open_all(cluster, [*WALLETS, *TILLS, "app:probe", "probe", "sink"])
        self.payers = {user: payer_with_key(cluster, user, node) for user, node
                       in zip([*users, "ann:bot"], itertools.cycle(cluster.nodes))}
        run.clients += self.payers.values()
        self.numbers = itertools.count()
        self.limits = {"rule": {}, "mandate": {}}  # the creator of each one in force, by its id
        self.holds, self.sales, self.pending = [], [], []  # (sender, id)
        self.seen = collections.Counter()

    async def delegate(self):
        await self.payers["ann"].settle(
            "user.create", user_params("ann:bot", role="read", accounts=["ann:*"]))
        await self.payers["root"].settle("user.update", {"id": "ann:bot", "rate": 0})

    async def ask(self, user, method, params):
        try:
            return {"result": await self.payers[user].settle(method, params)}
        except Refused as refused:
            return {"error": refused.error.error}

    def new_limit(self, kind):
        creator = "root" if kind == "rule" else random.choice(("root", "ann", "bob"))
        owner = random.choice(("ann", "bob")) if creator == "root" else creator
        per = random.choice(PERIODS)
        params = {"id": f"{owner}:{next(self.numbers)}", "currency": "EUR", "per": per,
                  "debit": f"{owner}:{random.choice('**a')}", "max": self.new_max(),
                  "credit": random.choice(("shop:*", "shop:*", "shop:a"))}
        if per != "payment":
            params |= {name: random.random() < 0.6 for name in ("restores", "restores_unapproved")}
        if kind == "mandate":
            return creator, "mandate.create", {**params, "holder": random.choice(HOLDERS)}
        if random.random() < 0.3:
            params |= {"tier": random.choice(TIERS),
                       "counts_all_tiers": per != "payment" and random.random() < 0.5}
        if random.random() < 0.4:
            params["approvers"] = ["boss"]
        if random.random() < 0.2:
            params |= {"debit": "*", "credit": random.choice(("shop:*", "ann:*"))}
        return creator, "rule.create", params

    @staticmethod
    def new_max():
        return str(random.choice((40, 80, 300, 1000)) + random.randrange(20))

    def limit_change(self):
        kind = random.choice(("rule", "mandate"))
        in_force = self.limits[kind]
        if len(in_force) <= random.randrange(LIMITS_MAX):
            return self.new_limit(kind)
        name = random.choice(sorted(in_force))
        if random.random() < 0.5:
            return in_force[name], f"{kind}.update", {"id": name, "max": self.new_max()}
        return in_force.pop(name), f"{kind}.end", {"id": name}

    @staticmethod
    def scope_change():
        """Changes which limits apply: an account's tier, or the accounts that a grantor owns."""
        if random.random() < 0.7:
            return "root", "account.update", {"id": random.choice(WALLETS),
                                              "tier": random.choice(TIERS)}
        return "root", "user.update", {"id": "bob",
                                       "accounts": [random.choice(("bob:*", "bob:*", "bob:a"))]}

    @staticmethod
    def purchases(count, senders=("ann", "bob", *HOLDERS)):
        """A sender, and payments or holds that it would make."""
        user = random.choice(senders)
        wallets = [one for one in WALLETS if user == "app" or one[:3] == user[:3]]
        items = []
        for _ in range(count):
            legs = [leg(random.choice(wallets), random.choice(TILLS), random.randint(10, 70))
                    for _ in range(random.choice((1, 1, 1, 2)))]
            more = {"hold_seconds": 3600} if random.random() < 0.4 and len(legs) == 1 else {}
            items.append(legs_payment(*legs, **more))
        return user, items

    def single(self):
        user, items = self.purchases(1)
        return user, CREATE, items[0]

    def several(self):
        user, items = self.purchases(random.randint(2, 4))
        return user, random.choice(("payment.batch", "payment.batch", "payment.simulate")), {
            "mode": random.choice(("atomic", "independent")), "items": items}

    def linked(self):
        kind = random.choice(("raise", "lower", "capture", "release", "refund"))
        originals = self.sales if kind == "refund" else self.holds
        if not originals:
            return self.single()
        sender, original = chosen = random.choice(originals[-8:])
        params = {"id": new_id(), kind: original}
        if kind != "release":
            params["amount"] = str(random.randint(1, 50 if kind == "raise" else 9))
        if kind == "capture":
            params["keep"] = random.random() < 0.5
        if kind == "release" or params.get("keep") is False:
            originals.remove(chosen)
        return sender if kind == "raise" else "shop", CREATE, params

    def decision(self):
        if not self.pending:
            return self.single()
        return "boss", random.choice(("payment.approve", "payment.reject")), {
            "id": self.pending.pop()[1]}

    def learn(self, user, method, params, reply):
        outcome = outcome_of(reply)
        if method == CREATE:
            self.learn_payment(user, "single", params, reply)
        elif "items" in params and "result" in reply:
            form = "simulated" if method == "payment.simulate" else params["mode"]
            for item, one in zip(params["items"], reply["result"]["results"]):
                self.learn_payment(user, form, item, one)
        else:
            self.seen[f"{method} {'ok' if 'result' in reply else outcome}"] += 1
            if method.endswith(".create") and outcome == "ok":
                self.limits[method.split(".")[0]][params["id"]] = user

    def learn_payment(self, user, form, params, reply):
        outcome = outcome_of(reply)
        self.seen[f"{form} {outcome}"] += 1
        if form == "simulated" or "error" in reply:
            return
        if "legs" not in params:
            self.seen[f"{next(name for name in params if name != 'id')} accepted"] += 1
        elif outcome == "held":
            self.seen["hold accepted"] += 1
            self.holds.append((user, params["id"]))
        elif outcome == "pending":
            self.pending.append((user, params["id"]))
        elif len(params["legs"]) == 1:
            self.sales.append((user, params["id"]))

    async def wave(self, fault=None):
        """fault: is awaited after the first reply, while the other requests are in flight."""
        kinds = {self.limit_change: 4, self.scope_change: 1, self.single: 6, self.several: 5,
                 self.linked: 5, self.decision: 1}
        requests = [draw() for draw in random.choices([*kinds], kinds.values(), k=WAVE_REQUESTS)]
        asked = [asyncio.ensure_future(self.ask(*request)) for request in requests]
        if fault is not None:
            await asyncio.wait(asked, return_when=asyncio.FIRST_COMPLETED)
            await fault()
        for request, reply in zip(requests, await asyncio.gather(*asked)):
            self.learn(*request, reply)

    async def check_changes_apply(self, kind):
        """One payment gets another outcome after each change. No random limit covers it."""
        name = {"id": f"probe:{next(self.numbers)}"}
        exceeded = f"limit_exceeded {kind}"
        debit, more, unlimited = (("app:probe", {}, "posted") if kind == "rule" else
                                  ("probe", {"holder": "app"}, "not_allowed"))
        terms = {"debit": debit, "currency": "EUR", "max": "99", "per": random.choice(PERIODS)}
        for verb, params, wanted in (("create", terms | more, exceeded),
                                     ("update", {"max": "100"}, "posted"),
                                     ("update", {"max": "99"}, exceeded), ("end", {}, unlimited)):
            await self.payers["root"].settle(f"{kind}.{verb}", name | params)
            reply = await self.ask("app", CREATE, payment(debit, "sink", 100))
            assert outcome_of(reply) == wanted, (kind, verb, params, reply)


async def check_no_difference(cluster):
    for number in cluster.nodes:
        for line in cluster.log_text(number).splitlines():
            if EXPECTED_NOTICE not in line:
                assert not any(text in line for text in DIFFERENCE), f"node {number}: {line}"
    assert await cluster.metric_sum("payledger_outcome_differences_total") == 0


def simulated(view, number, items):
    """The day of the node's state, and the results without the members that vary."""
    result = view.post(number, "payment.simulate",
                       {"mode": "independent", "items": items, "stale": True})["result"]
    for one in result["results"]:
        one.pop("ends_at", None)
        one.get("error", {}).get("data", {}).pop("trace", None)
    return result["time"][:10], result["results"]


def check_simulations_agree(cluster, history):
    """A simulation leaves no trace in the digest, so every node runs the same ones."""
    for user in ("ann", "bob", "ann:bot"):
        view, (_, items) = history.payers[user].cluster, history.purchases(16, [user])
        old_day, old = simulated(view, OLD_NODE, items)
        for number in cluster.nodes:
            day, new = simulated(view, number, items)
            past_midnight = len({day, old_day, time.strftime("%F", time.gmtime())}) > 1
            assert new == old or past_midnight, \
                (number, next(pair for pair in zip(new, old) if pair[0] != pair[1]))


async def under_leader(run, cluster, history, leader):
    await cluster.lead(leader)
    history.seen.clear()
    for waves in itertools.count():
        missing = REQUIRED - set(history.seen)
        if waves >= run.rounds(20, 200) and not missing:
            break
        assert waves < WAVES_MAX, f"the history never had: {sorted(missing)}"
        await history.wave()
    for kind in ("rule", "mandate"):
        await history.check_changes_apply(kind)
    await cluster.wait_equal()
    await check_no_difference(cluster)
    check_simulations_agree(cluster, history)
    refusals = sum(count for name, count in history.seen.items() if "limit_exceeded" in name)
    run.notes.append(f"node {leader} leads: {waves * WAVE_REQUESTS} requests, "
                     f"{refusals} payments over a limit")


@case(90)
async def both_releases_decide_alike_while_limits_change(run):
    cluster = await opened(run, old=(OLD_NODE,))
    history = History(run, cluster)
    await history.delegate()

    async def fail_over():
        cluster.kill(1)
        await cluster.wait_leader(but=1)
        cluster.start(1)

    async def restart():
        assert (await cluster.terminate(3, 20))[0] == 0
        cluster.start(3)
    await under_leader(run, cluster, history, 1)
    await history.wave(fail_over)
    await under_leader(run, cluster, history, OLD_NODE)
    await history.wave(restart)
    # Node 3 has just started, and node 1 has applied many entries since its own start.
    await under_leader(run, cluster, history, 3)
