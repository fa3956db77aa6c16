"""One call of the application: its deadline, its doubt, and how it ends. No I/O happens here."""
from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING, Any, Mapping

from ._checks import checked
from ._errors import LedgerError, OutcomeUnknown, Pending, Refused, Unavailable
from ._json import Fields, encode
from ._settings import check_timeout
from ._tables import READS, UPDATES
from ._values import UUID_TEXT

if TYPE_CHECKING:
    from asyncio import Future

PARAMS_BYTES_MAX = (4 << 20) - 256  # the node's message limit, less the envelope
FOLLOW_UP_LEGS = 64  # the most legs that the ledger can fill in
ABOUT_A_PAYMENT = ("payment.create", "payment.get", "payment.approve", "payment.reject")
BOUND_TO_A_CONNECTION = ("session.login", "event.subscribe", "event.unsubscribe")
_is_method = re.compile(r"[A-Za-z0-9_.]+").fullmatch


class Call:
    posts = False  # a result that is not posted raises Pending
    once = False  # fail after the first attempt
    following = False  # it belongs to a follow loop
    doubt = False  # an attempt of this write may have been executed; never reset
    last: Fields | None = None  # the retryable error that the latest attempt got
    flight: Any = None  # the Flight that carries it, once it has left the queue
    waiter: Future[None] | None = None  # what the caller awaits, in the asyncio client
    ended = False
    result: Any = None
    error: LedgerError | None = None

    def __init__(self, method: str, fields: Mapping[str, Any], timeout: float) -> None:
        """Serialises the parameters, once for all attempts."""
        if not _is_method(method):
            raise ValueError(f"{method!r} is not a method name")
        if method in BOUND_TO_A_CONNECTION:
            raise ValueError(f"{method} cannot be called directly; use the option key or follow()")
        self.method, fields = method, checked(method, fields)
        self.warns = fields.get("final") is not False  # about a provisional result
        self.params = encode(fields)
        if len(self.params) > PARAMS_BYTES_MAX:
            raise ValueError(f"{method} has {len(self.params)} bytes of parameters; "
                             "the limit is 4 MiB")
        id_, legs = fields.get("id"), fields.get("legs")
        self.id = str(id_) if id_ is not None and method in ABOUT_A_PAYMENT else None
        if method == "payment.create" and not UUID_TEXT.fullmatch(self.id or ""):
            raise (ValueError if isinstance(id_, str) else TypeError)(
                "id must be a UUID: create one with new_id() and store it before paying")
        self.legs = len(legs) if isinstance(legs, (list, tuple)) else 1
        if any(map(fields.get, ("refund", "capture", "release", "raise", "lower", "use_expiring"))):
            self.legs = FOLLOW_UP_LEGS
        self.write = method not in READS
        # A second execution could undo what another caller has changed since the first.
        self.unrepeatable = method in UPDATES and fields.get("if_seq") is None
        self.poll = method == "event.list" and fields.get("wait") is True
        self.timeout = check_timeout(timeout)
        self.deadline = time.monotonic() + timeout

    def done(self) -> bool:
        return self.ended or (self.waiter is not None and self.waiter.cancelled())

    def end(self, result: Any, error: LedgerError | None) -> None:
        if not self.ended:
            self.ended, self.result, self.error = True, result, error
            if self.waiter is not None and not self.waiter.done():
                self.waiter.set_result(None)

    def outcome(self) -> Any:
        if self.error is not None:
            raise self.error
        if self.posts and self.result["status"] != "posted":
            raise Pending(self.result)
        if self.method in ("mandate.create", "rule.create") and self.result.get("ended"):
            raise Refused(f"{self.result['id']} has ended, and ids cannot be reused: choose a new "
                          "id", "ended", {"retryable": False, "recorded": True})
        return self.result

    def suspect(self) -> None:
        if self.write:
            self.doubt = True

    def refuse(self, error: Fields) -> None:
        """Handles an error reply. The call stays open if it is to be sent again."""
        message, data = error["message"], error["data"]
        code = data["code"]
        if code == "login_required":
            message = "an API key is required: set PAYLEDGER_KEY, or use with_key"
        if not isinstance(data.get("recorded"), bool):
            self.suspect()
        if data.get("retryable"):
            self.last = error
            if retry_after(error) > self.deadline - time.monotonic():
                self._fail(Unavailable(
                    f"{message} ({code}); the node asks for a wait of {retry_after(error):g} s, "
                    "which exceeds the deadline", code, data, self.id))
        elif data.get("recorded") is True or code == "idempotency_mismatch":
            self.end(None, Refused(message, code, data, self.id))
        else:
            self._fail(Refused(message, code, data, self.id))

    def give_up(self, reason: str, cause: BaseException | None) -> None:
        """Ends the call without a final answer."""
        data = self.last["data"] if self.last else {}
        self._fail(Unavailable(f"{self.method} failed: {reason}", data.get("code", "unreachable"),
                               data, self.id, cause))

    def closed(self) -> Unavailable:
        return Unavailable(f"{self.method} failed: the client is closed", "closed", id=self.id)

    def _fail(self, error: LedgerError) -> None:
        """Ends the call with an error that says nothing about its earlier attempts."""
        if self.doubt:
            error = self.unknown(error)
        self.end(None, error)

    def unknown(self, cause: LedgerError) -> OutcomeUnknown:
        subject = f"{self.method} {self.id}" if self.id else self.method
        advice = ("read the current state before you send it again, or pass if_seq to an update"
                  if self.unrepeatable else "send it again unchanged, never with a new id")
        return OutcomeUnknown(f"the outcome of {subject} is unknown; {advice}. Cause: {cause}",
                              cause.code, {"recorded": None}, self.id, cause)


def retry_after(error: Fields) -> float:
    return float(error["data"].get("retry_after_ms") or 0) / 1000
