"""The columns of a bank's file that decide what a row means: status, fees and descriptions."""
import csv
import io

import months
from bank_files import BankCase, camt, entry, statement
from payledger_connect.bank_values import read_amount
from payledger_connect.text import Failure

PAYOUTS = {"p1": -100, "p2": -200, "p3": -400}
CHARGES = {"ch_1": 10000, "ch_11": 5000}
FEE = "--column", "fee=Fee"
WITH_FEES = "Amount,Fee,Reference", "100.00,3.00,ch_1", "50.00,3.00,ch_11"


def payouts(name, *cells):
    return f"amount,reference,{name}", *(
        f"{amount // 100}.00,{text},{cell}" for (text, amount), cell in zip(PAYOUTS.items(), cells))


class Basic(BankCase):
    def status(self, books, lines, *options):
        """Puts the payments and the lines on one day. The first line is the header."""
        path, output = self.folder / "bank", io.StringIO()
        path.write_text(lines if isinstance(lines, str) else f"date,{lines[0]}\n" + "".join(
            f"{months.calendar(10)},{line}\n" for line in lines[1:]))
        period = [] if isinstance(lines, str) else ["--month", "2100-03"]
        try:
            status = months.run([months.Row(10, amount, text) for text, amount in books.items()],
                                ["reconcile", "bank", str(path), *period, *options], output)
        except Failure as error:
            status = 2
            output.write(str(error))
        self.said = output.getvalue()
        self.rows = list(csv.reader(one for one in self.said.splitlines() if ",EUR," in one))
        return status

    def test_a_status_that_is_not_known_to_mean_booked_is_a_question(self):
        for name, usual, odd in (
                ("Status", "Completed", "Rejected"), ("Status", "Paid", "Returned"),
                ("payoutStatus", "paid", "in_transit"), ("State", "Frob", "Frob"),
                ("Status", "Booked", "Not booked"), ("Status", "Booked", ""), ("Status", "", "7"),
                ("Buchungsstatus", "Gebucht", "Storniert"), ("État", "Exécuté", "Rejeté"),
                ("Estado", "Devuelto", "Devuelto"), ("Статус", "Исполнен", "Отклонен"),
                ("交易状态", "成功", "失败"), ("TxSts", "ACSC", "ACCP"), ("Result", "OK", "R01"),
                ("Info", "Umsatz gebucht", "Umsatz offen"), ("Note", "", "Rejected"),
                ("Status at bank", "Paid", "Rejected"), ("Merchant payout status", "Paid", "Frob"),
                ("Stage", "Paid", "Returned"), ("Disposition", "Processed", "Reversed"),
                ("Pending", "false", "true"), ("Booked", "yes", "no")):
            with self.subTest(name=name, odd=odd):
                lines = payouts(name, usual, usual, odd)
                self.assertEqual(self.status(PAYOUTS, lines), 2)
                self.assertIn(f"--where '{name}!={odd}'", self.said)
                self.assertEqual(self.status(PAYOUTS, lines, "--ignore", name), 0)
                self.assertEqual(self.status(PAYOUTS, lines, "--where", f"{name}={usual}",
                                             "--where", f"{name}={odd}"), 0)

    def test_an_unknown_status_gets_both_readings(self):
        lines = payouts("Status", "Sent", "Sent", "Sent")
        self.assertEqual(self.status(PAYOUTS, lines), 2)
        self.assertRegex(self.said, "means booked[^.]*'Status=Sent'.*not booked[^.]*'Status!=Sent'")
        self.assertEqual(self.status(PAYOUTS, lines, "--where", "Status=Sent"), 0)
        self.assertEqual(self.status(PAYOUTS, payouts("Status", "Paid", "Paid", "Failed")), 2)
        self.assertNotIn("Status=Failed", self.said)

    def test_the_status_of_a_trace_id_is_not_the_rows(self):
        for name, last, status in (("trace_id_status", "paid", 0), ("Trace ID Status", "paid", 0),
                                   ("trace_id_status", "failed", 2), ("trace_status", "paid", 2)):
            lines = payouts(f"{name},status", "supported,paid", "pending,paid",
                            f"unsupported,{last}")
            self.assertEqual(self.status(PAYOUTS, lines), status, self.said)

    def test_a_state_beside_an_address_can_be_a_status(self):
        self.assertEqual(self.status(PAYOUTS, payouts("City,State", "a,Paid", "b,Paid", "c,X1")), 2)

    def test_skipping_one_status_does_not_accept_the_others(self):
        lines, skip = payouts("Status", "Paid", "Pending", "Failed"), ("--where", "Status!=Pending")
        self.assertEqual(self.status(PAYOUTS, lines, *skip), 2)
        self.assertEqual(self.status({"p1": -100}, lines, *skip, "--where", "Status!=Failed"), 0)

    def test_booked_rows_raise_no_question(self):
        for column in (
                ("Status", "POSTED", "Payment completed", "Ausgeführt"), ("Status", "", "", ""),
                ("State", "CA", "NY", "OK"), ("City,State", "a,Ohio", "b,Iowa", "c,"),
                ("Address Status", "Confirmed", "Confirmed", "Non-Confirmed"),
                ("Status date", *["2100-03-10"] * 3), ("Note", "paid", "paid", "rent"),
                ("Statement", "a", "b", "c"),
                ("Status,Balance", "Frob,-1.00", "Returned,-3.00", "Frob,-7.00")):
            self.assertEqual(self.status(PAYOUTS, payouts(*column)), 0, self.said)

    def test_camt_names_an_unknown_status(self):
        for closing, status in ((0, 0), (9, 2)):
            self.assertEqual(self.status({}, camt(statement(
                closing, entry(9, status="<Prtry>Frob</Prtry>"), entry(1, status="PDNG")))), status)
            self.assertIn("'Frob'", self.said)
            self.assertNotIn("PDNG", self.said)

    def test_a_fee_matches_the_payments_that_are_named_after_its_row(self):
        layouts = (
            (WITH_FEES, *FEE),
            (("Gross,Fee,Net,Text", "100.00,-3.00,97.00,For CH_1", "50.00,-3.00,47.00,ch_11"),),
            (("Amount,Fee,VAT,Id", "100.00,2.50,0.50,ch_1", "50.00,2.50,0.50,ch_11"), *FEE,
             "--column", "fee=VAT"),
            (("Amount,Reference", "100.00,ch_1", "-3.00,ch_1", "50.00,ch_11", "-3.00,ch_11"),),
            (("Amount,Fee,Reference", "100.00,,ch_1", "0.00,3.00,ch_1", "50.00,3.00,ch_11"), *FEE),
            (("Amount,Fee,Reference", "150.00,6.00,ch_1 ch_11"), *FEE))
        for fees in (*({one: -300} for one in (
                "{} fee", "{}-fee", "fee_{}", "{}:Gebühr", "Card fee for {}", "{} (card fee)",
                "Fee ({})")), {"{} fee": -250, "{} VAT": -50}):
            books = {**CHARGES, **{name.format(charge): amount for charge in CHARGES
                                   for name, amount in fees.items()}}
            for layout in layouts:
                self.assertEqual(self.status(books, *layout), 0, self.said)
        self.assertEqual(self.status({"rent": -500}, (WITH_FEES[0], "0.00,5.00,rent"), *FEE), 0)
        self.assertEqual(self.status({**CHARGES, "fees": -600}, WITH_FEES, *FEE), 0)

    def test_a_wrong_fee_is_found(self):
        for fees, verdicts in (
                ({}, ["bank_only"]), ({"ch_1 fee": -301}, ["amount_differs"]),
                ({"ch_1 fee": 300}, ["amount_differs"]), ({"ch_1 refund": -300}, ["possible"]),
                ({"ch_1-2 fee": -300}, ["possible"]), ({"fee ch_11": -300}, ["possible"]),
                ({"ch_1 fee": -300, "fee ch_1": -300}, ["ledger_only"])):
            books = {**CHARGES, "ch_11 fee": -300, **fees}
            self.assertEqual(self.status(books, WITH_FEES, *FEE), 1)
            self.assertEqual([row[0] for row in self.rows if row[0] != "matched"], verdicts, fees)

    def test_digits_can_be_grouped_in_lakhs(self):
        def read(text):
            return read_amount(text, "INR", 2, mark=None, usual=".", major_units=True)

        for text in ("1,00,000.00", "₹1,00,000", "1 00 000,00", "1.00.000,00", "100\u2009000.00"):
            self.assertEqual(read(text), 100_000_00, text)
        self.assertEqual(read("-12,34,56,789.50"), -123_456_789_50)
        for text in ("1,00,00.00", "1,000,00,000.00", "1,00 000.00", "1,0,000.00", "1,00.00"):
            self.assertRaises(ValueError, read, text)

    def test_a_line_is_shown_by_its_description_and_not_by_its_type(self):
        for names, cells in (
                ("Details,Description", "DEBIT,Acme"), ("Details,Description", "DSLIP,Acme"),
                ("Details,Description", "Frob,Acme"), ("Description,Details", "Card payment,Acme"),
                ("Details,Payee,Status", "ACH_DEBIT,Acme,Completed"),
                ("Reference,Description", "NOTPROVIDED,Acme"), ("Details,Memo", "Acme,Thank you"),
                ("Reference,Description,Bank", ",Acme,First National"),
                ("Buchungstext,Name", "SEPA-Lastschrift,Acme"), ("Type,Name", "Direct debit,Acme")):
            self.status({}, (f"amount,{names}", f"-1.00,{cells}"))
            self.assertEqual(self.rows[0][5], "Acme", cells)
        for text in ("ATM WITHDRAWAL", "ONLINE TRANSFER"):
            self.status({}, ("amount,Details,Description,Type", f"-1.00,DEBIT,{text},ACCT_XFER"))
            self.assertEqual(self.rows[0][5], text)
        self.status({}, ("amount,Details,Memo", "-1.00,DEBIT,a"), "--column", "reference=Details")
        self.assertEqual(self.rows[0][5], "DEBIT")
