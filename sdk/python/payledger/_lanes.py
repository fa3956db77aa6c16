"""The asyncio client's queues: a plain one, and one that coalesces payments into batches."""
from __future__ import annotations

import asyncio
import itertools
import math
import time
from collections import deque
from typing import Any, Callable, Coroutine

from ._call import Call
from ._flight import Flight, Route
from ._json import Fields
from ._settings import Settings
from ._steering import INTERVAL_SECONDS_MIN
from ._transport import ACCESS_CLASS, Attempt, Failure, is_general_delay, is_reply, to_failure

PAYMENT_REQUESTS_MAX = 4
BATCH_ITEMS_MAX = 1000
BATCH_BYTES_MAX = 512 << 10
BATCH_LEGS_MAX = 4096  # keeps replies below 4 MiB, above which the node omits balances
RATE_RETRY_MS = 100  # as in the node's own `overloaded`
HOLD_SECONDS = 0.2  # and four round trips
EXTRA_REQUESTS_MAX = 64  # beyond the lanes' limits, to send held calls in their order

Send = Callable[[Attempt], Coroutine[Any, Any, Fields]]


class AsyncRoute(Route):
    """Moves only while no attempt is in flight, so that calls keep their order."""

    def __init__(self, settings: Settings) -> None:
        super().__init__(settings)
        self.target = self.turn
        self.flying = 0  # attempts, except polls
        self.hold: asyncio.TimerHandle | None = None
        self.hold_seconds, self.held_at = 0.0, -math.inf
        self.waiting: list[tuple[Lane, Call | None, int]] = []
        self.wakes = itertools.count()

    def aim(self, node: int) -> None:
        """Holds new calls back for a short time, so that a busy client can move too."""
        repeated = node == self.target and self.clock() < self.held_at + INTERVAL_SECONDS_MIN
        self.target = node
        if not self.flying or node == self.turn % len(self.nodes):
            super().aim(node)
            self._release()
        elif not self.hold and not repeated:
            trip = max((one.trip for one in self.readings if one.trip < math.inf), default=0)
            self.hold_seconds, self.held_at = HOLD_SECONDS + 4 * trip, self.clock()
            self.hold = asyncio.get_running_loop().call_later(self.hold_seconds, self._release)

    def count(self, change: int) -> None:
        self.flying += change
        if not self.flying:
            self.aim(self.target)

    def holds(self, lane: Lane, call: Call, queued: bool) -> bool:
        """Whether a call waits for a move. If so, its lane is resumed afterwards."""
        if not self.hold:
            return False
        self.waiting.append((lane, None if queued else call, lane.wake))
        if call.deadline - time.monotonic() < 2 * self.hold_seconds:
            self._release()
        return True

    def _release(self) -> None:
        if self.hold:
            self.hold.cancel()
            waiting, self.waiting, self.hold = self.waiting, [], None
            waiting.sort(key=lambda one: one[2])  # as they would have been sent without the move
            for number, (lane, run) in enumerate(itertools.groupby(waiting, lambda one: one[0])):
                lane.queue.extend(call for _, call, _ in run if call)
                lane.dispatch(number < EXTRA_REQUESTS_MAX)


class AsyncFlight(Flight):
    route: AsyncRoute
    wake: asyncio.Future[None] | None = None

    def interrupt(self) -> None:
        if self.wake is not None and not self.wake.done():
            self.wake.set_result(None)

    async def run(self, send: Send) -> None:
        while attempt := self.plan():
            task = asyncio.create_task(self._exchange(send, attempt))
            self.route.count(0 if attempt.poll else 1)
            try:
                await self._sleep(attempt.seconds)
                if attempt.patience and attempt.sent and not (attempt.abandoned or task.done()):
                    await self._sleep(attempt.patience)
            finally:
                self.route.count(0 if attempt.poll else -1)
                finished = not task.cancel() and not task.cancelled()
            if attempt.abandoned:
                return
            wait = self.land(attempt, task.result() if finished else self.timed_out(attempt))
            if wait:
                await self._sleep(wait)

    async def _exchange(self, send: Send, attempt: Attempt) -> Fields | Failure:
        try:
            return await send(attempt)
        except Exception as error:
            return to_failure(error)
        finally:
            if self.attempt is attempt:
                self.interrupt()

    async def _sleep(self, seconds: float) -> None:
        loop = asyncio.get_running_loop()
        self.wake = loop.create_future()
        timer = loop.call_later(seconds, self.interrupt)
        try:
            await self.wake
        finally:
            timer.cancel()


class Lane:
    def __init__(self, route: AsyncRoute, send: Send, slots: float) -> None:
        self.route = route
        self.send = send
        self.slots = slots
        self.queue: deque[Call] = deque()
        self.tasks: set[asyncio.Task[None]] = set()
        self.extras: set[asyncio.Task[None]] = set()  # the tasks without a slot
        self.scheduled = False
        self.wake = 0  # the number of its latest wake-up among those of all lanes

    def add(self, call: Call) -> None:
        self._schedule()
        if not self.route.holds(self, call, False):
            self.queue.append(call)

    def take(self) -> AsyncFlight | None:
        while self.queue:
            call = self.queue.popleft()
            if not call.done():
                return AsyncFlight(self.route, [call])
        return None

    def _schedule(self) -> None:
        if not self.scheduled:
            self.scheduled, self.wake = True, next(self.route.wakes)
            asyncio.get_running_loop().call_soon(self._wake)

    def _wake(self) -> None:
        self.scheduled = False
        self.route.collect()
        if not (self.queue and self.route.holds(self, self.queue[0], True)):
            self.dispatch(False)

    def dispatch(self, extra: bool) -> None:
        """Starts flights for the queue. With `extra`, the first one needs no slot."""
        # A flight keeps its slot through its retries.
        while (extra or len(self.tasks) - len(self.extras) < self.slots) and \
                (flight := self.take()):
            task = asyncio.create_task(flight.run(self.send))
            self.tasks.add(task)
            task.add_done_callback(self._release)
            if extra:
                self.extras.add(task)
                extra = False

    def _release(self, task: asyncio.Task[None]) -> None:
        self.tasks.discard(task)
        self.extras.discard(task)
        self._schedule()


class PaymentLane(Lane):
    def __init__(self, route: AsyncRoute, send: Send) -> None:
        super().__init__(route, send, PAYMENT_REQUESTS_MAX)
        self.item_limit = BATCH_ITEMS_MAX
        self.halves: list[list[Call]] = []  # of rejected batches; each is sent by itself

    def take(self) -> AsyncFlight | None:
        calls = self.halves.pop() if self.halves else self._fill()
        return Batch(self, calls) if calls else None

    def _fill(self) -> list[Call]:
        calls: list[Call] = []
        size = legs = 0
        while self.queue and len(calls) < self.item_limit:
            call = self.queue[0]
            if not call.done():
                size += len(call.params) + 1
                legs += call.legs
                if calls and (size > BATCH_BYTES_MAX or legs > BATCH_LEGS_MAX):
                    break
                calls.append(call)
            self.queue.popleft()
        return calls


def _applies_to_every_item(error: Fields) -> bool:
    data = error["data"]
    return data.get("recorded") is not False or error.get("code") == ACCESS_CLASS or \
        is_general_delay(error)


def _rate_error_alone(error: Fields) -> Fields:
    """What a lone payment gets from the rate limit that rejected this batch."""
    data = {"code": "overloaded", "retryable": True, "recorded": False,
            "retry_after_ms": RATE_RETRY_MS}
    return {"message": error["message"].removeprefix("items: "), "data": data}


def _remove_prefix(error: Fields, index: int) -> None:
    """Rewrites the error of an item to what a lone payment would have got."""
    prefix = f"items[{index}]."
    error["message"] = error["message"].removeprefix(prefix)
    if error["data"].get("param"):
        error["data"]["param"] = error["data"]["param"].removeprefix(prefix)


class Batch(AsyncFlight):
    def __init__(self, lane: PaymentLane, calls: list[Call]) -> None:
        super().__init__(lane.route, calls)
        self.lane = lane

    def request(self) -> tuple[str, bytes]:
        if len(self.calls) == 1:
            return super().request()
        items = b",".join(call.params for call in self.calls)
        return "payment.batch", b'{"mode":"independent","results":"all","items":[%s]}' % items

    def judge(self, reply: Fields) -> Failure | None:
        calls, lane, error = self.calls, self.lane, reply.get("error")
        if not error:
            lane.item_limit = min(lane.item_limit + lane.item_limit // 8 + 1, BATCH_ITEMS_MAX)
        if len(calls) == 1:
            return super().judge(reply)
        if not error:
            items = reply["result"].get("results")
            if not isinstance(items, list) or len(items) != len(calls) or \
                    not all(map(is_reply, items)):
                return Failure("the reply to a batch does not match its items")
            for index, item in enumerate(items):
                if "error" in item:
                    _remove_prefix(item["error"], index)
                self.deliver(calls[index], item)
        elif error["data"].get("param") == "items" and \
                error["data"]["code"] in ("overloaded", "too_many_items"):
            lane.item_limit = len(calls) // 2  # the user's rate limit
            self.route.note_delay(calls[0], _rate_error_alone(error))
            lane.queue.extendleft(reversed(self._hand_back()))
        elif _applies_to_every_item(error):
            for call in calls:
                self.deliver(call, {"error": {**error, "data": dict(error["data"])}})
        else:
            # Some item made the whole request invalid. Halving finds it, so only its caller fails.
            rest = self._hand_back()
            lane.halves += filter(None, (rest[len(rest) // 2:], rest[:len(rest) // 2]))
        return None

    def _hand_back(self) -> list[Call]:
        """Removes the open calls from this flight, which then ends."""
        calls, self.calls = [call for call in self.calls if not call.done()], []
        for call in calls:
            call.flight = None
        return calls
