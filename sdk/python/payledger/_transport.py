"""What all transports share. A transport sends one request and returns one reply, or raises."""
from __future__ import annotations

import re
import ssl
from dataclasses import dataclass
from typing import Any

from ._json import Fields, loads

ACCESS_CLASS = -32013  # the JSON-RPC code of errors about keys and permissions
UNAVAILABLE_CLASS = -32014
# How a node rejects a request without reading it. A status alone proves nothing, because a proxy
# can turn the 502 that follows an executed request into any other status.
NODE_REJECTIONS = ("this Host header is not allowed", "this origin is not allowed")
IDLE_SECONDS = 30.0
REPLY_BYTES_MAX = 16 << 20
EXCERPT_LENGTH = 200


class Failure(Exception):
    """An attempt ended without a reply. `permanent`: this node would fail the same way again."""

    def __init__(self, message: str, permanent: bool = False) -> None:
        super().__init__(message)
        self.permanent = permanent


@dataclass
class Attempt:
    url: str
    turn: int
    generation: int  # the transport must not reuse a connection of an earlier one
    id: int
    body: bytes
    poll: bool
    seconds: float
    floor: int = 0  # the seq that this read must include after a move
    patience: float = 0  # the further seconds for a request that is sent and cannot be repeated
    sent: bool = False  # the request may have reached a node
    abandoned: bool = False
    timed_out: bool = False

    def begin(self) -> None:
        """Transports call this once they are connected, just before they send the request."""
        if self.abandoned:
            raise Failure("the attempt was abandoned")
        self.sent = True

    def silence(self) -> str:
        return "no reply" if self.sent else "no connection"


def to_failure(error: BaseException) -> Failure:
    """Keeps only the text of an error: those of aiohttp carry the request's headers."""
    if isinstance(error, Failure):
        return Failure(str(error), error.permanent)
    if isinstance(error, ssl.SSLCertVerificationError):
        reason = getattr(error, "certificate_error", error).verify_message
        return Failure(f"certificate rejected: {reason}; check ca and the host name", True)
    text = excerpt(str(error)) or type(error).__name__
    if re.search(r"(?i)wrong.version.number|record.layer.failure\] record", text):
        return Failure("the node does not use TLS; use http or ws, without ca", True)
    return Failure(text)


def excerpt(text: str) -> str:
    """A short line of foreign text. A proxy's error page may quote the request's headers."""
    text = re.sub(r"plk1_[\w-]*", "[key]", text)[:EXCERPT_LENGTH]
    return re.sub(r"[\s\x00-\x1f\x7f-\x9f]+", " ", text).strip()


def is_reply(value: Any) -> bool:
    """Whether a value has a result, or an error that says what became of the request."""
    if not isinstance(value, dict):
        return False
    if "error" not in value:
        return isinstance(value.get("result"), dict)
    error = value["error"]
    return isinstance(error, dict) and isinstance(error.get("message"), str) and \
        isinstance(error.get("data"), dict) and isinstance(error["data"].get("code"), str)


def is_general_delay(error: Fields) -> bool:
    """Whether an error says that the node takes no such request now, whatever it contains."""
    return bool(error.get("code") == UNAVAILABLE_CLASS and
                error["data"]["code"] != "not_supported_yet")


def parse_reply(text: str) -> Fields | None:
    try:
        value: Fields = loads(text)
    except (ValueError, ArithmeticError, RecursionError):
        return None
    return value if is_reply(value) else None


def status_failure(status: int, body: str = "") -> Failure:
    hint = "redirects are not followed" if 300 <= status < 400 else "not a JSON-RPC reply"
    if status == 421:
        hint = "the node does not answer to this Host; see origins in cluster.conf"
    return Failure(f"HTTP {status}: {excerpt(body) or hint}",
                   300 <= status < 500 and status not in (408, 429))


def read_response(attempt: Attempt, status: int, body: bytes) -> Fields:
    """Interprets a complete HTTP response."""
    text = body.decode(errors="replace")
    reply = parse_reply(text)
    if reply and (reply.get("id") == attempt.id or (reply.get("id") is None and "error" in reply)):
        return reply
    if 400 <= status < 500 and text.startswith(NODE_REJECTIONS):
        attempt.sent = False
    raise status_failure(status, "" if status == 200 else text)
