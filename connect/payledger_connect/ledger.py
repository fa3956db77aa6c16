"""Reads the ledger: points in its history, and the event feed."""
from __future__ import annotations

import itertools
import re
import time
from datetime import date, datetime, tzinfo
from typing import Callable, Iterator, TypeVar

from payledger import Client, LedgerError, Refused, Unavailable, format_amount
from payledger.types import EventListResult, LegResult

from .bank_values import read_date
from .text import FAILED, Failure, log, quoted
from .zones import UTC, CorruptZone, local, midnight, parse_zone

PAGE_EVENTS = 1000
COMPARED_ACCOUNTS_MAX = 50_000  # so that the comparison adds little to a large export
POLL_SECONDS_MAX = 20  # a node ends a long poll much earlier
OUTAGE_PAUSE_SECONDS = 1
_TIME = re.compile(r"([^:]+?)(?:T|,? )(\d\d?:\d\d)(:\d\d(?:\.\d+)?)?(Z|[-+]\d\d:\d\d)?")
T = TypeVar("T")


def now(client: Client) -> tuple[int, str]:
    """The newest seq and the ledger time. Any key may read them."""
    page = next(client.currency.list(limit=1).pages())
    return page["seq"], page["time"]


def zone_in_use(client: Client, given: tzinfo | None) -> tzinfo | None:
    """The zone of --tz, or else the ledger's. Warns if the close is not at midnight there."""
    settings = client.period.get()
    name, closed = settings.get("zone"), settings["closed_before"]
    if name and given:
        return given
    try:
        zone = parse_zone(name) if name else given
    except CorruptZone:
        raise
    except Failure:
        raise Failure(f"this machine does not know the ledger's time zone {name}. Install or "
                      "update the package tzdata (tzdata-legacy for old names such as "
                      "US/Eastern), or pass --tz") from None
    if closed:
        shown = local(closed, zone or UTC)
        if closed[:19] != midnight(date.fromisoformat(shown[:10]), zone or UTC)[:19]:
            log(f"warning: the books are closed before {shown[:16]} in {zone or UTC}, which is "
                "not midnight, so a date can fall into the wrong period")
    return zone


def read_day(text: str) -> date:
    """A date without a time. In ISO form it can be outside the ledger's years, like 9999-12-31."""
    if ":" in text:
        raise ValueError
    is_iso = re.fullmatch(r"\d{4}-\d\d-\d\d", text)
    return date.fromisoformat(text) if is_iso else read_date(text, None)


def offset_at(moment: str, zone: tzinfo | None, option: str) -> str:
    """The offset of a time that was given without one."""
    if zone is None:
        raise ValueError
    naive = datetime.fromisoformat(moment[:19])
    offsets = {naive.replace(tzinfo=zone, fold=fold).isoformat()[19:] for fold in (0, 1)}
    if len(offsets) > 1:
        raise Failure(f"{option} {moment}: the clocks change at that time. Add the offset "
                      + " or ".join(sorted(offsets)))
    return offsets.pop()


def moment_of(point: str, option: str, zone: tzinfo | None) -> str:
    """Reads a date or time as `payledger` does. A date in --to includes that day."""
    try:
        if found := _TIME.fullmatch(point.upper()):
            moment = f"{read_day(found[1])}T{found[2]:0>5}{found[3] or ':00'}"
            return moment + (found[4] or offset_at(moment, zone, option))
        return midnight(read_day(point), zone or UTC, option == "--to")
    except ValueError:
        raise Failure(f"{option} {quoted(point)}: give a seq, a date like 2026-12-31, or a time "
                      "with its zone like 2026-12-31T23:00:00Z") from None


def seq_at(client: Client, point: str, option: str, zone: tzinfo | None = None) -> int:
    """Resolves a seq, date or time."""
    if re.fullmatch("[0-9]{1,15}", point):
        if int(point) > (last := now(client)[0]):
            raise Failure(f"{option} {point}: the ledger ends at seq {last}. "
                          "Write a date like 2026-12-31")
        return int(point)
    moment = moment_of(point, option, zone)
    # The page can be empty for a restricted key, but its seq is always that of the point.
    return next(client.event.list(to=moment, order="newest", limit=1).pages())["seq"]


def other_time_differs(client: Client, effective: bool, moment: str, verb: str,
                       account: str | None) -> bool:
    """Warns if the balances before a moment depend on the time by which they are counted."""
    point = next(client.account.list(at=moment, limit=1, final=False).pages())
    limit = 1 if account else None  # an account is the first of those with its id as a prefix
    by_ledger = iter(client.account.list(prefix=account, limit=limit, at=point["seq"]))
    by_effective = client.account.list(prefix=account, limit=limit, effective_before=moment,
                                       at=point["seq"] if point.get("provisional") else None,
                                       final=False)
    for count, row in enumerate(itertools.islice(by_effective, limit)):
        if count == COMPARED_ACCOUNTS_MAX:
            log(f"only the first {count} accounts were compared with the other time")
            return True
        same = next(by_ledger, None)  # it ends early, before the accounts that were opened later
        posted = same["posted"] if same and same["id"] == row["id"] else 0, row["posted"]
        if posted[0] != posted[1]:
            used, other = (format_amount(posted[at], row["scale"])
                           for at in (effective, not effective))
            log(f"warning: by {'ledger' if effective else 'effective'} time, {row['id']} {verb} "
                f"with {other} {row['currency']}, not {used}")
            return True
    return False


def report_time(client: Client, effective: bool, start: str | None, end: str | None,
                account: str | None = None, other: str = "--effective") -> None:
    """Says by which time a period was counted, and compares its balances with the other time."""
    if not (start or end):
        return
    log("counted by effective time" if effective
        else f"counted by ledger time; {other} counts by effective time")
    try:
        for moment, verb in ((end, "closes"), (start, "opens")):
            if moment and re.search(r":(00|15|30|45):00(\.0+)?(Z|[-+].*)$", moment) and \
                    other_time_differs(client, effective, moment, verb, account):
                return
    except LedgerError as error:
        log(f"the node did not return the balances by the other time ({error.code})")


def require_full_visibility(client: Client) -> None:
    try:
        client.ledger.info()
    except Refused as error:
        if error.code != "not_allowed":
            raise
        raise Failure("this command needs a key that sees all accounts. Create one with: "
                      "payledger user create NAME --role read --accounts '*'", FAILED) from error


def patiently(read: Callable[[], T]) -> T:
    """Repeats a read until the ledger answers, and logs the outage."""
    while True:
        try:
            return read()
        except Unavailable as error:
            log(f"{error}; retrying")
            time.sleep(OUTAGE_PAUSE_SECONDS)


def follow(client: Client, cursor: str | None, filters: dict[str, list[str]]
           ) -> Iterator[EventListResult]:
    """Yields the pages after a cursor for ever, empty ones too. None is the ledger's start."""
    def read() -> EventListResult:
        page: EventListResult = client.call(
            "event.list", {**filters, "cursor": cursor, "limit": PAGE_EVENTS, "wait": True},
            timeout=POLL_SECONDS_MAX)
        return page

    while True:
        page = patiently(read)
        yield page
        cursor = page["cursor"]


def entries(leg: LegResult) -> list[tuple[str, str, int, int]]:
    """Side, account, amount and new balance for both sides of a posted leg."""
    if "debit_balance" not in leg or "credit_balance" not in leg:
        raise Failure("the key no longer sees all accounts", FAILED)
    return [("debit", leg["debit"], leg["amount"], leg["debit_balance"]),
            ("credit", leg["credit"], leg["amount"], leg["credit_balance"])]
