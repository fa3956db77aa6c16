#!/usr/bin/python3
"""Reconciles random months, each once as it is and once for each kind of planted error."""
import argparse
import contextlib
import io
import random
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass, replace
from datetime import date, timedelta
from pathlib import Path
from types import SimpleNamespace

if __name__ == "__main__":
    TOP = Path(__file__).resolve().parents[2]
    sys.path[:0] = [str(TOP / "connect"), str(TOP / "sdk/python")]

from payledger import format_amount  # noqa: E402
from payledger_connect import cli, reconcile  # noqa: E402

FIRST, LAST, DAYS = 1, 31, 3  # days are numbered from 1 March 2100
MARGIN = 8  # the days of the statements before and after the month
BEGIN, END = FIRST - MARGIN - DAYS, LAST + MARGIN + DAYS
STYLES = ("references", "daily runs", "weekly runs", "net settlements")
# The month's own statement with --allow-in-transit, or its neighbors too without that option.
FILES = ("alone", "neighbors", "neighbors without balances")
PARSER = cli.parser()


@dataclass(frozen=True)
class Row:
    day: int
    amount: int
    text: str


@dataclass
class Month:
    style: str
    files: str
    bookings: list  # each is a list of bank lines and a list of the payments that they settle

    def rows(self, side):
        return sorted((row for one in self.bookings for row in one[side]), key=lambda row: row.day)


def calendar(day):
    return date(2100, 3, 1) + timedelta(day - 1)


def generate(seed):
    dice = random.Random(seed)
    month = Month(STYLES[seed % 4], FILES[seed // 4 % 3], [])
    unit, most = ((1000, 20), (100, 200), (1, 20000))[seed // 12 % 3]
    numbers = iter(range(1000, 10000))

    def payments(day, sign, word, count):
        return [Row(day, sign * unit * dice.randint(1, most), f"{word}-{next(numbers)}")
                for _ in range(count)]

    def book(day, text, paid):
        if amount := sum(one.amount for one in paid):
            month.bookings.append(([Row(day, amount, text)], paid))

    weekend = []
    for day in range(BEGIN, END + 1):
        for one in payments(day, 1, "invoice", dice.randint(0, 2)):  # the ledger can be late
            book(day + dice.randint(-2, 1), dice.choice(("{}", "Thanks for {}")).format(one.text),
                 [one])
        for one in payments(day, -1, "refund", dice.randint(0, 1)):
            book(day + dice.randint(0, DAYS), one.text.upper(), [one])
        if dice.random() < 0.1:
            fee = Row(day, -dice.choice((320, 500, 1000)), f"fee-{next(numbers)}")
            book(day - dice.randint(0, 1), fee.text, [fee])
        fewest = 2 if month.style == "weekly runs" else 1
        payouts = payments(day, -1, "payout", dice.randint(fewest, 6))
        weekday, lag = calendar(day).weekday(), dice.randint(0, 2)
        if month.style == "references":
            for one in payouts:
                book(day + dice.randint(0, DAYS), one.text, [one])
        elif month.style == "net settlements":
            sales = payments(day, 1, "card", dice.randint(2, 6))
            book(day + lag, f"Settlement {next(numbers)}",
                 [*sales, Row(day, -320, f"card-{next(numbers)}")])
        elif month.style == "daily runs" and weekday >= 5:
            weekend += payouts
            if weekday == 6:
                book(day + 1, f"SEPA batch {next(numbers)}", weekend)
                weekend = []
        elif month.style == "daily runs" or weekday == seed // 36 % 7:
            book(day + lag, f"SEPA batch {next(numbers)}", payouts)
    return month


def plant(month, error, dice):
    """A copy of the month with one error, or None if the error has no place in it."""
    day = dice.choice((FIRST, LAST, dice.randint(FIRST, LAST)))
    bookings = list(month.bookings)
    # Without the next statement, a payment from the last days is in transit and not an error.
    due = LAST - DAYS if month.files == "alone" else LAST

    def take(wanted):
        """Removes the booking that is nearest to the day at the bank."""
        found = [one for one in bookings if FIRST <= one[0][0].day <= LAST and wanted(*one)]
        dice.shuffle(found)
        nearest = min(found, key=lambda one: abs(one[0][0].day - day))
        bookings.remove(nearest)
        return nearest[0][0], nearest[1]

    def coincidence():
        """The sum of some payments nearby, or of all those of a day in one direction."""
        sign, other = dice.choice((1, -1)), day + dice.randint(-DAYS, DAYS)
        near = [row for row in month.rows(1)
                if abs(row.day - day) <= DAYS and row.amount * sign > 0]
        rows = dice.choice(([row for row in near if row.day == other],
                            dice.sample(near, min(len(near), dice.randint(1, 3)))))
        return sum(row.amount for row in rows) or sign * 8000

    def is_due(_, paid):
        return all(FIRST <= one.day <= due for one in paid)

    def is_named(lines, paid):
        return paid[0].text.upper() in lines[0].text.upper()

    try:
        if error == "unknown line":
            bookings.append(([Row(day, coincidence(), "Direct debit 77")], []))
        elif error == "unknown payment":
            bookings.append(([], [Row(min(day, due), coincidence(), "payout-77")]))
        elif error == "line missing":
            bookings.append(([], take(is_due)[1]))
        elif error == "payment missing":
            line, paid = take(lambda *_: True)
            bookings.append(([line], paid[1:]))
        elif error == "line twice":
            line, paid = take(lambda *_: True)
            bookings.append(([line, replace(line, day=day)], paid))
        elif error == "payment twice":
            line, paid = take(is_due)
            bookings.append(([line], [*paid, replace(paid[0], text=paid[0].text + "0")]))
        elif error in ("wrong amount", "wrong direction"):
            line, paid = take(lambda *_: True)
            change = dice.choice((1, -320, 1000, coincidence())) if error == "wrong amount" \
                else -2 * line.amount
            bookings.append(([replace(line, amount=line.amount + change or 1)], paid))
        elif error == "wrong payee":
            line, paid = take(is_named)
            bookings.append(([replace(line, text="Transfer 77")], paid))
        elif error == "two under one reference":
            line, paid = take(is_named)
            other, more = take(lambda lines, _: lines[0].amount * line.amount > 0)
            bookings.append(([replace(line, amount=line.amount + other.amount)], paid + more))
    except ValueError:
        return None
    return replace(month, bookings=bookings)


ERRORS = ("unknown line", "unknown payment", "line missing", "payment missing", "line twice",
          "payment twice", "wrong amount", "wrong direction", "wrong payee",
          "two under one reference")


def arguments(month, folder):
    """Writes the statements, and returns the command line."""
    spans = [(FIRST, LAST)]
    if month.files != "alone":
        spans += [(FIRST - MARGIN, FIRST - 1), (LAST + 1, LAST + MARGIN)]
    lines, paths = month.rows(0), []
    for first, last in spans:
        balance = sum(row.amount for row in lines if row.day < first)
        text = "date,amount,reference" + ",balance" * ("without" not in month.files) + "\n"
        for row in [Row(first, 0, ""), *(row for row in lines if first <= row.day <= last),
                    Row(last, 0, "")]:
            balance += row.amount
            text += f"{calendar(row.day)},{format_amount(row.amount, 2)},{row.text}" + (
                "\n" if "without" in month.files else f",{format_amount(balance, 2)}\n")
        paths.append(Path(folder, f"{calendar(first)}.csv"))
        paths[-1].write_text(text)
    return ["reconcile", "bank", *map(str, paths), "--month", "2100-03",
            *["--allow-in-transit"] * (month.files == "alone")]


class NoAccounts(list):
    def pages(self):
        yield {"seq": 1}


def fake_client(payments):
    def statement(id, from_, to):
        def time(row):
            return f"{calendar(row.day)}T10:00:00Z"

        return SimpleNamespace(pages=lambda: [{
            "opening": sum(row.amount for row in payments if time(row) < from_),
            "lines": [{"payment": row.text, "time": time(row), "reference": row.text,
                       "debits": max(row.amount, 0), "credits": max(-row.amount, 0)}
                      for row in payments if from_ <= time(row) < to]}])

    account = {"normal": "debit", "currency": "EUR", "scale": 2, "seq": 1,
               "time": "2101-01-01T00:00:00Z"}
    return SimpleNamespace(account=SimpleNamespace(get=lambda id: account, statement=statement,
                                                   list=lambda **_: NoAccounts()),
                           payment=SimpleNamespace(get=lambda reference: {"status": "refused"}))


def run(payments, command, output=None):
    output = output or io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        return reconcile.run(fake_client(payments), PARSER.parse_args(command))


def status(month, folder):
    return run(month.rows(1), arguments(month, folder))


def measure(seeds, errors=ERRORS):
    """Returns the correct months that fail, the planted errors that pass, and the number planted.
    The latter two count only months that pass without the error."""
    failed, passed, planted = [], [], 0
    with tempfile.TemporaryDirectory() as folder:
        for seed in seeds:
            if status(month := generate(seed), folder):
                failed.append((seed, month.style, month.files))
                continue
            for error in errors:
                if wrong := plant(month, error, random.Random(f"{seed} {error}")):
                    planted += 1
                    if not status(wrong, folder):
                        passed.append((seed, month.style, month.files, error))
    return failed, passed, planted


def main():
    parser = argparse.ArgumentParser(prog="connect/tests/months.py", description=__doc__)
    parser.add_argument("--months", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=0, help="that of the first month")
    parser.add_argument("--correct-only", action="store_true", help="plant no errors")
    options = parser.parse_args()
    failed, passed, planted = measure(range(options.seed, options.seed + options.months),
                                      () if options.correct_only else ERRORS)
    for one in failed + passed:
        print("seed", *one, sep=", ")
    print(f"{len(failed)} of {options.months} correct months fail",
          *(f"{style}: {count}" for style, count in Counter(one[1] for one in failed).items()),
          sep="; ")
    print(f"{len(passed)} of {planted} planted errors pass")
    return bool(passed) or len(failed) * 100 >= options.months


if __name__ == "__main__":
    sys.exit(main())
