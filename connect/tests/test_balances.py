"""Reconciliation of balances and periods, from one statement or several."""
from bank_files import HEAD, BankCase, add_books, camt, entry, statement

BOOKS = [(2, 100000, "top-up"), (10, -20000, "payout"), (15, -3000, "never made"),
         (20, -500, "slow"), (26, 700, "recorded late")]
# From the 15th, the bank has 30.00 more than the ledger.
PAYOUT = entry(200, "DBIT", ["<Refs><EndToEndId>payout</EndToEndId></Refs>"], day=10)


def daily(day, opening, closing, *entries, head=""):
    return camt(statement(closing, *entries, opening=opening, first=day, last=day, head=head))


def booked(day, amount, text):
    return entry(abs(amount), "CRDT" if amount > 0 else "DBIT",
                 [f"<RmtInf><Ustrd>{text}</Ustrd></RmtInf>"], day=day)


def csv(*lines):
    return HEAD + "".join(f"2100-01-{day:02},{amount}.00,EUR,{text}\n"
                          for day, amount, text in lines)


class Basic(BankCase):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        add_books(cls.client, BOOKS)

    def check(self, status, content, *options, says=()):
        rows = self.verdicts(content, *options, status=status)
        for text in says:
            self.assertIn(text, self.err)
        return [row[0] for row in rows]

    def test_a_payout_on_two_statements_is_found(self):
        for day in (8, 9, 10, 11):  # the first booking is before, on or after the ledger's day
            first = daily(day, 1000, 800, booked(day, -200, "payout"))
            second = daily(day + 1, 800, 600, booked(day + 1, -200, "payout"))
            self.check(0, first, says=["unexplained difference: 0.00 EUR"])
            self.assertEqual(self.check(1, second, says=[
                "bank 600.00 EUR", "unexplained difference: -200.00 EUR",
                "-200.00 EUR comes from before"]), ["matched"])
            self.assertEqual(self.check(1, [second, first]), ["bank_only", "matched"])
        self.assertIn("ledger 800.00 EUR", self.err)
        self.check(0, second, "--opening-difference", "-200", says=["difference: 0.00 EUR"])
        self.check(1, second, "--opening-difference", "-1,200.00")

    def test_a_payout_is_found_twice_if_only_its_second_booking_has_the_exact_text(self):
        for text in ("PAYOUT", "Our payout of today"):
            files = [csv((9, -200, text)), csv((11, -200, "payout"))]
            self.assertEqual(self.check(1, files[0]), ["possible"])
            self.assertEqual(self.check(1, files, "--from", "2100-01-11"), ["bank_only", "matched"])
        self.check(0, [csv((9, -200, "rent")), files[1]], "--from", "2100-01-11")

    def test_overdue_payments_are_found_even_if_they_cancel_out(self):
        self.new_ledger()
        add_books(self.client, [(5, 900, "never came"), (5, -900, "never left")])
        days = [daily(day, 0, 0) for day in range(5, 10)]
        for count, status in enumerate((0, 0, 0, 1, 0), 1):
            rows = self.check(status, days[:count], "--from", f"2100-01-0{4 + count}",
                              "--allow-in-transit", says=["unexplained difference: 0.00"])
            self.assertEqual(rows, ["ledger_only"] * 2 * (count in (1, 4)))

    def test_items_in_transit_explain_a_difference(self):
        known = "--opening-difference", "30"
        days = [daily(20, 800, 800), daily(21, 800, 800),
                daily(22, 800, 795, booked(22, -5, "slow"))]
        waiting = ["in transit, not yet at the bank: -5.00 EUR 'slow'", "difference: 0.00 EUR"]
        self.assertEqual(self.check(1, days[0], *known, says=waiting), ["ledger_only"])
        self.check(0, days[0], *known, "--allow-in-transit", says=waiting)
        self.check(0, days[1], *known, says=[*waiting, "Add the earlier statements"])
        self.check(0, days[:2], *known, "--from", "2100-01-21", says=waiting)
        self.assertEqual(self.check(0, days, *known, "--to", "2100-01-20", says=[
            *waiting, "bank 800.00 EUR, ledger 765.00 EUR"]), ["matched"])
        self.check(0, days[2], *known)
        overdue = camt(statement(800, opening=800, first=20, last=23))
        self.check(1, overdue, *known, "--allow-in-transit", says=["difference: 5.00 EUR"])
        self.check(0, daily(24, 795, 802, booked(24, 7, "recorded late")), *known,
                   says=["in transit, not yet in the ledger: 7.00 EUR", "difference: 0.00 EUR"])
        self.check(1, csv((20, 0, "")), "--allow-in-transit")  # no balance confirms it

    def test_a_csv_file_gets_its_balances_from_a_column_or_an_option(self):
        rows = ["2100-01-02,1000.00,top-up,1000.00\n", "2100-01-10,-200.00,payout,800.00\n"]
        for order in (rows, rows[::-1], [rows[1], rows[0].replace("up,1000.00", "up,")]):
            self.check(0, "date,amount,reference,balance\n" + "".join(order),
                       says=["bank 800.00 EUR, ledger 800.00 EUR"])
        again = csv((11, -200, "payout"))
        self.assertEqual(self.check(1, again, says=["the balances were not compared"]),
                         ["possible"])
        for option in (["--opening-balance", "800"], ["--closing-balance", "600,00"]):
            self.check(1, again, *option, says=["unexplained difference: -200.00 EUR"])
        for cause, *options in (
                ("unclear", "--opening-balance", "800", "--closing-balance", "800"),
                ("needs the bank's balances", "--opening-difference", "5"),
                ("--closing-balance '1.500'", "--closing-balance", "1.500")):
            self.rejected(cause, *self.command(again, *options))

    def test_a_period_includes_days_without_lines(self):
        early, late = csv((2, 1000, "top-up"), (10, -200, "payout")), csv((21, -5, "slow"))
        self.check(0, early)
        self.check(0, late, "--from", "2100-01-16")
        self.assertEqual(self.check(1, late, "--from", "2100-01-11"), ["matched", "ledger_only"])
        self.assertEqual(self.check(1, early, "--month", "2100-01").count("ledger_only"), 3)
        self.assertEqual(self.check(0, early, "--to", "2100-01-08"), ["matched"])
        self.assertEqual(self.check(1, HEAD, "--from", "2100-01-15", "--to", "2100-01-15"),
                         ["ledger_only"])
        self.check(0, HEAD, "--from", "2100-01-15", "--to", "2100-01-15", "--tz", "+14:00")
        rows = self.connect(*self.command([late, early]), status=1).rows()
        self.assertEqual([(row["bank_file"][-5:], row["ledger_reference"]) for row in rows], [
            ("file1", "slow"), ("file2", "top-up"), ("file2", "payout"), ("", "never made")])
        self.check(1, [late, early], says=[
            "gap between file2 and file1: no statement covers 2100-01-11 to 2100-01-20"])
        for cause, *options in (("outside the period", "--month", "2100-02"),
                                ("either", "--month", "2100-01", "--to", "2100-01-09"),
                                ("after its end", "--from", "2100-01-11"),
                                ("--to: date", "--to", "soon")):
            self.rejected(cause, *self.command(early, *options))

    def test_only_an_unfinished_period_gets_a_warning(self):
        for day, count in ((25, 0), (26, 1), (31, 1)):  # the ledger time is on the 26th
            with self.assertNoLogs():
                self.connect(*self.command(csv((day, 1, "x"))), status=1)
            self.check(1, csv((day, 1, "x")))
            self.assertEqual(self.err.count("has not ended"), count)

    def test_gaps_and_overlaps_between_statements_are_reported(self):
        def numbered(day, number):
            return daily(day, 1000, 1000, head=f"<ElctrncSeqNb>{number}</ElctrncSeqNb>")

        first, payout = daily(2, 0, 1000, booked(2, 1000, "top-up")), daily(10, 1000, 800, PAYOUT)
        self.check(0, [first, payout], says=["2100-01-03 to 2100-01-09, but the balance is unch"])
        self.check(1, [daily(1, 5, 5).replace("01-00", "01-01"), first], says=["balance jumps"])
        self.check(0, [numbered(4, 1), numbered(6, 2)])
        self.check(1, [numbered(4, 1), numbered(6, 3)], says=["statement number 2 is missing"])
        self.check(1, first, "--to", "2100-01-05", says=["nothing for 2100-01-03 to 2100-01-05"])
        self.assertEqual(self.check(1, [payout, payout], says=[
            "overlap: file1 and file2 both cover 2100-01-10. 1 repeated", "difference: 0.00"]),
            ["matched"])
        # Equal lines are real if the balances follow each other, or if one file has both.
        self.assertEqual(self.check(1, [payout, daily(10, 800, 600, PAYOUT)]),
                         ["matched", "bank_only"])
        line = 10, -200, "payout"
        self.assertEqual(self.check(1, [csv((2, 1000, "top-up"), line), csv(line, line)]),
                         ["matched", "matched", "bank_only"])

    def books(self, *payments):
        self.new_ledger()
        add_books(self.client, [(2, 100000, "top-up"), *payments])

    def test_nothing_is_in_transit_for_longer_than_days(self):
        self.books((10, -900, "slow bank"), (28, 500000, "slow ledger"))
        month = camt(statement(5991, booked(8, 5000, "slow ledger"), booked(20, -9, "slow bank"),
                               opening=1000, first=6, last=31))
        self.assertEqual(self.check(1, month, "--to", "2100-01-15", "--allow-in-transit", says=[
            "too long in transit: 5000.00 EUR", "difference: 5009.00"]),
            ["bank_only", "ledger_only"])
        self.check(0, month, "--to", "2100-01-15", "--days", "20")
        self.check(1, month, "--to", "2100-01-15", "--days", "19")
        self.check(0, month, says=["booked late: -9.00 EUR"])
        self.assertEqual(self.check(1, csv((8, 5000, "slow ledger"), (28, 0, "")),
                                    "--from", "2100-01-15", "--to", "2100-01-16"), [])

    def test_the_opening_balance_shows_what_was_in_transit_before_the_file(self):
        self.books((11, -10000, "a"), (11, 700, "b"), (11, -2000, "c"), (11, -300, "d"),
                   (13, 5000, "e"))
        for balance in (884, 1007, 1000):  # none, the payouts, or all of the 11th
            self.assertEqual(self.check(0, daily(12, balance, balance)), [])
        for balance in (984, 987, 934):  # a, a and d, or the later e only happen to fit
            self.check(1, daily(12, balance, balance), says=["Add the earlier statements"])
        self.check(1, daily(12, 985, 985), says=["unexplained difference: 101.00"])
        self.check(1, daily(12, 1000, 1000), "--days", "1")
        self.check(1, daily(14, 1034, 1034), "--allow-in-transit")
        self.assertEqual(self.check(0, daily(13, 934, 934), "--allow-in-transit"), ["ledger_only"])

    def test_one_line_matches_several_payments_if_nothing_else_fits(self):
        self.books((10, -10000, "p1"), (10, -20000, "p2"), (10, -30000, "p3"))
        for text in ("SEPA batch", "p1 p2 p3"):
            self.assertEqual(
                self.verdicts(daily(10, 1000, 400, booked(10, -600, text)), status=0),
                [("matched", f"-{n}00.00", f"p{n}") for n in (1, 2, 3)])
        self.check(0, daily(11, 1000, 400, booked(11, -600, "batch")))
        self.assertEqual(self.check(1, csv((11, -600, "batch"))), ["possible"] * 3)
        self.assertNotIn("matched", self.check(1, csv((10, -600, "batch"), (11, -600, "again"))))
        self.assertNotIn("matched", self.check(1, csv((10, 0, ""), (14, -600, "too late"))))
        self.check(0, csv((10, -300, "p1 and p2"), (10, -120, "p3"), (11, -180, "P3 rest")))
        self.check(1, csv((10, -300, "p1 and p2"), (10, -120, "p3"), (11, -180, "the rest")))
        self.books(*((10, -20000, f"p{n}") for n in range(4)), (20, 900, "sale"), (20, -100, "fee"))
        self.assertNotIn("matched", self.check(1, csv((10, -600, "batch"))))
        self.check(0, csv((20, 8, "settlement")))

    def test_a_sum_does_not_hide_a_line_that_names_another_payment(self):
        self.books((10, -10000, "p1"), (10, -20000, "p2"), (10, -30000, "p3"))
        for text in ("p3", "Rent P3 again"):
            self.assertCountEqual(self.check(1, csv((10, -300, "p3"), (11, -300, text))),
                                  ["matched", "bank_only", "ledger_only", "ledger_only"])
        self.assertCountEqual(
            self.check(1, csv(*[(10, -100, "p1"), (10, -200, "p2")] * 2)),
            ["matched", "matched", "bank_only", "bank_only", "ledger_only"])
        self.check(1, csv((10, -100, "p1"), (10, -500, "p1")))
        self.check(0, csv((10, -100, "p1"), (10, -500, "batch")))

    def test_a_line_that_names_a_much_older_payment_matches_no_day(self):
        self.books((3, -100, "Ann"), (20, -10000, "p1"), (20, -5000, "p2"))
        self.check(0, csv((20, -150, "batch")))
        self.check(1, csv((20, -150, "Ann")), says=["the ledger has the reference 'Ann'"])

    def test_a_large_batch_matches_the_payouts_of_its_day(self):
        self.books(*((day, -100 * n, f"p{day}-{n}") for day in (10, 11) for n in range(1, day + 5)))
        self.assertEqual(self.check(0, csv((10, -105, "batch"), (12, -120, "batch"))),
                         ["matched"] * 29)

    def test_a_text_that_cannot_be_a_reference_is_an_ordinary_difference(self):
        texts = "x" * 140, "ü" * 70, "\u200b", "a\x7f\x01b", "\u0958" * 40
        self.assertEqual(self.check(1, csv(*((6, 1, text) for text in texts))), ["bank_only"] * 5)

    def test_a_statement_can_open_on_the_day_on_which_the_previous_one_closed(self):
        evening = "<FrToDt><FrDtTm>2100-01-10T23:59:59</FrDtTm></FrToDt>"
        for content in (daily(11, 800, 800), daily(11, 800, 800, head=evening),
                        camt(statement(800, opening=800, first=11, last=13))):
            self.assertEqual(self.check(0, content.replace("PRCD", "OPBD")), [])
        self.check(0, daily(11, 1000, 800, PAYOUT).replace("PRCD", "OPBD"), says=["01-10 to "])
