"""Chooses the node of a client. sdk/conformance/cases_steering.py states the rule."""
from __future__ import annotations

import contextlib
import math
import random
import threading
import time

from ._call import Call
from ._json import Fields, dumps, loads
from ._settings import Settings
from ._survey import Reading, Survey, in_uwsgi_master
from ._transport import Attempt

REPLIES_MIN = 10  # before the first measurement, so that a short program has none
INTERVAL_SECONDS_MIN = 2.0
INTERVAL_SECONDS_MAX = 30.0
PAUSE_SECONDS_MAX = 300.0
OVERLOAD_SECONDS = 60.0
MARGIN_SECONDS = 0.002

_random = random.SystemRandom()  # independent of the application's seed, and of fork


class Steering:
    def __init__(self, settings: Settings) -> None:
        self.settings, self.nodes = settings, settings.nodes
        self.steers = len(self.nodes) > 1 and not settings.in_order
        # Only grows, so that attempts which fail together move the client once.
        self.turn = 0 if settings.in_order else _random.randrange(len(self.nodes))
        self.home = self.turn  # where failover alone would have put the client
        self.lock = threading.RLock()
        self.clock = time.monotonic
        self.survey: Survey | None = None
        self.readings = [Reading() for _ in self.nodes]
        self.due = self.measured_at = self.moved_at = self.paused_until = -math.inf
        self.interval = self.pause = INTERVAL_SECONDS_MIN
        self.writes = self.moved = False
        self.replies = 0
        self.term = self.seq = 0  # the highest in any reply
        self.floor = 0  # the highest seq from the nodes that the client has moved away from
        self.reached: dict[str, int] = {}  # the floor that each method has had a result for

    def observe(self, attempt: Attempt, call: Call, reply: Fields) -> None:
        """Learns from a reply, and starts a measurement if one is due."""
        if not self.steers:
            return
        state = reply["error"]["data"] if "error" in reply else reply["result"]
        seq, term = (one if type(one) is int else 0 for one in map(state.get, ("seq", "term")))
        with self.lock:
            now = self.clock()
            self.seq = max(self.seq, seq)
            if attempt.turn != self.turn and self.moved:
                self.floor = max(self.floor, seq)
            elif attempt.floor and "error" not in reply:
                self.reached[call.method] = attempt.floor
            if state.get("code") == "overloaded":
                self.overloaded()
            if term > self.term:
                self.term, self.interval = term, INTERVAL_SECONDS_MIN
                self.due = min(self.due, self.measured_at + INTERVAL_SECONDS_MIN)
            if call.write and not self.writes:
                self.writes, self.due = True, self.due if self.survey else now
            self.replies += 1
            if self.replies >= REPLIES_MIN and not self.survey and not state.get("retryable") and \
                    now >= max(self.due, self.paused_until) and not in_uwsgi_master():
                self.measured_at, self.due = now, now + self.interval * _random.uniform(0.75, 1)
                self.interval = min(4 * self.interval, INTERVAL_SECONDS_MAX)
                # The call has its reply, so it must not fail if no thread can be created.
                with contextlib.suppress(Exception):
                    self.survey = Survey(self.settings)

    def collect(self) -> None:
        """Acts on a measurement that has ended."""
        if self.survey:
            with self.lock:
                if (survey := self.survey) and survey.done():
                    self.survey = None
                    if not survey.stopped and self.measured_at >= self.paused_until:
                        self.aim(self._choose(survey.readings))

    def _choose(self, readings: list[Reading]) -> int:
        trips, here = [], self.turn % len(readings)
        for new, old in zip(readings, self.readings):
            new.names = old.names if len(old.names) > 1 else new.names | old.names
            new.opaque |= len(new.names) > 1  # a load balancer
            trips.append(min(new.trip, old.trip))
        self.readings = readings
        ready = [at for at, one in enumerate(readings) if one.trip < math.inf and not one.opaque]
        if readings[here].opaque or not ready:
            return here
        best = min(trips[at] for at in ready)
        leaders = [at for at in ready if self.writes and readings[at].leads]
        margin = MARGIN_SECONDS + best / 8
        near = [at for at in {*ready, here} if trips[at] - best <=
                margin * (2 if at == here else 1) * (2 if at in leaders else 1)]
        near = [at for at in near if at in leaders] or near
        return here if here in near else _random.choice(near)

    def overloaded(self) -> None:
        with self.lock:
            self.paused_until = max(self.paused_until, self.clock() + OVERLOAD_SECONDS)
            count, node = len(self.nodes), self.home
            while node != self.turn % count and self.readings[node].trip == math.inf:
                node = (node + 1) % count
            self.aim(node)

    def fail_over(self) -> None:
        now, count = self.clock(), len(self.nodes)
        if self.home == self.turn % count:
            self.home = (self.home + 1) % count
        self.turn += 1
        if now - self.moved_at > INTERVAL_SECONDS_MAX:
            self.pause = INTERVAL_SECONDS_MIN
        elif self.moved:
            self.pause = min(2 * self.pause, PAUSE_SECONDS_MAX)
        if self.measured_at > -math.inf:
            self.paused_until = max(self.paused_until, now + self.pause)
        self.moved, self.due = False, now
        self.term = self.seq = self.floor = 0  # the ledger may have been restored
        self.aim(self.turn % count)

    def aim(self, node: int) -> None:
        """Moves at once, because blocking calls that overlap have no order."""
        if steps := (node - self.turn) % len(self.nodes):
            self.turn += steps
            self.moved, self.moved_at, self.floor, self.reached = True, self.clock(), self.seq, {}

    def floor_of(self, call: Call) -> int:
        return 0 if call.write or self.reached.get(call.method, 0) >= self.floor else self.floor

    def close(self) -> None:
        self.steers = False
        if survey := self.survey:
            survey.stop()


def with_floor(params: bytes, floor: int) -> bytes:
    """Makes a stale or min_seq read include `floor`. Invalid parameters stay as they are."""
    fields = loads(params.decode())
    if type(fields.get("from")) is int and fields["from"] > floor:
        return params  # with min_seq, event.list would wait for that seq
    stale, least = fields.pop("stale", None), fields.get("min_seq")
    if stale is True and least is None or \
            stale is None and type(least) is int and 0 <= least < floor:
        return dumps({**fields, "min_seq": floor}).encode()
    return params
