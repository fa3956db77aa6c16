"""Amounts, payment ids and API keys."""
from __future__ import annotations

import hashlib
import os
import re
import secrets
import time
import uuid

SCALE_MAX = 18
UUID_TEXT = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")


def is_integer(value: object) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


def _check_scale(scale: int) -> None:
    if not is_integer(scale):
        raise TypeError(f"scale must be an int, not {type(scale).__name__}")
    if not 0 <= scale <= SCALE_MAX:
        raise ValueError(f"scale must be from 0 to {SCALE_MAX}, not {scale}")


def parse_amount(text: str, scale: int) -> int:
    """Converts text to minor units, and never rounds: `parse_amount("19.99", 2)` is 1999."""
    _check_scale(scale)
    if not isinstance(text, str):
        raise TypeError(f"the amount must be a str such as '19.99', not {type(text).__name__}")
    if not re.fullmatch(r"-?[0-9]+(\.[0-9]+)?", text):
        raise ValueError(f"{text!r} is not a decimal amount such as '19.99'")
    whole, _, decimals = text.partition(".")
    decimals = decimals.rstrip("0")
    if len(decimals) > scale:
        raise ValueError(f"{text} has more than {scale} decimals")
    return int(whole + decimals.ljust(scale, "0"))


def format_amount(amount: int, scale: int) -> str:
    """Converts minor units to decimal text: `format_amount(1999, 2)` is "19.99"."""
    _check_scale(scale)
    if not is_integer(amount):
        raise TypeError(f"the amount must be an int of minor units, not {type(amount).__name__}")
    digits = str(abs(amount)).rjust(scale + 1, "0")
    text = f"{digits[:-scale]}.{digits[-scale:]}" if scale else digits
    return f"-{text}" if amount < 0 else text


def new_id() -> str:
    """Creates a payment id (UUIDv7). Store it before paying, and reuse it for every retry."""
    now = f"{time.time_ns() // 1_000_000:012x}"
    random = os.urandom(10)
    rest = random.hex()
    return f"{now[:8]}-{now[8:]}-7{rest[1:4]}-{'89ab'[random[0] >> 6]}{rest[5:8]}-{rest[8:]}"


def id_from(namespace: str | uuid.UUID, name: str) -> str:
    """Derives a payment id (UUIDv5) from a name, for callers that cannot store an id.

    Keep the namespace private: anyone who can guess an id can consume it. A refused id stays
    refused, so put an attempt number in the name ("order:7:1") and give the payment a reference.
    """
    if not isinstance(namespace, (str, uuid.UUID)) or not isinstance(name, str):
        raise TypeError("the namespace must be a str or UUID, and the name a str")
    if not UUID_TEXT.fullmatch(str(namespace)):
        raise ValueError("the namespace must be a UUID")
    return str(uuid.uuid5(uuid.UUID(str(namespace)), name))


def new_key() -> tuple[str, str]:
    """Creates an API key and its fingerprint, which `user.create` and `key.create` take."""
    key = "plk1_" + secrets.token_urlsafe(32)
    return key, hashlib.sha256(key.encode()).hexdigest()
