"""What a request says of a payment, and what an answer says that was asked for."""

import json
import re
from typing import NamedTuple, Optional

FOLLOWERS = ("capture", "release", "refund", "raise", "lower")  # kinds that name an earlier payment

_TIME = re.compile(r"(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))?Z\Z")


def time_ns(text):
    """Nanoseconds since 1970 of an RFC 3339 time in Z; leap seconds do not occur."""
    year, month, day, hour, minute, second, fraction = _TIME.match(text).groups()
    years = int(year) - (int(month) <= 2)
    era_day = (years % 400) * 365 + (years % 400) // 4 - (years % 400) // 100
    days = years // 400 * 146097 + era_day
    days += (153 * ((int(month) + 9) % 12) + 2) // 5 + int(day) - 1 - 719468
    seconds = days * 86400 + int(hour) * 3600 + int(minute) * 60 + int(second)
    return seconds * 1_000_000_000 + int((fraction or "").ljust(9, "0"))


class Leg(NamedTuple):
    debit: str
    credit: str
    amount: int
    currency: Optional[str]


class Fields(NamedTuple):
    """What a payment says beside its id; two requests are the same if these are equal, but for
    valid_until: the first one stands."""

    legs: tuple  # none where it follows another payment, whose legs count
    valid_until: Optional[int]
    effective_at: Optional[int]
    reference: Optional[str]
    metadata: Optional[str]
    hold_seconds: Optional[int] = None
    follows: Optional[str] = None  # one of FOLLOWERS
    original: Optional[str] = None
    amounts: Optional[tuple] = None  # for each leg of the original; None: all that is left


def payment_fields(params):
    """The Fields of the params of payment.create, or of a batch's item."""
    follows = next((kind for kind in FOLLOWERS if kind in params), None)
    amounts = None
    if follows and ("amount" in params or "amounts" in params):
        amounts = tuple(int(a) for a in params.get("amounts") or (params["amount"],))
    legs = () if follows else _legs(params.get("legs") or (params,))
    return _fields(params, legs, params.get("hold_seconds"), follows,
                   params[follows].lower() if follows else None, amounts)


def stored_fields(row, asked):
    """What payment.get shows of a payment, as Fields to be compared with those of a request. Some
    it doesn't tell: whether amounts were left out, and for how long a refused hold was asked."""
    kind, hold_seconds, amounts = row.get("kind"), None, None
    if kind == "hold":
        hold_seconds = asked.hold_seconds
        if "ends_at" in row:
            hold_seconds = (time_ns(row["ends_at"]) - time_ns(row["time"])) // 1_000_000_000
    if kind in FOLLOWERS:
        if asked.amounts is not None:
            amounts = tuple(int(leg["amount"]) for leg in row["legs"])
            amounts = (sum(amounts),) if len(asked.amounts) == 1 else amounts
        return _fields(row, (), None, kind, row["original"], amounts)
    legs = _legs(row["legs"])
    if row.get("use_expiring"):
        legs = (legs[-1]._replace(amount=sum(leg.amount for leg in legs)),)
    return _fields(row, legs, hold_seconds, None, None, None)


def _legs(legs):
    return tuple(Leg(leg["debit"], leg["credit"], int(leg["amount"]), leg.get("currency"))
                 for leg in legs)


def _fields(row, legs, hold_seconds, follows, original, amounts):
    return Fields(
        legs,
        time_ns(row["valid_until"]) if "valid_until" in row else None,
        time_ns(row["effective_at"]) if "effective_at" in row else None,
        row.get("reference"),
        json.dumps(row["metadata"], sort_keys=True) if row.get("metadata") else None,
        hold_seconds, follows, original, amounts)
