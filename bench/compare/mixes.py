"""Atomic batches that combine costly features, for bench/costly and bench/fair."""

import contextlib
import datetime
import hashlib
import http.client
import json
import random
import time
import uuid
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from . import limits

Item = dict[str, Any]
FULL, LEGS_MAX, MESSAGE_BYTES_MAX, JSON_VALUES_MAX = 8192, 64, 4 << 20, 524_288
CALLS_PER_ARRAY, CALLERS = 64, 8
TIMEOUT_S, RETRY_S = 120, 0.05
PREPARED_WORK = 100_000  # Mix.work() of one preparing batch, so that it does not time out
AMOUNT, DAY_S = 10 ** 6, 86_400
DAYS_BACK = {"one": 30, "month": 30, "decades": 50 * 365}
EXPIRED = {"valid_until": "2000-01-01T00:00:00Z"}
REFUSALS: dict[str, tuple[Item, str]] = {  # what a payment adds, and the code that it gets
    "refused": (EXPIRED, "payment_expired"), "differs": ({}, "original_differs"),
    "conflict": ({"reference": "taken"}, "reference_conflict")}
TOO_LARGE = ("batch_too_large", "too_many_items")
OWNER = "app"
ON_HOLDS = ("capture", "collect", "release", "lower", "raise")
ACTIONS = ("pay", "hold", "sweep", "refund", *ON_HOLDS)
RULES: dict[str, dict[str, Any]] = {
    "payment": {"per": "payment"}, "daily": {}, "restoring": {"restores": True},
    "approvers": {"approvers": [f"approver-{number}" for number in range(8)], "need": 1},
    "uncovering": {}, "receiving": {"each": "credit", "restores": True},
    "balance": {"each": "credit", "per": "balance"},
    "excepting": {"each": "credit", "per": "balance",
                  "except": [f"{OWNER}:{'x' * 48}:none{number}:*" for number in range(8)]}}


class Mix(NamedTuple):
    """The items of a batch, and the ledger that they meet."""
    action: str = "pay"  # `collect` is a full capture by the holder of the mandates
    items: int = FULL  # at most
    legs: int = 1
    payers: int = FULL
    payees: int = 1
    split: bool = False  # each leg has its own payer
    credit: bool = False  # all legs but one come from expiring accounts
    rules: int = 0
    rule: str = "restoring"
    mandates: int = 0  # restoring ones, of each delegated user
    delegates: int = 1  # who raise each hold in turn
    long: bool = False  # account ids and patterns, and the owner has eight patterns
    raises: int = 0  # of each hold, before the batch
    lowerings: int = 0
    shared: bool = False  # all items have one original, or resend one payment
    dates: str = ""  # a key of DAYS_BACK; with `one`, all items have the same
    reference: bool = False  # long, and slow to normalize
    aborted: bool = False  # by the first item; other legs name accounts that do not exist
    conditions: bool = False
    metadata: int = 0  # bytes
    resend: str = ""  # posted, pending, refused, mismatch, conflict or differs
    results: str = "all"

    def __str__(self) -> str:
        return ",".join(f"{name}={value}" for name, value in self._asdict().items()
                        if value != self._field_defaults[name]) or "action=pay"

    def follows(self) -> bool:
        return self.action in ("refund", *ON_HOLDS)

    def sender(self) -> str:
        by_owner = not self.mandates or self.action in ("capture", "release", "lower")
        return OWNER if by_owner else f"{OWNER}:0"

    def work(self) -> int:
        """A rough measure of the time that one payment takes."""
        return self.legs * (8 + self.rules + self.mandates) + self.metadata // 64


# The batches that stopped a cluster before atomic batches had a cap.
STOPPING = {
    "mandate-lowerings": Mix("lower", payers=1, mandates=64, shared=True),
    "dated-legs": Mix(items=1000, legs=64, split=True, dates="decades"),
    "dated-captures": Mix("capture", items=590, legs=64, split=True, mandates=64, delegates=16,
                          raises=16, dates="decades")}
SPREAD = Mix(legs=8, payers=4 * FULL, payees=FULL, split=True)
HEAVY = SPREAD._replace(action="capture", long=True, metadata=4080)
# The costliest accepted batches that bench/costly has found.
COSTLIEST = {
    "wide-refunds": HEAVY._replace(action="refund", metadata=0),
    "wide-captures": HEAVY._replace(payers=1024, payees=1024, metadata=0),
    "raised-captures": HEAVY._replace(legs=1, split=False, metadata=0, rules=1, raises=10)}


def key_of(user: str) -> str:
    return limits.KEY[:5] + hashlib.sha256(user.encode()).hexdigest()[:42] + "A"


def encode(message: object) -> bytes:
    return json.dumps(message, separators=(",", ":")).encode()


def request(method: str, params: object) -> Item:
    return {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}


def message_share(body: bytes) -> float:
    """Above 1, the body is too large for a message. Keys count as JSON values."""
    values = body.count(b",") + body.count(b'":')
    return max(len(body) / MESSAGE_BYTES_MAX, values / JSON_VALUES_MAX)


def failures(reply: Item) -> set[str]:
    """The error codes in the response to a batch."""
    result = reply.get("result", {})
    return {one["error"]["data"]["code"]
            for one in (reply, *result.get("results", ()), *result.get("refused", ()))
            if "error" in one}


class Books:
    """Prepares a ledger for one mix, and makes its batches."""

    def __init__(self, address: str, admin_key: str, mix: Mix) -> None:
        self.address, self.admin_key, self.mix = address, admin_key, mix
        self.chance = random.Random(1)
        self.prefix = f"{OWNER}:" + ("x" * 48 + ":" if mix.long else "")
        self.payers = max(1, mix.payers // mix.legs) if mix.credit else mix.payers
        self.holders = [key_of(f"{OWNER}:{number}")
                        for number in range(mix.delegates if mix.mandates else 0)]
        self.originals: list[str] = []  # that no posted batch has used
        self.known: list[Item] = []  # to resend
        self.wide = self.new_id()  # the payment that a refusal names
        self.accounts_open()
        self.users_create()
        covered = self.prefix + ("none:*" if mix.rule == "uncovering" else "*")
        self.call(limits.rule(f"rule-{number}", self.prefix + "*", covered, **RULES[mix.rule])
                  for number in range(mix.rules))

    def post(self, body: bytes, key: str) -> Any:
        headers = {"Authorization": f"Bearer {key}"} if key else {}
        link = http.client.HTTPConnection(self.address, timeout=TIMEOUT_S)
        with contextlib.closing(link):
            link.request("POST", "/v1", body, {"Content-Type": "application/json", **headers})
            return json.load(link.getresponse())

    def call(self, calls: Iterable[limits.Call], key: str = "") -> None:
        def call_from(first: int) -> None:
            body = encode(requests[first:first + CALLS_PER_ARRAY])
            for reply in self.post(body, key or self.admin_key):
                assert "result" in reply, reply

        requests = [request(*one) for one in calls]
        with ThreadPoolExecutor(CALLERS) as pool:
            list(pool.map(call_from, range(0, len(requests), CALLS_PER_ARRAY)))

    def record(self, items: Sequence[Item], key: str = "", refusal: str = "") -> None:
        """Sends the items in independent batches, and waits for the budgets."""
        size = max(1, min(500, PREPARED_WORK // self.mix.work()))
        for first in range(0, len(items), size):
            body = encode(request("payment.batch", {"mode": "independent", "results": "refused",
                                                    "items": items[first:first + size]}))
            deadline = time.monotonic() + TIMEOUT_S
            while codes := failures(self.post(body, key or self.admin_key)) - {refusal}:
                assert codes <= {"overloaded", "unknown"} and time.monotonic() < deadline, codes
                time.sleep(RETRY_S)

    def commit(self) -> None:
        """A list makes the node commit what it has applied."""
        self.call([("payment.list", {"account": "source", "limit": 1})])

    def new_id(self) -> str:
        return str(uuid.UUID(int=self.chance.getrandbits(128), version=4))

    def payer(self, number: int) -> str:
        return f"{self.prefix}a{number % self.payers}"

    def payee(self, number: int) -> str:
        return f"{self.prefix}b{number % self.mix.payees}"

    def accounts_open(self) -> None:
        mix = self.mix
        payers = [self.payer(number) for number in range(self.payers)]
        self.call([("currency.create", {"code": "EUR", "scale": 2})])
        self.call(("account.open", {"id": one, "currency": "EUR", "overdraft": "unlimited"})
                  for one in ("source", *payers, *map(self.payee, range(mix.payees))))
        credits = {f"{main}:{number}": main for main in payers if mix.credit
                   for number in range(mix.legs - 1)}
        self.call(("account.open", {"id": one, "currency": "EUR", "main": main,
                                    "pays": self.prefix + "*", "expires_to": "source",
                                    "expires_at": "2200-01-01T00:00:00Z"})
                  for one, main in credits.items())
        funds = dict.fromkeys(payers if mix.action == "sweep" else (), limits.HIGH)
        self.record([{"id": self.new_id(), "debit": "source", "credit": one, "amount": amount}
                     for one, amount in (funds | dict.fromkeys(credits, "1")).items()])
        self.record([{"id": self.wide, "reference": "taken", "legs": [
            {"debit": self.payer(leg), "credit": self.payee(leg), "amount": "1"}
            for leg in range(LEGS_MAX)]}])

    def users_create(self) -> None:
        def user(name: str, role: str) -> limits.Call:
            return "user.create", {"id": name, "role": role, "accounts": patterns, "fingerprint":
                                   hashlib.sha256(key_of(name).encode()).hexdigest()}

        # An account differs from the first seven patterns only near their end.
        patterns = [f"{self.prefix[:-2]}{last}:*" for last in ("0123456" if self.mix.long else "")]
        patterns.append(self.prefix + "*")
        self.call([user(OWNER, "pay"),
                   *(user(one, "read") for one in RULES["approvers"]["approvers"])])
        holders = [f"{OWNER}:{number}" for number in range(len(self.holders))]
        self.call((user(one, "read") for one in holders), key_of(OWNER))
        self.call(("user.update", {"id": one, "rate": 0}) for one in holders)
        self.call((("mandate.create", limits.limit(f"{one}:{number}", patterns[-1], patterns[-1],
                                                   holder=one, restores=True))
                   for one in holders for number in range(self.mix.mandates)), key_of(OWNER))

    def payment(self, number: int, action: str) -> Item:
        mix = self.mix
        first = number * mix.legs
        legs: list[Item] = [
            {"debit": self.payer(first + leg if mix.split and not mix.credit else number),
             "credit": self.payee(first + leg), "amount": str(AMOUNT),
             **({"up_to": True} if action == "sweep" else {})}
            for leg in range(1 if mix.credit else mix.legs)]
        item: Item = {"id": self.new_id(), **(legs[0] if len(legs) == 1 else {"legs": legs})}
        if mix.credit:
            item["use_expiring"] = True
        if action == "hold":
            item["hold_seconds"] = DAY_S
        if mix.conditions:
            named = dict.fromkeys(leg[side] for leg in legs for side in ("debit", "credit"))
            item["conditions"] = [{"account": one, "min": f"-{limits.HIGH}"} for one in named][:8]
        if mix.metadata:
            item["metadata"] = {f"{key:04}": "abcdef" for key in range(mix.metadata // 16)}
        return item

    def follower(self, original: str, action: str) -> Item:
        item: Item = {"id": self.new_id(), action.replace("collect", "capture"): original}
        amount = str(AMOUNT if action == "raise" else 1)
        if action in ("capture", "lower", "raise") or (action == "refund" and self.mix.shared):
            item["amount" if self.mix.credit else "amounts"] = (
                amount if self.mix.credit else [amount] * self.mix.legs)
        return item

    def originals_make(self, count: int) -> None:
        mix, senders = self.mix, self.holders or [self.admin_key]
        made = [self.payment(number, "hold" if mix.action in ON_HOLDS else "pay")
                for number in range(len(self.originals), count)]
        self.record(made, senders[0])
        ids = [one["id"] for one in made]
        for turn, key in enumerate(senders):
            self.record([self.follower(one, "raise") for one in ids
                         for _ in range(turn, mix.raises, len(senders))], key)
        self.record([self.follower(one, "lower") for one in ids for _ in range(mix.lowerings)])
        self.originals += ids

    def new_items(self, numbers: range) -> list[Item]:
        mix = self.mix
        if mix.follows():
            self.originals_make(1 if mix.shared else numbers.stop)
        items = [self.follower(self.originals[0 if mix.shared else number], mix.action)
                 if mix.follows() else self.payment(number, mix.action) for number in numbers]
        now = datetime.datetime.now(datetime.UTC)
        for item in items if mix.dates else ():
            span = DAYS_BACK[mix.dates] * DAY_S
            back = span if mix.dates == "one" else self.chance.randrange(span)
            item["effective_at"] = f"{now - datetime.timedelta(seconds=back):%FT%TZ}"
        for item in items if mix.reference and not mix.follows() else ():
            item["reference"] = item["id"][-12:] + "\u01d6" * 40
        if mix.aborted:
            for leg in (leg for item in items[1:] for leg in item.get("legs", [item])):
                leg |= {side: f"{self.chance.getrandbits(20):05x}" for side in ("debit", "credit")}
                leg["amount"] = "1"
            items[0] |= EXPIRED
        return items

    def known_make(self, count: int) -> None:
        """Records payments with the outcome that the mix resends."""
        def rules_set(amount: str) -> None:
            self.call(("rule.update", {"id": f"rule-{number}", "max": amount})
                      for number in range(self.mix.rules if resend == "pending" else 0))

        resend = self.mix.resend
        items = self.new_items(range(len(self.known), count))
        more, refusal = REFUSALS.get(resend, ({}, ""))
        items = [{"id": one["id"], "capture": self.wide} if resend == "differs" else one | more
                 for one in items]
        rules_set("0")
        self.record(items, key_of(self.mix.sender()), refusal)
        rules_set(limits.HIGH)
        self.known += [{"id": one["id"], "release": self.wide} if resend == "mismatch" else one
                       for one in items]

    def batch(self, size: int, aborted: bool = False) -> bytes:
        """If the last item aborts the batch, the next batch can use the same originals."""
        mix = self.mix
        if mix.resend:
            self.known_make(1 if mix.shared else size)
            items = self.known * size if mix.shared else self.known[:size]
        else:
            items = self.new_items(range(size))
            items[-1] |= EXPIRED if aborted else {}
            del self.originals[:0 if aborted or mix.shared else size]
        return encode(request("payment.batch",
                              {"mode": "atomic", "results": mix.results, "items": items}))

    def padded(self, size: int) -> bytes:
        """Repeats the items of a batch that is too large, until they fill a message."""
        body = self.batch(size, aborted=True)
        message = json.loads(body)
        count = min(self.mix.items, int(size / message_share(body)))
        items = message["params"]["items"]
        items += [items[number % size] | ({} if self.mix.resend else {"id": self.new_id()})
                  for number in range(size, count)]
        return encode(message)

    def send(self, body: bytes, starting: Callable[[], None] = lambda: None) -> bool:
        """Returns False if the batch is too large. Calls `starting` before each attempt."""
        if message_share(body) > 1:
            return False
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            starting()
            codes = failures(self.post(body, key_of(self.mix.sender())))
            if codes != {"overloaded"}:
                break
            assert time.monotonic() < deadline, "the batch stays overloaded"
            time.sleep(4 * RETRY_S)
        expected = {"batch_aborted", "payment_expired", *TOO_LARGE}
        assert self.mix.resend or codes <= expected, codes
        return codes.isdisjoint(TOO_LARGE)

    def post_largest(self, send: Callable[[bytes], bool]) -> int:
        """Posts the largest batch that `send` accepts, to within 3 %, and returns its size."""
        mix = self.mix
        low, high = 0, mix.items + 1
        # Earlier payments take long to prepare, so such batches grow from a small size.
        size = min(8, mix.items) if (mix.follows() or mix.resend) and not mix.shared else mix.items
        while high - low > max(1, low // 32) or (high > mix.items > low):
            low, high = (size, high) if send(self.batch(size, aborted=True)) else (low, size)
            size = min(2 * low, mix.items) if high > mix.items else (low + high) // 2
        if low < mix.items:
            send(self.padded(high))
        while not send(self.batch(low)):  # a batch that posts can read more than an aborted one
            low -= 1 + low // 32
        return low
