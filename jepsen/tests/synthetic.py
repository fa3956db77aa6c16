"""Histories without a cluster: the model behind simulated nodes, in virtual time, from a seed.

Every kind of operation and of fault occurs: concurrent clients, lost answers, retries, batches,
stale replicas, registers, sessions, holds and what ends them, refunds, accounts that change, reads
of the past, a fault with and one without a majority, and the final reads.
"""

import heapq
import itertools
import json
import os
import random

from answers import EPOCH_NS, account_row, digest_at, iso, payment_answer, payment_events, read
from jepsen.consumers import WANDERER, WAYS
from jepsen.fields import payment_fields
from jepsen.history import classify
from jepsen.model import Ledger

NODES = ["n1", "n2", "n3"]
MS = 1_000_000
TYPES = {"create-currency": "currency.created", "open-account": "account.opened",
         "update-account": "account.updated", "upgrade": "cluster.upgraded"}
LATE_MS = 300  # so long after its time the leader comes to the end of a hold


class Synthetic:
    """records and settings of one run; `threads` clients, about `operations` in the main phase.
    holds: the part of the operations that hold money, or follow a payment. ledger: the class whose
    rules the cluster follows."""

    def __init__(self, seed, operations=1500, threads=8, accounts=6, registers=4,
                 think_ms=20, faults=True, holds=0.12, ledger=Ledger):
        self.random = random.Random(seed)
        self.records, self.now = [], 0
        self.leader_ledger = ledger()
        self.log, self.stamps = [], {}
        self.replicas = {node: [ledger(), 0] for node in NODES}
        self.term, self.leader, self.stalled_until = 1, "n1", 0
        self.holds = holds
        self.threads, self.operations, self.think_ms = threads, operations, think_ms
        self.processes = list(range(threads))
        self.events, self.ties = [], itertools.count()
        self.ids, self.attempted = itertools.count(1), {}
        self.sessions = {}
        self.told = {}  # seq -> event
        self.changed = {}  # account -> the seq of its newest change, as far as anybody was told
        self.changing = {}  # account -> params of a change of unknown fate
        self.customers = [f"c{k}" for k in range(accounts)]
        self.registers = [f"reg:{k}" for k in range(registers)]
        self.minority_only = False
        self.windows = itertools.count(1)
        self._setup()
        self._main(faults)
        self._final()
        self.settings = {
            "name": "synthetic", "workload": "transfer", "seed": seed, "nodes": NODES,
            "concurrency": threads, "faults": ["pause", "partition"] if faults else [],
            "rate": 400, "time_limit_s": 10, "started": "2026-11-23T00:00:00Z",
            "command": f"synthetic --seed {seed}", "kernel": "none",
            "versions": {"payledgerd": "none"},
            "require": {"windows_per_fault": 1, "ok_per_kind": 10, "ok_writes_in_window": 5,
                        "forwards_per_node": 0},
        }

    def save(self, directory):
        os.makedirs(directory, exist_ok=True)
        with open(os.path.join(directory, "history.jsonl"), "w", encoding="utf-8") as file:
            file.writelines(json.dumps(record) + "\n" for record in self.records)
        with open(os.path.join(directory, "test.json"), "w", encoding="utf-8") as file:
            json.dump(self.settings, file, indent=1)

    # --- recording

    def _record(self, **fields):
        record = {"index": len(self.records), "time": self.now, **fields}
        self.records.append(record)
        return record

    def _cluster(self, f, value):
        self._record(type="info", process="cluster", f=f, value=value)

    def _nemesis(self, f, **value):
        self._record(type="info", process="nemesis", f=f, value=value)

    def _event(self, seq, kind, **fields):
        self.told[seq] = {"type": kind, **fields, **self.stamps[seq]}

    def _at(self, delay_ms, action):
        when = self.now + int(delay_ms * MS)
        heapq.heappush(self.events, (when, next(self.ties), action))

    def _drain(self):
        while self.events:
            self.now, _, action = heapq.heappop(self.events)
            action()

    # --- the ledger

    def _execute(self, command):
        """On the leader, after the ends that it comes to; each seq gets the stamp of its entry."""
        now = self._log_time()
        due = next((hold for hold in self.leader_ledger.open_holds()
                    if self.leader_ledger.payments[hold].ends_ns + LATE_MS * MS <= now), None)
        if due is not None:
            self._step(lambda l: l.expire(due, now))
            return self._execute(command)
        return self._step(command)

    def _step(self, command):
        before = self.leader_ledger.seq
        outcome = command(self.leader_ledger)
        self.log.append((self.leader_ledger.seq, command))
        for seq in range(before + 1, self.leader_ledger.seq + 1):
            self.stamps[seq] = {"seq": seq, "term": self.term, "time": iso(self.now)}
        return outcome

    def _state(self, node, params):
        """The ledger that a read on this node sees."""
        replica = self.replicas[node]
        newest = len(self.log)
        if params.get("stale"):
            target = min(newest, replica[1] + self.random.randint(0, 30))
        elif "min_seq" in params:
            target = replica[1]
            while target < newest and (not target or self.log[target - 1][0] < params["min_seq"]):
                target += 1
        else:
            target = newest
        while replica[1] < target:
            self.log[replica[1]][1](replica[0])
            replica[1] += 1
        return replica[0]

    def _perform(self, f, params, node):
        """(result, error) as the cluster gives it at this moment."""
        if f == "transfer":
            identity, fields, now = params["id"], payment_fields(params), self._log_time()
            outcome = self._execute(lambda l: l.create_payment(identity, fields, now))
            return payment_answer(self.leader_ledger, self.stamps, identity, outcome)
        if f == "batch":
            return self._batch(params), None
        if f == "create-currency":
            outcome = self._execute(lambda l: l.create_currency(params["code"], params["scale"]))
            return {**params, **self.stamps[self.leader_ledger.seq],
                    "replayed": outcome.replayed}, None
        if f == "upgrade":
            outcome = self._execute(lambda l: l.raise_level(params["to"]))
            return {"level": self.leader_ledger.level, **self.stamps[self.leader_ledger.seq],
                    "replayed": outcome.replayed}, None
        if f == "open-account":
            self._execute(lambda l: l.open_account(params))
            return {**account_row(self.leader_ledger, params["id"]),
                    **self.stamps[self.leader_ledger.seq], "replayed": False}, None
        if f == "update-account":
            return self._update(params)
        return read(self._state(node, params), self.stamps, f, params, self.attempted)

    def _update(self, params):
        outcome = self._execute(lambda l: l.update_account(params))
        row = account_row(self.leader_ledger, params["id"])
        stamp = self.stamps[self.leader_ledger.seq]
        if outcome.code == "updated":
            return {**row, **stamp, "replayed": outcome.replayed}, None
        return None, {"code": outcome.code, "retryable": False, "recorded": False,
                      "changed_seq": row["changed_seq"], **stamp}

    def _log_time(self):
        return EPOCH_NS + self.now

    def _batch(self, params):
        items = [(item["id"], payment_fields(item)) for item in params["items"]]
        now = self._log_time()
        if params["mode"] == "atomic":
            outcomes = self._execute(lambda l: l.atomic(items, now))
        else:
            outcomes = [self._execute(lambda l, i=i, f=f: l.create_payment(i, f, now))
                        for i, f in items]
        results = []
        for item, outcome in zip(params["items"], outcomes):
            result, error = payment_answer(self.leader_ledger, self.stamps, item["id"], outcome)
            if outcome.code == "batch_aborted" and outcome.seq is not None:
                self._event(outcome.seq, "payment.refused", id=item["id"], error={"data": error})
            results.append({"result": result} if error is None else
                           {"error": {"code": -32010, "message": "", "data": error}})
        return {"results": results, **self.stamps[self.leader_ledger.seq]}

    # --- clients

    def _call(self, thread, f, params, node, phase, then=None, session=None):
        process = self.processes[thread]
        begun = {"process": process, "f": f, "value": params, "node": node, "phase": phase}
        if session is not None:
            begun["session"] = session
        self._record(type="invoke", **begun)
        draw = self.random
        answered = {}

        def finish():
            kind = classify(f, **answered)
            answer = {name: value for name, value in answered.items() if value is not None}
            self._record(**{**begun, "type": kind}, **answer)
            if kind == "info":
                self.processes[thread] += self.threads
            if then:
                then(answered)

        def effect():
            lost = self.now < self.stalled_until or self.minority_only
            if lost and draw.random() < 0.2:
                answered.update(result=None, error={"code": "no_leader", "retryable": True,
                                                    "recorded": False})
            elif self.minority_only:
                answered.update(result=None, error={"code": "timeout"})
                self._at(300, finish)
                return
            elif lost:
                self._at((self.stalled_until - self.now) / MS + draw.random() * 20, effect)
                return
            else:
                fate = draw.random()
                if phase == "main" and fate < 0.004:
                    answered.update(result=None, error={"code": "timeout"})
                    self._at(300, finish)
                    return
                result, error = self._perform(f, params, node)
                answered.update(result=result, error=error)
                if f in TYPES and result and not result["replayed"]:
                    self._event(result["seq"], TYPES[f], **params)
                if phase == "main" and fate > 0.992 and f in ("transfer", "batch"):
                    answered.update(result=None, error={"code": "closed"})
            self._at(draw.expovariate(1) + 0.2, finish)

        self._at(draw.expovariate(1) + 0.2, effect)

    def _payment(self, debit=None, credit=None):
        identity = f"00000000-0000-4000-8000-{next(self.ids):012x}"
        one, other = self.random.sample(self.customers + ["bank"], 2)
        amount = str(self.random.randint(1, 60))
        params = {"id": identity, "debit": debit or one, "credit": credit or other,
                  "amount": amount}
        if debit is None:
            shape = self.random.random()
            if shape < 0.1:
                params["currency"] = "EUR"
            elif shape < 0.2:
                params = {"id": identity, "legs": [
                    {"debit": one, "credit": other, "amount": amount},
                    {"debit": "bank", "credit": one, "amount": "5", "currency": "EUR"}]}
            elif shape < 0.3:
                params["reference"] = f"ref {self.random.randint(1, 400)}"
            elif shape < 0.4:
                params["valid_until"] = iso(self.now + self.random.randint(0, 4) * MS)
        self.attempted[identity] = params
        return params

    def _next(self, thread):
        draw = self.random.random()
        node = self.random.choice(NODES)
        mode = {}
        if self.random.random() < 0.2:
            mode = {"stale": True}
        if self.random.random() < self.holds:
            return "transfer", self._hold_or_follow(), node, None
        if draw < 0.08:
            return (*self._look_back(thread), node, None)
        if draw < 0.30:
            return "transfer", self._payment(), node, None
        if draw < 0.36 and self.attempted:
            known = dict(self.random.choice(list(self.attempted.values())[-200:]))
            if self.random.random() < 0.3 and "amount" in known:
                known["amount"] = str(int(known["amount"]) + 1)
            return "transfer", known, node, None
        if draw < 0.42:
            items = [self._payment() for _ in range(self.random.randint(1, 5))]
            return "batch", {"mode": self.random.choice(["atomic", "independent"]),
                             "items": items}, node, None
        if draw < 0.55:
            key = self.random.choice(self.registers)
            sides = ["bank", key] if self.random.random() < 0.6 else [key, "bank"]
            return "transfer", self._payment(*sides), node, None
        if draw < 0.65:
            return "read-account", {"id": self.random.choice(self.registers)}, node, None
        if draw < 0.80:
            session = f"s{thread}"
            if self.random.random() < 0.4:
                return "transfer", self._payment(), node, session
            params = {"id": self.random.choice(self.customers)}
            if session in self.sessions:
                params["min_seq"] = self.sessions[session]
            return "read-account", params, node, session
        if draw < 0.86:
            return "read-account", {"id": self.random.choice(self.customers), **mode}, node, None
        if draw < 0.90 and self.attempted:
            return "read-payment", {"id": self.random.choice(list(self.attempted)), **mode}, \
                node, None
        if draw < 0.94:
            return "list-accounts", {"limit": 1000, **mode}, node, None
        if draw < 0.97:
            return "list-payments", {"account": self.random.choice(self.customers), "limit": 10,
                                     **mode}, node, None
        return "totals", mode, node, None

    def _hold_or_follow(self):
        params = self._payment(*self.random.sample(self.customers, 2))
        if self.random.random() < 0.5 or len(self.attempted) < 50:
            params["hold_seconds"] = self.random.choice((1, 1, 3600))
            return params
        kind = self.random.choice(("capture", "capture", "release", "refund", "refund"))
        recent = [p for p in list(self.attempted.values())[-300:-1]
                  if "reg:" not in p.get("debit", "") + p.get("credit", "")]
        fitting = [p for p in recent if ("hold_seconds" in p) == (kind != "refund")] or recent
        if self.random.random() < 0.6:
            fitting = fitting[-2:]  # several want the same
        params = {"id": params["id"], kind: self.random.choice(fitting)["id"]}
        if kind != "release" and self.random.random() < 0.6:
            params["amount"] = str(self.random.randint(1, 30))
        self.attempted[params["id"]] = params
        return params

    def _look_back(self, thread):
        """(f, params) of a change of an account, or of a read of what was."""
        account = self.customers[thread % len(self.customers)]
        draw, seq = self.random.random(), self.random.randint(1, self.leader_ledger.seq)
        if draw < 0.4 and thread < len(self.customers):
            if account not in self.changing:
                what = {"state": self.random.choice(("open", "frozen"))} if draw < 0.3 else \
                    {"overdraft": str(self.random.randint(0, 200))}
                self.changing[account] = {"id": account, **what, "if_seq": self.changed.get(
                    account, self.leader_ledger.accounts[account].opened_seq)}
            return "update-account", self.changing[account]
        if draw < 0.5:
            return "list-payments", {"status": "held", "limit": 10}
        if draw < 0.6:
            return "list-payments", {"original": self.random.choice(list(
                self.leader_ledger.payments))}
        if draw < 0.7:
            return "list-accounts", {"at": seq, "limit": 1000}
        if draw < 0.8:
            return "read-account", {"id": account, "at": seq}
        return "statement", {"id": account, "from": max(0, seq - 20), "to": seq}

    def _client(self, thread):
        if self.operations <= 0:
            return
        self.operations -= 1
        f, params, node, session = self._next(thread)

        def then(answered):
            answer = answered.get("result") or answered.get("error")
            if f == "update-account" and "changed_seq" in answer:
                self.changed[params["id"]] = answer["changed_seq"]
                del self.changing[params["id"]]
            if session is not None and "seq" in answer:
                self.sessions[session] = max(self.sessions.get(session, 0), answer["seq"])
            self._at(self.random.expovariate(1 / self.think_ms), lambda: self._client(thread))

        self._call(thread, f, params, node, "main", then, session)

    # --- the course of the run

    def _sequential(self, calls, phase):
        """One after the other, on thread 0."""
        pending = iter(calls)

        def following(_=None):
            call = next(pending, None)
            if call is not None:
                self._call(0, *call, phase, following)

        following()
        self._drain()

    def _setup(self):
        calls = [("create-currency", {"code": "EUR", "scale": 2}, "n1"),
                 ("open-account", {"id": "bank", "currency": "EUR", "overdraft": "unlimited"},
                  "n2"),
                 ("upgrade", {"to": 2}, "n1"), ("upgrade", {"to": 2}, "n2")]
        for k, identity in enumerate(self.customers + self.registers):
            params = {"id": identity, "currency": "EUR"}
            if k % 3 == 1:
                params["overdraft"] = "100"
            calls.append(("open-account", params, "n3"))
        for identity in self.customers:
            calls.append(("transfer", self._payment("bank", identity), "n1"))
        self._sequential(calls, "setup")

    def _main(self, faults):
        self._cluster("phase", "main")
        for node in NODES:
            self._cluster("node-start", {"node": node, "pid": 100 + int(node[1])})
        for thread in range(self.threads):
            self._at(self.random.random() * 10, lambda t=thread: self._client(t))
        self._at(1, self._sample)
        if faults:
            span = self.operations * (self.think_ms + 3) / self.threads
            self._at(span * 0.2, lambda: self._fault("pause", True, span * 0.25))
            self._at(span * 0.6, lambda: self._fault("partition", False, span * 0.05))
        self._drain()

    def _sample(self):
        for node in NODES:
            ledger = self.replicas[node][0]
            self._state(node, {"stale": True})
            row = {"id": node, "role": "leader" if node == self.leader else "follower",
                   "term": self.term, "seq": ledger.seq, "digest": digest_at(ledger.seq)}
            self._cluster("status", {"node": node, "ok": True, "leader": self.leader,
                                     "term": self.term, "nodes": [row],
                                     "counters": {"forwards": 5, "snapshots_taken": 1}})
        if self.operations > 0:
            self._at(100, self._sample)

    def _fault(self, fault, majority, span_ms):
        number, before, term = next(self.windows), self.leader, self.term
        common = {"window": number, "fault": fault, "plan": "leader" if majority else "all",
                  "targets": [self.leader] if majority else NODES, "majority": majority,
                  "leader_targeted": True, "leader_before": before, "term_before": term}
        self._nemesis("start-" + fault, stage="before", **common)
        if majority:
            self.stalled_until = self.now + 900 * MS
            self.leader = self.random.choice([n for n in NODES if n != before])
            self.term += 1
        else:
            self.minority_only = True
        self.now += MS
        self._nemesis("start-" + fault, stage="after", **common)
        self._at(span_ms, lambda: self._heal(fault, common))

    def _heal(self, fault, common):
        self._nemesis("stop-" + fault, stage="before", **common)
        self.minority_only = False
        self.term += not common["majority"]
        self._nemesis("stop-" + fault, stage="after", **{
            **common, "effective": True, "proof": "it is a simulation",
            "leader_after": self.leader, "term_after": self.term})

    def _final(self):
        self._cluster("phase", "heal")
        self.now += (1000 + LATE_MS) * MS
        self._execute(lambda l: None)  # what held money for a second has ended
        for node in NODES:
            seq = self._state(node, {}).seq
            self._cluster("digest", {"node": node, "seq": seq, "digest": digest_at(seq)})
        self._cluster("phase", "final")
        calls = [("read-payment", {"id": identity}, self.random.choice(NODES))
                 for identity in self.attempted]
        calls += [("list-payments", {"account": identity, "limit": 1000}, "n1")
                  for identity in self.customers]
        for node in NODES:
            calls += [("list-accounts", {"limit": 7}, node),
                      ("list-accounts", {"limit": 1000, "cursor": "7"}, node),
                      ("totals", {}, node), ("info", {}, node), ("digest", {}, node)]
        self._sequential(calls, "final")
        self._consume()
        self._cluster("phase", "end")

    def _consume(self):
        for event in payment_events(self.leader_ledger, self.stamps, self.attempted):
            self.told[event["seq"]] = event
        seqs = sorted(self.told)
        for seq in seqs:
            self._cluster("event", self.told[seq])
        part = len(seqs) // len(WAYS) + 1
        for name in (*NODES, WANDERER):
            for k, way in enumerate(WAYS):
                self._cluster("feed", {
                    "consumer": name, "node": NODES[k] if name == WANDERER else name, "way": way,
                    "seqs": seqs[k * part:(k + 1) * part], "differing": []})
