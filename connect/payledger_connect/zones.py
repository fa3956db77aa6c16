"""Converts between ledger time, which is UTC, and the days and times of the zone in --tz."""
from __future__ import annotations

import io
import re
from datetime import date, datetime, time, timedelta, timezone, tzinfo
from pathlib import Path
from zoneinfo import TZPATH, ZoneInfo

from .text import Failure, quoted

YEAR_MIN, YEAR_MAX = 1970, 2261  # the protocol's range of times
UTC = timezone.utc


class CorruptZone(Failure):
    pass


class WholeReads(io.BytesIO):
    """Fails at the end of the data, where ZoneInfo may otherwise keep reading for ever."""

    def read(self, size: int | None = -1) -> bytes:
        data = super().read(size)
        if len(data) < (size or 0):
            raise EOFError
        return data


def named_zone(name: str) -> ZoneInfo:
    is_plain = re.fullmatch(r"[\w+-]+(/[\w+-]+)*", name)
    for path in (Path(directory, name) for directory in TZPATH if is_plain):
        if path.is_file():
            try:
                return ZoneInfo.from_file(WholeReads(path.read_bytes()), name)
            except (AssertionError, EOFError, ValueError):
                raise CorruptZone(f"{name}: the time zone's file is truncated or corrupt. "
                                  "Reinstall the tzdata package") from None
    return ZoneInfo(name)


def parse_zone(text: str) -> tzinfo:
    if text.upper() in ("UTC", "Z"):
        return UTC
    if found := re.fullmatch("([-+])([01][0-9]|2[0-3]):?([0-5][0-9])", text):
        return timezone(int(found[1] + "1") * timedelta(hours=int(found[2]), minutes=int(found[3])))
    try:
        return named_zone(text)
    except (LookupError, OSError, ValueError):
        raise Failure(f"--tz {quoted(text)}: give an offset like +01:00, or a zone like "
                      "Europe/Berlin. Named zones need the package tzdata, and old names such as "
                      "US/Eastern may need tzdata-legacy") from None


def parse_month(text: str) -> tuple[date, date]:
    """The first and last day of the month in --month."""
    found = re.fullmatch("([0-9]{4})-(0?[1-9]|1[0-2])", text)
    if not found or not YEAR_MIN <= int(found[1]) <= YEAR_MAX:
        raise Failure(f"--month {quoted(text)}: give a month like 2026-12")
    first = date(int(found[1]), int(found[2]), 1)
    return first, (first + timedelta(31)).replace(day=1) - timedelta(1)


def midnight(day: date, zone: tzinfo, days_later: int = 0) -> str:
    """The ledger time at which a day starts, moved into the protocol's range."""
    first, last = datetime(YEAR_MIN, 1, 1, tzinfo=UTC), datetime(YEAR_MAX, 12, 31, tzinfo=UTC)
    ordinal = max(first.toordinal() - 1, min(day.toordinal() + days_later, last.toordinal()))
    start = datetime.combine(date.fromordinal(ordinal), time(), zone).astimezone(UTC)
    return f"{max(first, min(start, last)):%Y-%m-%dT%H:%M:%S}Z"


def local(ledger_time: str, zone: tzinfo) -> str:
    """A ledger time in RFC 3339, with the zone's offset and all its decimals."""
    if zone is UTC:
        return ledger_time
    text = datetime.fromisoformat(ledger_time[:19] + "+00:00").astimezone(zone).isoformat()
    return text[:19] + ledger_time[19:-1] + text[19:]
