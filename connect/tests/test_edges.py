"""Errors at the boundary of two months, each of which is reconciled with its own CSV file."""
import itertools

import months
from bank_files import HEAD, BankCase
from months import Row
from payledger import format_amount
from support import open_books, pay

MONTHS = ("2100-03", "2100-04")
DAYS = range(28, 36)  # 31 is the last day of March
PAYOUT = -5000


def places():
    """The day of a line and the month of its file. A file that the bank has cut in another time
    zone has the neighboring month's nearest day."""
    return [(day, int(day > 31)) for day in DAYS] + [(31, 1), (32, 0)]


class Basic(BankCase):
    def statuses(self, payment_days, lines, balances, *options):
        """Each line is its day, the month of its file and its amount."""
        others = [Row(15, 100, "a"), Row(45, 100, "b")]
        payments = [*others, *(Row(day, PAYOUT, "payout") for day in payment_days)]
        balance, found = 0, []
        for at, month in enumerate(MONTHS):
            text = "date,amount,reference" + ",balance" * balances + "\n"
            for row in sorted([others[at], *(Row(day, amount, "payout") for day, file, amount
                                             in lines if file == at)], key=lambda row: row.day):
                balance += row.amount
                text += f"{months.calendar(row.day)},{format_amount(row.amount, 2)},{row.text}" \
                    + f",{format_amount(balance, 2)}" * balances + "\n"
            (path := self.folder / "bank.csv").write_text(text)
            found.append(months.run(sorted(payments, key=lambda row: row.day),
                                    ["reconcile", "bank", str(path), "--month", month, *options]))
        return found

    def test_one_of_two_months_finds_each_error_at_their_boundary(self):
        errors = [((day,), ()) for day in DAYS]  # the bank never paid
        errors += [((), [(*place, PAYOUT)]) for place in places()]  # the ledger lacks it
        for day, place in itertools.product((31, 32), places()):
            errors += [((day,), [(*place, PAYOUT + 1)]), ((31, 32), [(*place, PAYOUT)])]
            errors += [((day,), [(*place, PAYOUT), (*other, PAYOUT)])
                       for other in places() if place[1] < other[1]]
        for options in ((False,), (True,), (True, "--allow-in-transit")):
            self.assertEqual([error for error in errors
                              if not any(self.statuses(*error, *options))], [], options)

    def test_a_payment_in_transit_over_the_boundary_is_no_error(self):
        for day, place in itertools.product((30, 31, 32), places()):
            if abs(day - place[0]) < 3:
                lines = [(*place, PAYOUT)]
                self.assertEqual(self.statuses([day], lines, True, "--allow-in-transit"), [0, 0],
                                 (day, place))
                if (day > 31) == place[1]:
                    self.assertEqual(self.statuses([day], lines, False), [0, 0], (day, place))

    def books(self, *payouts):
        """Returns the files of March and April, which lack the payouts."""
        self.new_ledger()
        open_books(self.client)
        for time, amount in sorted((("03-10T10:00", 9000), ("04-10T10:00", 100), *payouts)):
            self.client.cluster.clock(advance_to=f"2100-{time}:00Z")
            pay(self.client, *("bank", "ann")[::1 if amount > 0 else -1], abs(amount),
                reference=time[:5])
        self.client.cluster.clock(advance_to="2100-05-09T00:00:00Z")
        paths = [self.folder / f"{month}.csv" for month in MONTHS]
        paths[0].write_text(HEAD + "2100-03-10,90.00,EUR,03-10\n")
        paths[1].write_text(HEAD + "2100-04-10,1.00,EUR,04-10\n")
        return paths

    def test_a_csv_file_needs_its_period(self):
        march, april = self.books(("03-30T10:00", PAYOUT))
        for options in ([], ["--from", "2100-03-01"], ["--to", "2100-03-31"], [april]):
            self.rejected("Give --month YYYY-MM, or both", "reconcile", "bank", march, *options)
        rows = self.connect("reconcile", "bank", march, "--month", MONTHS[0], status=1).rows()
        self.assertEqual([row["verdict"] for row in rows], ["matched", "ledger_only"])

    def test_a_payout_around_midnight_belongs_to_one_month_in_any_zone(self):
        paths = self.books(("03-31T23:30", -1), ("04-01T00:30", -2))
        for zone, counts in (("UTC", (1, 1)), ("Europe/Berlin", (0, 2)), ("-05:00", (2, 0))):
            for path, month, count in zip(paths, MONTHS, counts):
                done = self.connect("reconcile", "bank", path, "--month", month, "--tz", zone,
                                    status=int(count > 0))
                self.assertEqual(done.out.count("ledger_only"), count, zone)
