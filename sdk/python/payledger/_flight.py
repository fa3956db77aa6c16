"""The retry rules. A flight carries calls until all have ended; the clients do the I/O for it."""
from __future__ import annotations

import itertools
import logging
import random
import re
import time

from ._call import Call, retry_after
from ._json import Fields, decode
from ._settings import Settings
from ._steering import Steering, with_floor
from ._transport import ACCESS_CLASS, Attempt, Failure, is_general_delay, is_reply

ATTEMPT_SECONDS = 2.0
ATTEMPT_SECONDS_MAX = 64.0
POLL_SECONDS = 10.0
BACKOFF_SECONDS = 0.05
BACKOFF_SECONDS_MAX = 1.0
GENERATION_SECONDS_MIN = 0.25  # so that a stream of errors causes few handshakes
REQUESTS_MAX = 64  # in flight, not counting coalesced payments and polls
WARNINGS_MAX = 100  # different ones in the life of a client
# How a node that expects TLS answers a request without it.
HANG_UP = re.compile(r"(?im)^  (http|ws):.*(closed|reset|disconnected|broken pipe)")

logger = logging.getLogger("payledger")
_random = random.SystemRandom()  # independent of the application's seed, and of fork


class Route(Steering):
    """The nodes of a client, and the one that is in use."""

    def __init__(self, settings: Settings) -> None:
        super().__init__(settings)
        self.generation = 0
        self.renewable_at = time.monotonic()
        self.answered: set[str] = set()  # the nodes that have ever replied
        # For each method, the latest error that delayed all its calls, and when it came.
        self.delays: dict[str, tuple[float, Fields]] = {}
        self.warned: set[str] = set()
        self.ids = itertools.count(1)
        # The latest failure of each node that has not served a request since.
        self.failures: dict[str, Failure] = {}

    def move_on(self, attempt: Attempt) -> None:
        with self.lock:
            if self.turn == attempt.turn:
                self.fail_over()
        # Behind a load balancer, only a new connection can reach another node.
        if self.generation == attempt.generation and time.monotonic() >= self.renewable_at:
            self.generation += 1
            self.renewable_at = time.monotonic() + GENERATION_SECONDS_MIN

    def blame(self, attempt: Attempt, failure: Failure) -> None:
        self.failures[attempt.url] = failure
        self.move_on(attempt)

    def note_delay(self, call: Call, error: Fields) -> None:
        self.delays[call.method] = time.monotonic(), error

    def warn(self, message: str) -> None:
        if message not in self.warned and len(self.warned) < WARNINGS_MAX:
            self.warned.add(message)
            logger.warning("%s", message)

    def give_up(self, call: Call, reason: str) -> None:
        failures = self.failures.copy()
        lines = "".join(f"\n  {url}: {failure}" for url, failure in failures.items())
        if not self.answered and HANG_UP.search(lines):
            lines += "\n  If the nodes use TLS, use https or wss, and set ca for a private CA."
        call.give_up(reason + lines, next(reversed(failures.values()), None))

    def expire(self, call: Call) -> None:
        if call.done():
            return
        if call.flight:
            call.flight.leave(call, True)
        # A call that got no reply of its own was held up by what the calls before it got.
        when, error = self.delays.get(call.method, (0.0, None))
        if call.last is None and error and when >= call.deadline - call.timeout:
            call.last = {**error, "data": dict(error["data"])}
        queued = "" if call.flight else " (it was queued behind other calls)"
        self.give_up(call, f"no final answer within {call.timeout:g} s{queued}")


class Flight:
    """Use: while `plan` gives an attempt, make it, pass its outcome to `land`, and wait."""

    def __init__(self, route: Route, calls: list[Call]) -> None:
        self.route = route
        self.calls = calls
        self.attempt: Attempt | None = None
        self.seconds = ATTEMPT_SECONDS
        self.backoff = BACKOFF_SECONDS
        self.lost = 0  # transport failures in a row
        self.hopeless: set[str] = set()
        for call in calls:
            call.flight = self

    def plan(self) -> Attempt | None:
        now = time.monotonic()
        for call in self.calls:
            if call.deadline <= now:
                self.route.expire(call)
        self.calls = [call for call in self.calls if not call.done()]
        if not self.calls:
            return None
        route, poll = self.route, self.calls[0].poll
        with route.lock:
            turn, floor, id_ = route.turn, route.floor_of(self.calls[0]), next(route.ids)
        method, params = self.request()
        body = b'{"jsonrpc":"2.0","id":%d,"method":"%s","params":%s}' % (
            id_, method.encode(), with_floor(params, floor) if floor else params)
        self.attempt = Attempt(route.nodes[turn % len(route.nodes)], turn, route.generation, id_,
                               body, poll, max(self.seconds, POLL_SECONDS if poll else 0), floor)
        if self.calls[0].unrepeatable:
            self.attempt.patience = ATTEMPT_SECONDS_MAX
        return self.attempt

    def timed_out(self, attempt: Attempt) -> Failure:
        attempt.abandoned = attempt.timed_out = True
        self.seconds = min(2 * self.seconds, ATTEMPT_SECONDS_MAX)
        seconds = attempt.seconds + attempt.patience * attempt.sent
        return Failure(f"{attempt.silence()} within {seconds:g} s")

    def land(self, attempt: Attempt, outcome: Fields | Failure) -> float:
        """Applies the outcome of an attempt. Returns the seconds to wait before the next one."""
        self.attempt = None
        route, wait = self.route, 0.0
        if not isinstance(outcome, Failure):
            route.observe(attempt, self.calls[0], outcome)
        try:
            failure = outcome if isinstance(outcome, Failure) else self.judge(outcome)
        except (AttributeError, RecursionError, TypeError, ValueError):
            failure = Failure("the reply is malformed")
        self.hopeless.discard(attempt.url)
        if failure:
            route.blame(attempt, failure)
            route.delays.clear()
            for call in self.calls:
                if attempt.sent:
                    call.suspect()
                call.last = None
            # A proxy that has worked may answer anything while no node is ready.
            if failure.permanent and attempt.url not in route.answered:
                self.hopeless.add(attempt.url)
            self.lost += 1
            if self.lost % len(route.nodes) == 0:
                wait = BACKOFF_SECONDS
        else:
            route.answered.add(attempt.url)
            route.failures.pop(attempt.url, None)
            self.lost = 0
            for call in self.calls:
                if call.last:
                    code = call.last["data"]["code"]
                    failure = Failure(f"{call.last['message']} ({code})")
                    route.failures[attempt.url] = failure
                    if is_general_delay(call.last):
                        route.note_delay(call, call.last)
                    if code != "overloaded":
                        route.move_on(attempt)
                    else:
                        route.overloaded()
                    if not call.done():
                        wait = max(wait, retry_after(call.last), BACKOFF_SECONDS)
        self.calls = [call for call in self.calls if not call.done()]
        if not self.calls:
            return 0.0
        if self.calls[0].unrepeatable and self.calls[0].doubt:
            route.give_up(self.calls[0], "no final answer, and a retry could undo a later change")
            return 0.0
        if len(self.hopeless) == len(route.nodes) or self.calls[0].once:
            for call in self.calls:
                route.give_up(call, "no node accepts the request")
            return 0.0
        if wait:
            wait = max(wait, self.backoff) * (1 + _random.random() / 2)
            self.backoff = min(2 * self.backoff, BACKOFF_SECONDS_MAX)
        logger.info("retrying %s in %.2f s; %s: %s",
                    self.calls[0].method, wait, attempt.url, failure)
        return wait

    def leave(self, call: Call, timed_out: bool) -> None:
        """A call stops waiting. The request goes on as long as another call waits for it."""
        shared = any(other is not call and not other.done() for other in reversed(self.calls))
        attempt = self.attempt
        if attempt and (shared or attempt.sent):
            call.suspect()
        if shared:
            return
        if attempt:
            attempt.abandoned, attempt.timed_out = True, timed_out
            if timed_out:  # else a client with short deadlines would never leave a stalled node
                self.route.blame(attempt, Failure(f"{attempt.silence()} before the deadline"))
        self.interrupt()

    def interrupt(self) -> None:
        """Stops the current attempt or wait. The synchronous client has nothing to stop."""

    def request(self) -> tuple[str, bytes]:
        return self.calls[0].method, self.calls[0].params

    def judge(self, reply: Fields) -> Failure | None:
        """Gives a reply to the calls. Returns a failure if the reply cannot be used."""
        call = self.calls[0]
        if call.method == "payment.batch" and "error" not in reply:
            items = reply["result"].get("results") or reply["result"].get("refused") or []
            errors = [item["error"] for item in items if is_reply(item) and "error" in item]
            # An item that lacks permission now may have been posted by the attempt that was lost.
            unsettled = [error for error in errors if error["data"].get("retryable")] or [
                error for error in errors if call.doubt and error.get("code") == ACCESS_CLASS]
            if unsettled:
                call.suspect()  # the other items may have been executed
                reply = {"error": unsettled[0]}
        self.deliver(call, reply)
        return None

    def deliver(self, call: Call, reply: Fields) -> None:
        call.last = None
        if "error" in reply:
            call.refuse(decode(reply["error"]))
        else:
            result = reply["result"]
            if result.get("provisional") is True and call.warns:
                self.route.warn(f"{call.method}: {result.get('warning')}")
            call.end(result if call.method == "rpc.discover" else decode(result), None)
