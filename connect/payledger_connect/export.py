"""Writes the posted payments of a period as CSV or as an hledger journal."""
from __future__ import annotations

import re
import sqlite3
import sys
from argparse import Namespace
from datetime import date
from typing import Iterator

from payledger import Client, format_amount
from payledger.types import Account, PaymentEvent

from . import ledger
from .text import Failure, log, masked, quoted, text_cell, write_row
from .zones import UTC, local, midnight, parse_month

# In a description, `;` would start a comment and `|` would end the payee.
DESCRIPTION = str.maketrans(";|", ",/")
# hledger's reports select accounts by type. These are the names from which it infers one.
TYPES = re.compile("(?i)(?:(?P<A>assets?)|(?P<L>debts?|liability|liabilities)|(?P<E>equity)|"
                   "(?P<R>incomes?|revenues?)|(?P<X>expenses?))(?::|$)")


def posted(client: Client, start: int, end: int, options: Namespace) -> Iterator[PaymentEvent]:
    for event in client.event.list(types=["payment.posted"], from_=start, to=end):
        assert event["type"] == "payment.posted"
        if not options.original_reference:
            event.pop("original_reference", None)
        yield event


def effective_day(text: str, option: str) -> date:
    try:
        return ledger.read_day(text)
    except ValueError:
        pass
    raise Failure(f"{option} {quoted(text)}: with --effective, give a date like 2026-12-31")


def effective_days(client: Client, options: Namespace) -> tuple[date, date]:
    """The first and last day of an export by effective time. Warns unless they are closed."""
    first = date.min if options.start == "0" else effective_day(options.start, "--from")
    last = date.max if options.end is None else effective_day(options.end, "--to")
    if first > last:
        raise Failure("--from is after --to")
    closed_before = client.period.get()["closed_before"] or ""
    if closed_before[:19] < midnight(last, options.tz or UTC, 1)[:19]:
        log("warning: the period is still open, so the result can still change")
    return first, last


def write_csv(client: Client, start: int, end: int, options: Namespace,
              days: tuple[date, date] | None = None) -> None:
    """With `days`, writes only the payments that are effective from the first to the last."""
    fields = ["reference", "original_reference"] if options.original_reference else ["reference"]
    print("seq,time,payment,kind,original,debit,credit,amount,currency", *fields,
          *(["effective_at"] if days else []), sep=",")
    for payment in posted(client, start, end, options):
        cells = [text_cell(str(payment.get(field, ""))) for field in fields]
        if days:
            effective = local(payment.get("effective_at", payment["time"]), options.tz or UTC)
            if not days[0] <= date.fromisoformat(effective[:10]) <= days[1]:
                continue
            cells.append(effective)
        moment = local(payment["time"], options.tz or UTC)
        for leg in payment["legs"]:
            write_row((payment["seq"], moment, payment["id"], payment.get("kind", ""),
                       payment.get("original", ""), text_cell(leg["debit"]),
                       text_cell(leg["credit"]),
                       format_amount(leg["amount"], client.scale(leg["currency"])),
                       leg["currency"], *cells))


class AccountTypes:
    """Declares accounts to hledger, where an account's own type overrides that of its parent."""

    def __init__(self, options: Namespace) -> None:
        self.skip, self.guesses, self.first_guess = options.skip_types, 0, ""
        self.given: dict[str, str] = {}
        for text in options.account_type:
            if not (match := re.fullmatch("([^*]*[^*:])=([ALERXC])", text)):
                raise Failure(f"--account-type {quoted(text)}: give an account or its parent and "
                              "one of the types A, L, E, R, X and C, like fees=R")
            self.given[match[1]] = match[2]

    def type_of(self, account: Account) -> str | None:
        name = account["id"]
        while name and name not in self.given:
            name = name.rpartition(":")[0]
        if name or self.skip:
            return self.given.get(name)
        if named := TYPES.match(account["id"]):
            return named.lastgroup
        self.guesses += 1
        self.first_guess = self.first_guess or account["id"]
        return "A" if account["normal"] == "debit" else "L"

    def declare(self, account: Account) -> None:
        type_ = self.type_of(account)
        print(f"account {account['id']}" + (f"  ; type: {type_}" if type_ else ""))

    def warn(self) -> None:
        if self.guesses:
            log(f"warning: guessed asset or liability for {self.guesses} of the accounts, such as "
                f"{self.first_guess}. These types override your own declarations. Set them with "
                "--account-type, or pass --skip-types")


def write_hledger(client: Client, start: int, end: int, options: Namespace) -> None:
    def write_posting(account: str, currency: str, amount: int, balance: int) -> None:
        scale = client.scale(currency)
        sys.stdout.write(f'    {account}  {format_amount(amount, scale)} "{currency}" = '
                         f'{format_amount(balance, scale)} "{currency}"\n')

    def sign(account: str) -> int:
        return 1 if spill.execute("SELECT 1 FROM debit_normal WHERE id = ?",
                                  [account]).fetchone() else -1

    types = AccountTypes(options)
    ledger.require_full_visibility(client)
    spill = sqlite3.connect("")  # a temporary file, so that memory does not grow with accounts
    spill.execute("CREATE TABLE debit_normal (id PRIMARY KEY) WITHOUT ROWID")
    print("decimal-mark .")
    for account in client.account.list():
        if account["normal"] == "debit":
            spill.execute("INSERT INTO debit_normal VALUES (?)", [account["id"]])
        if account["opened_seq"] <= end:
            types.declare(account)
    types.warn()
    zone = options.tz or UTC
    if start > 0:
        # The balances of each currency add up to zero, so they need no equity account.
        for number, page in enumerate(client.account.list(at=start).pages()):
            if number == 0:
                print(f"\n{local(page['time'], zone)[:10]} opening balances")
            for account in page["accounts"]:
                if balance := account["posted"] * sign(account["id"]):
                    write_posting(account["id"], account["currency"], balance, balance)
    for payment in posted(client, start, end, options):
        reference = payment.get("reference", payment.get("original_reference", ""))
        description = "expired credit" if payment.get("kind") == "expiry" else \
            masked(reference).translate(DESCRIPTION)
        if (kind := payment.get("kind")) not in (None, "capture", "refund", "expiry"):
            description = f"{kind} {description}"
        day = local(payment["time"], zone)[:10]
        if options.effective and "effective_at" in payment:
            day += "=" + local(payment["effective_at"], zone)[:10]
        print(f"\n{day} ({payment['id']}) {description}".rstrip())
        for leg in payment["legs"]:
            for side, name, amount, balance in ledger.entries(leg):
                write_posting(name, leg["currency"], amount if side == "debit" else -amount,
                              balance * sign(name))
    ledger.require_full_visibility(client)  # or else payments were hidden


def report_time(client: Client, options: Namespace) -> None:
    start, end = (None if point is None or re.fullmatch("[0-9]{1,15}", point)
                  else ledger.moment_of(point, option, options.tz)
                  for point, option in ((options.start, "--from"), (options.end, "--to")))
    sys.stdout.flush()
    ledger.report_time(client, options.effective, start, end, other="--effective"
                       if options.format == "csv" else "hledger --date2 after --effective")


def run(client: Client, options: Namespace) -> int:
    if options.month is not None:
        if options.start != "0" or options.end is not None:
            raise Failure("--month excludes --from and --to")
        if options.format != "csv" and options.effective:
            raise Failure("--effective excludes --month. Select the month with hledger --date2")
        options.start, options.end = map(str, parse_month(options.month))
    if options.format == "csv" and options.effective:
        days = effective_days(client, options)  # first, so that a closed period is complete
        write_csv(client, 0, ledger.now(client)[0], options, days)
        report_time(client, options)
        return 0
    if options.effective and options.start != "0":
        raise Failure("--effective excludes --from, because opening balances count by ledger time")
    if options.effective and options.end is not None and not options.end.isdigit():
        raise Failure("with --effective, --to must be a seq, because a date would omit late "
                      "entries. Select the dates with hledger --date2")
    start = ledger.seq_at(client, options.start, "--from", options.tz)
    end = ledger.now(client)[0] if options.end is None else \
        ledger.seq_at(client, options.end, "--to", options.tz)
    if start > end:
        raise Failure("--from is after --to")
    if options.format == "csv":
        write_csv(client, start, end, options)
    else:
        write_hledger(client, start, end, options)
    report_time(client, options)
    return 0
