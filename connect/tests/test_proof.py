"""A coincidence of amounts is never proof: single cases, and whole months with planted errors."""
import io
import os
import random

import months
from bank_files import HEAD, BankCase
from payledger import new_id
from support import open_books, pay

SEED = int(os.environ.get("PAYLEDGER_SEED", 0))


class Basic(BankCase):
    def check(self, status, payments, lines, *options):
        """Runs March 2100 in both directions, with and without balances. Returns the verdicts."""
        for sign in (1, -1):
            for balances in (["--opening-balance", "0"], []):
                path = self.folder / "march.csv"
                path.write_text(HEAD + "".join(
                    f"{months.calendar(day)},{sign * amount}.00,EUR,{text}\n"
                    for day, amount, text in lines))
                output = io.StringIO()
                self.assertEqual(months.run(
                    [months.Row(day, sign * amount * 100, text) for day, amount, text in payments],
                    ["reconcile", "bank", str(path), "--month", "2100-03", *balances, *options],
                    output), status, output.getvalue())
        return [line.partition(",")[0] for line in output.getvalue().splitlines()
                if ",EUR," in line]

    def test_payments_of_the_next_month_do_not_explain_a_line(self):
        for days in ((32, 33), (32, 32), (31, 32), (30, 31), (10, 11)):
            for options in ([], ["--allow-in-transit"]):
                self.assertNotIn("matched", self.check(
                    1, [(days[0], 30, "a 1"), (days[1], 50, "a 2")],
                    [(min(days[1], 31), 80, "debit")], *options))
        self.check(1, [(32, 80, "a")], [(31, 30, "x"), (31, 50, "y")], "--allow-in-transit")
        self.check(1, [(31, 30, "a 1"), (31, 50, "a 2")], [(29, 80, "x")], "--allow-in-transit")

    def test_payments_of_the_previous_month_do_not_explain_a_line(self):
        path = self.folder / "march.csv"
        path.write_text(HEAD + "2100-03-01,80.00,EUR,credit\n")
        payments = [months.Row(0, 3000, "a 1"), months.Row(0, 5000, "a 2")]
        command = ["reconcile", "bank", str(path), "--month", "2100-03"]
        self.assertEqual([months.run(payments, command + options) for options in (
            [], ["--opening-balance", "80"], ["--opening-balance", "0"])], [1, 1, 0])

    def test_a_line_with_a_reference_pays_nobody_else(self):
        for text in ("Ann", "Thanks ANN"):
            self.assertEqual(self.check(1, [(10, 100, "Ann"), (10, 50, "Bob")], [(10, 150, text)]),
                             ["amount_differs", "ledger_only"])
        self.check(1, [(10, 100, "Ann"), (10, 50, "Bob"), (10, 7, "Cy")], [(10, 157, "Ann Bob")])
        self.check(1, [(10, 100, "Ann")], [(10, 60, "Ann"), (10, 40, "Eve")])

    def test_errors_that_cancel_out_do_not_hide_in_a_day(self):
        run = [(10, 30, "payout 1"), (10, 50, "payout 2")]
        for one, others in (
                ((10, 100, "Ann"), [(10, 100, "Eve"), (10, 20, "Bob"), (10, -20, "Cy")]),
                ((10, 100, "Ann"), [(10, 100, "Eve"), (10, 20, "a"), (10, -5, "b"), (10, -15, "")]),
                ((10, 80, "SEPA"), [*run, (10, 20, "payout 3"), (10, -20, "top-up 1")]),
                ((10, 80, "SEPA"), [*run, (10, 20, "payout 3"), (11, -20, "payout 4")])):
            self.check(1, others, [one])
            self.check(1, [one], others)
        earlier = [(3, 7, "payout 5"), (3, 8, "payout 6")]
        self.check(1, [*earlier, *run, (10, 20, "payout 3"), (10, -20, "payout 4")],
                   [(3, 15, "SEPA"), (10, 80, "SEPA")])

    def test_a_net_settlement_can_have_amounts_that_cancel_out(self):
        sales = [(10, 30, "sale 1"), (10, 50, "sale 2"), (10, 20, "sale 3")]
        self.check(0, [*sales, (10, -20, "sale 3")], [(11, 80, "net 2")])
        self.check(0, [(3, 9, "sale 0"), (3, -2, "refund 0"), *sales, (10, -20, "refund 1")],
                   [(4, 7, "net 1"), (11, 80, "net 2")])

    def test_any_text_of_a_line_can_name_a_payment_of_another_month(self):
        self.new_ledger()
        open_books(self.client)
        for day, amount, text in ((-20, 8000, "inv 7"), (10, 3000, "Bob"), (10, 5000, "Cy")):
            pay(self.client, amount=amount, reference=text,
                effective_at=f"{months.calendar(day)}T10:00:00Z")
        path = self.folder / "march.csv"
        for status, note in enumerate(("inv 8", "inv 7")):
            path.write_text(f"date,amount,reference,note\n2100-03-10,80.00,transfer,{note}\n")
            self.connect("reconcile", "bank", str(path), "--month", "2100-03", "--effective",
                         status=status)

    def test_part_of_a_day_is_no_group(self):
        self.check(1, [(30, 10, "p1"), (30, 20, "p2"), (30, 40, "p3")], [(31, 50, "batch")],
                   "--allow-in-transit")

    def test_a_line_that_is_left_over_before_the_period_keeps_its_claim(self):
        payments = [(-1, 50, "card 1"), (-1, 30, "card 2"), (-1, -3, "card 3")]
        self.check(1, payments, [(1, 80, "debit"), (0, 77, "settlement"), (-4, 0, "")])

    def test_an_earlier_day_does_not_hide_a_payment_to_the_wrong_payee(self):
        self.assertEqual(months.measure([72], ["wrong payee"]), ([], [], 1))

    def test_whole_days_match(self):
        payments = [(8, 10, "p1"), (8, 20, "p2"), (8, 40, "p3"), (9, 30, "p4"), (9, 50, "p5")]
        for lag in (-1, 0, 1, 3):
            self.assertEqual(self.check(0, payments, [(8 + lag, 70, "batch"), (9 + lag, 80, "")]),
                             ["matched"] * 5)
        self.check(0, payments, [(10, 150, "both days")])
        self.check(0, [*payments[:4], (9, 40, "p5")], [(9, 70, "batch"), (10, 70, "batch")])
        self.check(0, [*payments[:3], (8, 30, "wage a"), (8, 50, "wage b")],
                   [(8, 80, "wages"), (9, 70, "batch")])
        self.check(0, [(day + 22, *rest) for day, *rest in payments],
                   [(31, 70, "batch"), (31, 80, "batch")], "--allow-in-transit")
        self.check(0, [(9, 80, "takings")], [(8, 30, "card"), (8, 50, "cash")])

    def test_a_day_with_one_payment_needs_another_sum_with_the_same_text(self):
        payments = [(8, 10, "p1"), (8, 20, "p2"), (12, 40, "p3")]
        self.check(0, payments, [(8, 30, "batch 1"), (12, 40, "batch 2")])
        self.check(1, payments, [(8, 30, "batch 1"), (12, 40, "card 2")])
        self.check(1, [*payments[:2], (12, 40, "rent")], [(8, 30, "batch 1"), (12, 40, "batch 2")])

    def test_a_day_that_can_be_in_transit_needs_an_earlier_sum_with_the_same_text(self):
        last = [months.Row(30, -3000, "p3"), months.Row(30, -5000, "p4")]
        early = [months.Row(9, -1000, "p1"), months.Row(9, -2000, "p2")]
        for before, text, status in (("p1 p2", "Batch 2", 1), ("Batch 1", "Card 2", 1),
                                     ("Batch 1", "Batch 2", 0)):
            month = months.Month("", "alone", [([months.Row(9, -3000, before)], early),
                                               ([months.Row(31, -8000, text)], last)])
            self.assertEqual(months.status(month, self.folder), status, text)

    def test_random_months_pass_unless_they_have_an_error(self):
        print("seed", SEED)
        self.assertEqual(months.measure(range(SEED, SEED + 36), ())[0], [])
        for at, error in enumerate(months.ERRORS):
            _, passed, planted = months.measure(range(SEED + at, SEED + at + 15, 5), [error])
            self.assertEqual((passed, planted), ([], 3))

    def test_random_months_give_the_same_result_from_a_real_ledger(self):
        for seed, error in ((1, "unknown line"), (7, "two under one reference")):
            month = months.generate(seed)
            self.new_ledger()
            open_books(self.client)
            self.client.account.update(id="ann", overdraft="unlimited")
            self.client.call("payment.batch", {"mode": "atomic", "items": [
                {"id": new_id(), "amount": abs(row.amount), "reference": row.text,
                 "effective_at": f"{months.calendar(row.day)}T10:00:00Z",
                 **dict(zip(("debit", "credit"), ("bank", "ann")[::1 if row.amount > 0 else -1]))}
                for row in month.rows(1)]})
            for status, one in enumerate((month, months.plant(month, error, random.Random(seed)))):
                self.connect(*months.arguments(one, self.folder), "--effective", status=status)
