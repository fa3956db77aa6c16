"""A bank often repeats the reference of a payout or hold for its refunds and captures."""
from bank_files import BankCase
from payledger import new_id
from support import open_books, pay

PAYOUTS = ["-1.00,PO-1,", "-2.00,PO-2,"]
RETURN = ["1.00,PO-1,"]
REFUNDS = ["0.10,RF-a,", "0.10,RF-b,", "0.30,RF-c,"]
CAPTURES = ["0.05,part one,", "0.07,part two,"]


class Basic(BankCase):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        client, create = cls.client, cls.client.payment.create
        open_books(client)
        client.cluster.clock(advance_to="2100-01-01T10:00:00Z")
        pay(client, "bank", "ann", 1000)
        hold = create(id=new_id(), debit="bank", credit="ann", amount=50, hold_seconds=9999999,
                      reference="order 9")["id"]
        client.cluster.clock(advance_to="2100-01-13T10:00:00Z")
        one, two = (create(id=new_id(), debit="ann", credit="bank", amount=100 * n,
                           reference=f"PO-{n}")["id"] for n in (1, 2))
        create(id=new_id(), refund=one, amount=100, reference="PO-1 returned")
        for name, amount in (("a", 10), ("b", 10), ("c", 30)):
            create(id=new_id(), refund=two, amount=amount, reference=f"RF-{name}")
        for name, amount in (("one", 5), ("two", 7)):
            create(id=new_id(), capture=hold, amount=amount, keep=True, reference=f"part {name}")

    def problems(self, lines, status=1):
        content = "date,amount,reference,description\n" + "".join(
            f"2100-01-13,{line}\n" for line in lines)
        return [row for row in self.verdicts(content, status=status) if row[0] != "matched"]

    def test_a_line_can_name_the_original_of_a_refund_or_capture(self):
        for lines in (
                RETURN + REFUNDS + CAPTURES,
                ["1.00,Return of po-1: account closed,"] + REFUNDS + CAPTURES,
                ["1.00,PO-1 returned,", "0.10,PO-2,", "0.10,RF-a,PO-2", "0.30,PO-2,"] + CAPTURES,
                RETURN + ["0.10,PO-2,"] * 2 + ["0.30,PO-2,", "0.07,order 9,", "0.05,order 9,"],
                RETURN + ["0.50,PO-2,", "0.12,order 9,"],
                ["0.60,PO-1,", "0.40,PO-1,"] + REFUNDS + CAPTURES):
            self.assertEqual(self.problems(lines + PAYOUTS, status=0), [], lines)

    def test_an_unpaid_refund_does_not_spoil_the_group_of_its_original(self):
        self.assertEqual(self.problems(["-3.00,PO-1 PO-2,"] + REFUNDS + CAPTURES),
                         [("ledger_only", "", "PO-1 returned")])

    def test_a_payout_and_its_return_each_need_their_own_line(self):
        rest = PAYOUTS[1:] + REFUNDS + CAPTURES
        for lines, expected in (
                (PAYOUTS[:1], [("ledger_only", "", "PO-1 returned")]),
                (RETURN, [("ledger_only", "", "PO-1")]),
                (PAYOUTS[:1] * 2, [("amount_differs", "-1.00", "PO-1 returned")]),
                (PAYOUTS[:1] + ["0.95,PO-1,"], [("amount_differs", "0.95", "PO-1 returned")]),
                (PAYOUTS[:1] + RETURN * 2, [("bank_only", "1.00", "")]),
                (PAYOUTS[:1] + RETURN + ["1.00,PO-1 returned,"], [("bank_only", "1.00", "")])):
            self.assertEqual(self.problems(lines + rest), expected, lines)

    def test_a_line_that_names_one_refund_does_not_match_another(self):
        rest = PAYOUTS + RETURN + CAPTURES
        self.assertEqual(self.problems(["0.10,RF-a,PO-2"] * 2 + REFUNDS[2:] + rest),
                         [("possible", "0.10", "RF-b")])
        self.assertEqual(self.problems(["0.30,RF-a,PO-2", "0.10,RF-c,PO-2", "0.10,RF-b,"] + rest),
                         [("amount_differs", "0.30", "RF-a"), ("amount_differs", "0.10", "RF-c")])

    def test_a_line_that_names_a_hold_matches_no_whole_day(self):
        self.assertTrue(self.problems(PAYOUTS + RETURN + CAPTURES + ["0.50,for order 9,"]))

    def test_a_return_that_the_bank_also_booked_before_the_period_is_reported(self):
        content = "date,amount,reference,description\n2100-01-12,1.00,PO-1,\n" + "".join(
            f"2100-01-13,{line}\n"
            for line in PAYOUTS + REFUNDS + CAPTURES + ["1.00,PO-1 returned,"])
        rows = self.verdicts(content, "--from", "2100-01-13")
        self.assertIn(("bank_only", "1.00", ""), rows)
