"""Reconciliation against statements with planted differences, and the rules for bank files."""
import os
import re
import subprocess
from datetime import date

from bank_files import HEAD, BankCase, add_books, camt, entry, statement
from payledger import new_id
from payledger_connect.bank_values import read_amount, read_date
from support import BUILD, PROGRAM, open_books

PLAIN = HEAD + "2100-01-13,1500.50,EUR,Müller 1\n2100-01-14,-20.00,EUR,payout\n"
BOOKS = [  # day of January 2100, amount, reference
    (13, 150050, "Müller 1"), (14, -2000, "payout"), (17, 1100, "early"), (18, 1200, "too early"),
    (20, 1000, "differs"), (21, 333, "typo"), (21, 444, "twin 1"), (21, 444, "twin 2"),
    (22, 555, "=forgotten"), (22, 2 ** 100, "huge"), (22, 666, "wanted twice"), (27, 777, "late")]
FIRST = ("<Refs><EndToEndId>NOTPROVIDED</EndToEndId></Refs>{}"
         "<RmtInf><Ustrd>Müller</Ustrd><Ustrd>1</Ustrd></RmtInf>")
SECOND = ("{}<RmtInf><Ustrd>thanks</Ustrd><Strd><CdtrRefInf><Ref>payout</Ref></CdtrRefInf></Strd>"
          "</RmtInf>")
CAMT = camt(statement("1480.50", entry("1500.5", details=[FIRST.format("")]),
                      entry("20", "DBIT", [SECOND.format("")]), entry(9, status="<Cd>PDNG</Cd>")))


class Basic(BankCase):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        add_books(cls.client, BOOKS)
        hold = cls.client.payment.create(id=new_id(), debit="bank", credit="ann", amount=900,
                                         hold_seconds=60, reference="order 9")
        cls.client.payment.create(id=new_id(), capture=hold["id"], amount=888)

    def assert_matches(self, content, *options):
        with self.subTest(content=content):
            self.assertEqual(self.verdicts(content, *options, status=0),
                             [("matched", "1500.50", "Müller 1"), ("matched", "-20.00", "payout")])

    def test_each_planted_difference_gets_its_verdict(self):
        huge = f"{2 ** 100 // 100}.{2 ** 100 % 100}"
        lines = [(20, "11.00", "early"), (20, "11.00", "early"), (21, "9.90", "differs"),
                 (24, "3.33", "tpyo"), (21, "4.44", ""), (22, huge, "huge"), (22, "6.66", "a"),
                 (23, "6.66", "b"), (22, "12.00", "c"), (24, "8.88", "order 9")]
        content = HEAD + "".join("2100-01-{},{},EUR,{}\n".format(*line) for line in lines)
        balance = "--opening-balance", "0"
        self.assertEqual(self.verdicts(content, *balance), [
            ("matched", "11.00", "early"), ("bank_only", "11.00", ""),
            ("amount_differs", "9.90", "differs"), ("possible", "3.33", "typo"),
            ("bank_only", "4.44", ""), ("matched", huge, "huge"), ("bank_only", "6.66", ""),
            ("bank_only", "6.66", ""), ("bank_only", "12.00", ""), ("matched", "8.88", "order 9"),
            ("ledger_only", "", "twin 1"), ("ledger_only", "", "twin 2"),
            ("ledger_only", "", "'=forgotten"), ("ledger_only", "", "wanted twice")])
        self.assertEqual([self.verdicts(content, "--days", "2")[at][0] for at in (0, 3, 9)],
                         ["bank_only"] * 3)
        self.rejected("credit-normal", "reconcile", "ann", "-")

    def test_equal_captures_of_one_hold_are_matched_by_the_nearest_day(self):
        self.new_ledger()
        open_books(self.client)
        self.client.cluster.clock(advance_to="2100-01-01T00:00:00Z")
        hold, captures = new_id(), {}
        self.client.payment.create(id=hold, debit="bank", credit="ann", amount=100,
                                   hold_seconds=9999999, reference="order 9")
        for day in (11, 14, 19):
            self.client.cluster.clock(advance_to=f"2100-01-{day}T10:00:00Z")
            captures[day] = self.client.payment.create(id=new_id(), capture=hold, amount=10,
                                                       keep=True)["id"]
        # The first capture was on the previous statement. The second reaches the bank a day late.
        content = HEAD + "2100-01-13,0.00,EUR,\n2100-01-15,0.10,EUR,order 9\n"
        self.assertEqual([row["payment"] for row in self.connect(*self.command(content)).rows()],
                         [captures[14]])
        self.assertEqual([row[0] for row in self.verdicts(content + "2100-01-19,0.00,EUR,\n")],
                         ["matched", "ledger_only"])

    def test_a_late_entry_is_matched_on_its_effective_day(self):
        self.new_ledger()
        open_books(self.client)
        self.client.cluster.clock(advance_to="2100-02-10T00:00:00Z")
        self.client.payment.create(id=new_id(), debit="bank", credit="ann", amount=700,
                                   reference="late", effective_at="2100-01-20T10:00:00Z")
        content = HEAD + "2100-01-20,7.00,EUR,late\n"
        self.assertEqual(self.verdicts(content), [("bank_only", "7.00", "")])
        self.assertRegex(self.err, "reference .late.: payment .*, dated 2100-02-10")
        self.assertEqual(self.verdicts(content.replace("-20", "-05"), "--effective"),
                         [("bank_only", "7.00", "")])
        self.assertRegex(self.err, "reference .late.: payment .*, dated 2100-01-20")
        self.assertEqual(self.verdicts(content, "--effective", status=0),
                         [("matched", "7.00", "late")])

    def test_csv_is_read_in_the_forms_that_people_save(self):
        for content in (
                PLAIN, PLAIN.encode("utf-8-sig"), PLAIN.encode("utf-16"),
                f"\ufeff{PLAIN}".encode("utf-16-be"),
                PLAIN.replace("\n", "\r"), PLAIN.replace("\n", ",,\r\n,,,\r\n") + "\x1a",
                PLAIN.replace(",", "\t"), PLAIN.replace(",", " | "),
                PLAIN.replace("ü", "u\u0308\u200b"), PLAIN.replace("payout\n", '"payout"'),
                'Account 12, "main"\nsep=;\n\n Reference;DATE;Currency;Amount\n'
                '"Müller 1" ;13.01.2100;eur;1.500,5 €\npayout;14 Jan 2100;EUR;20,00-'):
            self.assert_matches(content)
        self.assert_matches(
            'Day,Note,Net,Text\n01/13/2100,"a\nb","1,500.5",Müller 1\n1/14/2100,,(20),payout\n',
            "--column", "date=day", "--column", "amount=Net", "--column", "reference=Text",
            "--ignore", "note", "--set", "currency=EUR", "--major-units")

    def test_csv_is_read_in_the_forms_that_banks_export(self):
        for content, *options in (
                ("Konto;1\n\nBuchungstag;Valuta;Verwendungszweck;Soll (€);Haben (€)\n"
                 "13.01.2100;1.1.2100;Müller 1;0,00;1.500,50\n14.01.2100;;payout;20,00;\n"
                 "\nKein Kontoauszug".encode("cp1252"),),
                (PLAIN.encode("cp850"), "--encoding", "cp850"),
                ('Date,Paid in,Paid out,Who,Memo\n13Jan2100,1500.50,,a,="Müller 1"\n'
                 '14Jan2100,-,-20.00,5" disk,"for\npayout"\n',),
                ("Datum;Af Bij;Bedrag (EUR);Naam\n21000113;Bij;1500,50;Müller 1\n"
                 "21000114;Af;20,00;\n;;;payout\n",),
                ("date,amount,way,x\n2100-01-13,1500.50,T,Müller 1\n2100-01-14,20.00,U,payout\n",
                 "--column", "direction=way", "--direction", "T=in", "--direction", "u=out"),
                (PLAIN.replace("1500.50", "1500.50 CR").replace("-20.00", "20.00DR"),),
                (PLAIN.replace("1500", "-1500").replace("-20.00", "20.00"), "--negate"),
                ("date,in,out,x\n2100-01-13,,-1500.50,Müller 1\n2100-01-14,,20.00,payout\n",
                 "--out-sign", "+"),
                ("Müller 1;2100.01.13.;1500,50\npayout;2100.01.14.;-20,00\n", "--no-header",
                 "--column", "date=2", "--column", "amount=3"),
                (PLAIN + "2100-01-14,5.00,USD,x\n" + HEAD + "Total,1480.50,EUR,\n", "--where",
                 "currency=eur", "--where", "date!=Total")):
            self.assert_matches(content, *options)
        self.rejected("'USD'", *self.command(PLAIN.replace("EUR", "USD"), "--set", "currency=EUR"))
        self.assertEqual(self.verdicts(
            "date,amount,Fee,balance,x\n2100-01-13,1500.50,0.50,1500.00,Müller 1\n", "--column",
            "fee=Fee"), [("bank_only", "-0.50", ""), ("matched", "1500.50", "Müller 1")])

    def test_a_fee_that_is_not_read_stops_the_command(self):
        for names, cells, cause, *options in (
                ("Amount,Fee,Net", "1500.50,3.20,1497.30", "--column 'fee=Fee'"),
                ("Amount,Fee,Net", "1500.50,-3.20,1497.30", "'fee=Fee'", "--column",
                 "amount=amount"),
                ("Amount,Fee", "1500.50,€3.20", "'fee=Fee'", "--opening-balance", "0"),
                ("Betrag,Gebühren (EUR)", "1500.50,3.20 EUR", "'fee=Gebühren (EUR)'"),
                ("amount,processingFee", "-20.00,3", "'fee=processingFee'"),
                ("Paid in,Paid out,Bank charges", ",20.00,0.30", "'fee=Bank charges'"),
                ("Amount,Fee,Net,Balance", "1500.50,3.20,1497.30,", "'fee=Fee'"),
                *((f"Amount,{name}", "1500.50,3.20", f"'fee={name}'") for name in (
                    "Surcharge", "Deductions", "Withheld", "MDR", "FEEAMT", "TRANSACTIONFEE",
                    "fee1", "Kommission", "Provisie", "Opłata", "Комиссия", "振込手数料")),
                ("Amount,Cut,Payable", "1500.50,3.20,1497.30", "'fee=Cut'"),
                ("Amount,Cut,Total", "-20.00,0.30,-20.30", "'fee=Cut'"),
                ("Amount,Net", "1500.50,1497.30", "'amount=Net'"),
                ("Amount,Fee,VAT,Net", "1500.50,3.00,0.20,1497.30", "'fee=VAT'", "--column",
                 "fee=Fee")):
            with self.subTest(names=names):
                content = f"date,reference,{names}\n2100-01-13,Müller 1,{cells}\n"
                self.rejected(cause, *self.command(content, *options))
        for names, cells, *options in (
                ("Amount,Fee,Net", "1500.50,0.00,1500.50"),
                ("Gross,Fee,Net", "1503.70,3.20,1500.50"),
                ("Amount,Fee,Balance", "1500.50,3.20,1500.50"), ("Amount,Fee type", "1500.50,card"),
                ("Amount,Feedback", "1500.50,5"), ("Amount,Fee", "1500.50,3.20", "--ignore", "fee"),
                ("Amount,Fee", "1500.50,3.20", "--closing-balance", "1500.50"),
                ("Amount,Fee,VAT,Net", "1503.70,3.00,0.20,1500.50", "--column", "fee=Fee",
                 "--column", "fee=VAT")):
            self.verdicts(f"date,reference,{names}\n2100-01-13,Müller 1,{cells}\n", *options,
                          status=0)
        head = "date,reference,Amount,Fee,Net\n2100-01-13,Müller 1,"
        self.assertEqual(self.verdicts(head + "1500.50,3.20,1497.30\n", "--column", "fee=Fee"),
                         [("bank_only", "-3.20", ""), ("matched", "1500.50", "Müller 1")])

    def test_another_format_is_named(self):
        swift = ":20:X\r\n:25:1/2\r\n:28C:1/1\r\n:60F:C000113EUR0,00\r\n:62F:C000113EUR0,00\r\n-"
        for name, content in (
                ("MT940", swift), ("MT940", "{1:F01BANK}{2:I940BANK}{4:\n" + swift + "}"),
                ("MT940", "BANKNL2A\n940\nBANKNL2A\n" + swift), ("MT940", swift.encode("utf-16")),
                ("MT942", swift.replace(":60F:C000113", ":34F:")),
                ("BAI2", "01,BANK,US,000113,0800,1,,,2/\n02,US,BANK,1,000113,,EUR,2/\n"),
                ("OFX", "\ufeff\nOFXHEADER:100\nDATA:OFXSGML\n\n<OFX>"), ("OFX", "<OFX></OFX>"),
                ("OFX", '<?xml version="1.0"?>\n<?OFX OFXHEADER="200"?>\n<OFX/>'),
                ("QIF", "!Type:Bank\nD1/13/2100\n^\n"), ("JSON", '[\n {"date": "2100-01-13"}]'),
                ("CODA", "0000013010030005        1".ljust(128)),
                ("HTML", "<!DOCTYPE html>\n<html><table>")):
            with self.subTest(content=content):
                self.rejected(f"the file is {name},", *self.command(content))

    def test_what_was_inferred_from_a_csv_file_is_reported(self):
        content = "Posting Date,Net,Note\n01/02/2100,1.00,é\n01/13/2100,1.00,x\n,,y\n"
        content = content.encode("cp1252")
        done = self.connect(*self.command(content, "--month", "2100-01"), status=1)
        self.assertEqual(done.rows()[0]["bank_date"], "2100-01-02")
        self.verdicts(content)
        for text in ("date is 'Posting Date', amount is 'Net'", "references: 'Note'",
                     "Windows-1252", "order mdy, as '01/13/2100' shows",
                     "1 rows have no amount, the first in line 4"):
            self.assertIn(text, self.err)

    def test_a_file_of_one_line_keeps_its_reference(self):
        for reference in ("é", "€½ §°", "œ£µ¿"):
            for encoding in ("utf-8", "utf-16", "cp1252"):
                done = self.connect(*self.command(
                    f"2100-01-20,7.00,{reference}\n".encode(encoding), "--no-header", "--column",
                    "date=1", "--column", "amount=2", "--column", "reference=3"), status=1)
                self.assertEqual(done.rows()[0]["bank_reference"], reference, encoding)

    def test_a_statement_can_come_from_a_pipe(self):
        done = subprocess.run([PROGRAM, "reconcile", "bank", "-", "--node", self.nodes,
                               "--from", "2100-01-13", "--to", "2100-01-14"],
                              input=PLAIN.encode("cp1252"), capture_output=True)
        self.assertEqual((done.returncode, done.stdout.count(b"\nmatched")), (0, 2))

    def test_camt_has_versions_envelopes_and_accounts(self):
        self.assert_matches(CAMT.replace("001.08", "001.13"))
        self.assert_matches(f"<Envelope><AppHdr/>{CAMT}</Envelope>")
        self.assert_matches(CAMT.replace("PRCD", "ITBD").replace("CLBD", "ITBD"))
        self.assert_matches(CAMT.replace("PRCD", "OPAV"))
        other = statement(7, entry(1), account="DE 2")  # it does not even add up
        both = CAMT.replace("<Stmt>", other + "<Stmt>")
        self.assert_matches(both, "--bank-account", "1")
        self.assert_matches(CAMT.replace("<Stmt>", other.replace("EUR", "USD") + "<Stmt>"))
        self.rejected("add up", *self.command(both, "--bank-account", "de2"))
        self.rejected("'DE 2' in 'EUR', '1' in 'EUR'", *self.command(both, "--bank-account", "3"))
        self.rejected("--bank-account", *self.command([CAMT, camt(other)]))

    def test_a_bad_csv_file_names_its_cause(self):
        for content, cause in (
                ("", "empty"), (b"PK\3\4\x14\0", "workbook"),
                (PLAIN.encode("utf-16-le"), "order mark"), (PLAIN.encode("utf-32"), "not text"),
                (PLAIN.encode() + "é\n".encode("cp1252"), "line 2: the file mixes"),
                (PLAIN.encode("cp850"), "--encoding"), (PLAIN + "\0\n", "line 4 is not"),
                (PLAIN.encode("utf-16")[:-1], "damaged file"), (PLAIN[:-2], "no newline"),
                (PLAIN + "x" * 70000, "line 4 is too long"),
                (PLAIN.replace("amount", "amuont\x1b"), "The columns are 'date', 'amuont?'"),
                (PLAIN.replace("currency", ""), "--ignore 3"),
                (PLAIN.removeprefix(HEAD), "--no-header"),
                (PLAIN + "Total,1480.50,EUR,\n", "--where 'date!=Total'"),
                (PLAIN + "2100-01-14;1.00;EUR;other separator\n", "1 fields"),
                ("text,date,amount\na,2100-01-13,1.00\ncut her", "line 3: 1 fields"),
                ("Date,Amount (USD)\n2100-01-13,1.00\n", "the account has EUR"),
                ("date,amount,State\n2100-01-13,1.00,PENDING\n", "--where 'State!=PENDING'"),
                ("date,amount,Kind\n2100-01-13,1.00,Debit\n", "--column 'direction=Kind'"),
                ("date,amount,direction\n2100-01-13,1.00,U\n", "--direction WORD"),
                ("date,amount,direction\n2100-01-13,-1.00,C\n", "--out-sign"),
                ("date,in,out\n2100-01-13,,1.00\n2100-01-13,,-2.00\n", "--out-sign"),
                ("date,in,out\n2100-01-13,1.00,2.00\n", "both in and out"),
                ("date,amount,balance\n2100-01-13,1.00,1.00\n2100-01-14,2.00,9.00\n",
                 "line 3: the balance does not follow"),
                ("date,amount,balance\n2100-01-13,1.00,1.00\n2100-01-13,-1.00,0.00\n",
                 "both orders"),
                (PLAIN.replace("reference", "amount"), "given twice"),
                ("2100-01-12,1.00,EUR,a\n" + PLAIN, "line 1 looks like a booking"),
                (PLAIN.replace("1500.50", "1500,50"), "line 2: field 5"),
                (PLAIN.replace("EUR,p", "USD,p"), "line 3: currency 'USD'"),
                (PLAIN.replace("-20.00", "-20"), "--major-units"),
                (PLAIN.replace("-20.00", '"1,500"'), "--decimal-mark"),
                (PLAIN.replace("-20.00", "1.25E+03"), "rounded"),
                (PLAIN.replace("2100-01-14", "01/02/2100"), "2100-01-02 or 2100-02-01"),
                (PLAIN.replace("Mü", '"Mü'), "unbalanced quotes"),
                (PLAIN.replace("Mü", '"Mü"'), "unbalanced quotes"),
                (PLAIN.replace("Mü", '"Mü').replace("out", 'out"'), "line break"),
                (PLAIN + "2100-01-14,1.00\n", "2 fields")):
            with self.subTest(cause=cause):
                self.rejected(cause, *self.command(content))
        self.rejected("No such file", "reconcile", "bank", self.folder / "absent")

    def test_amounts_are_read_as_payledger_batch_reads_them(self):
        self.client.currency.create(code="KWD", scale=3)
        texts = ["1500.5", "1,500.50", "1.500,50", "1 500,5", "1'500.50", "1,500", "1.500", "1.234",
                 "1,234", "0.500", "1,500,000", "1,50,0.00", "12", "0012", "012.50", "+5.00", "5.",
                 "1e3", "5 {}", "{} 5,5", "5.00 USD", "1.2345", "1.2300", "1.500.5", "1,500 {}"]
        for code, scale, separator, usual, mark in (
                ("EUR", 2, ",", ".", None), ("KWD", 3, ";", ",", None), ("KWD", 3, "|", None, None),
                ("EUR", 2, ";", ",", ".")):
            for name in ("from", "to"):
                self.client.account.open(id=name + code, currency=code, overdraft="unlimited")
            for cell in (text.format(code) for text in texts):
                try:
                    ours = read_amount(cell, code, scale, mark=mark, usual=usual, major_units=False)
                except ValueError:
                    ours = None
                rows = (("id", "debit", "credit", "currency", "amount"),
                        (id_ := new_id(), f"from{code}", f"to{code}", code, f'"{cell}"'))
                done = subprocess.run(
                    [f"{BUILD}/payledger", "--node", self.nodes.removeprefix("http://"), "batch",
                     "-", *(["--decimal-mark", mark] if mark else [])], text=True,
                    input="".join(separator.join(row) + "\n" for row in rows), capture_output=True,
                    env={**os.environ, "HOME": self.folder})
                self.assertEqual(ours, None if "line 2:" in done.stderr
                                 else self.client.payment.get(id=id_)["legs"][0]["amount"], cell)

    def test_a_file_must_not_contradict_the_assumed_decimal_mark(self):
        def command(*rows, separator=";"):
            rows = ["date;amount;balance;reference", *(f"2100-01-13;{row}" for row in rows)]
            text = "".join('"' + row.replace(";", f'"{separator}"') + '"\n' for row in rows)
            return ["reconcile", "dinars", *self.command(text)[2:]]

        self.client.currency.create(code="KWD", scale=3)
        self.client.account.open(id="dinars", currency="KWD", normal="debit")
        for other in ("1,250.750", "(12.5)", "KWD 1,250,750", "0.500 DR"):
            for rows, lines in ((("1,500;;a", f"{other};;b"), (2, 3)),
                                ((f"{other};;b", "1,500;;a"), (3, 2)),
                                ((f"1,500;{other};a",), (2, 2))):
                said = self.rejected(f"line {lines[0]}: amount '1,500'", *command(*rows))
                self.assertIn(f"line {lines[1]} has '{other}'", said)
        self.rejected("write it like 1500.000", *command("2,5;;a"), "--opening-balance", "1,500")
        both = "1,500;;a", "1,250.750;;b"
        self.rejected("line 3 has", *command(*both), "--where", "reference=a")
        self.rejected("line 3 has", *command("-1.500;;a", "2,5;;b", separator=","))
        for rows, options, amount in (
                (both, ("--decimal-mark", ".", "--major-units"), "1500.000"),
                (("1,500;;a", "1.250,750;;b"), (), "1.500"), (("1,5;;a", both[1]), (), "1.500")):
            self.assertEqual(self.connect(*command(*rows), *options, status=1).rows()[0][
                "bank_amount"], amount)

    def test_signs_and_dates_have_one_reading(self):
        for text in ("-5.00", "−5,00", "5.00-", "(5.00)", "-€5.00", "€-5.00", "eur -5", "(5 €)"):
            self.assertEqual(read_amount(text, "EUR", 2, mark=None, usual=None, major_units=False),
                             -500, text)
        for text in ("--5.00", "-5.00-", "(-5.00)", "5.00 DR", "$5.00", "", "-", "5€00"):
            with self.assertRaises(ValueError, msg=text):
                read_amount(text, "EUR", 2, mark=None, usual=None, major_units=True)
        with self.assertRaisesRegex(ValueError, "not a number of JPY like -1999"):
            read_amount("12.50 USD", "JPY", 0, mark=None, usual=None, major_units=True)
        for text, order in (("2026-02-01", "mdy"), ("20260201", None), ("2026/2/1 9:30", None),
                            ("2026-02-01T23:59:59-05:00", None), ("1.2.26", None),
                            ("1 Feb 2026", None), ("February 1, 2026", "dmy"), ("01-FEB-26", "dmy"),
                            ("01/02/2026", "dmy"), ("2/1/26", "mdy")):
            self.assertEqual(read_date(text, order), date(2026, 2, 1), text)
        for text, order in (("13/02/26", None), ("13/02/2026", "mdy"), ("2026-02-30", None),
                            ("46054", None), ("1 Ju 2026", None), ("0001-01-01", None), ("", None)):
            with self.assertRaises(ValueError, msg=text):
                read_date(text, order)

    def test_camt_entries_are_split_into_their_details(self):
        amounts = ['<Amt Ccy="EUR">1500.50</Amt>',
                   '<AmtDtls><TxAmt><Amt Ccy="EUR">20.00</Amt></TxAmt></AmtDtls>'
                   "<CdtDbtInd>DBIT</CdtDbtInd>"]
        details = [FIRST.format(amounts[0]), SECOND.format(amounts[1])]
        self.assert_matches(CAMT)
        self.assert_matches(CAMT.replace("NOTPROVIDED", "Müller 1").replace(">1</U", ">2</U"))
        self.assert_matches(f'<?xml version="1.0" encoding="ISO-8859-1"?>{CAMT}'.encode("latin-1"))
        self.assert_matches(CAMT.encode("utf-16"))
        self.assert_matches(camt(statement("1480.50", entry("1480.50", "CRDT", details, "BOOK")),
                                 version="02"))
        with_fee = camt(statement("1479.50", entry("1479.50", details=details), last=17))
        self.assertEqual(self.verdicts(with_fee)[2:],
                         [("bank_only", "-1.00", ""), ("ledger_only", "", "early")])

    def test_camt_rows_share_a_bank_line_only_within_a_group(self):
        def bank_lines(content):
            done = self.connect(*self.command(content), status=1)
            return [row["bank_line"] for row in done.rows() if row["bank_line"]]

        parts = ['<Amt Ccy="EUR">3</Amt>', '<Amt Ccy="EUR">4</Amt>']
        content = camt(statement(15, entry(1), entry(2), entry(12, details=parts)))
        self.assertEqual(bank_lines(content)[:2], ["4", "5"])
        self.assertEqual(len(set(bank_lines(content))), 5)
        content = content.replace("\n", "")
        self.assertCountEqual(bank_lines(content), [
            f"1 col {found.start() + 1}" for found in re.finditer("<Ntry>|<TxDtls>", content)])

    def test_a_bad_camt_file_names_its_cause(self):
        for content, cause in (
                (CAMT.replace("1480.50", "1480.51"), "give 1480.50, but it closes with 1480.51"),
                ('<!DOCTYPE Document [<!ENTITY a "b">]>' + CAMT, "DOCTYPE"),
                (CAMT[:-20], "truncated"), (CAMT.replace("053", "052"), "camt.052"),
                (CAMT.replace("EUR", "CHF"), "'CHF'"), (CAMT.replace("1500.5", "1500,5"), "line 4"),
                (CAMT.replace("CLBD", "CLAV"), "lacks"), (camt(), "no statement"),
                (CAMT.replace("thanks", "x" * 5000), "more than 4096"),
                (camt("<a>" * 40), "nested"), (CAMT.replace("001.08", "001.14"), "02 to 13"),
                (CAMT.replace("<Stmt>", f'<Stmt a="{"x" * 2_000_000}">'), "a tag or comment"),
                (CAMT.replace("<Stmt>", f'<!--{"x" * 2_000_000}--><Stmt>'), "a tag or comment"),
                (camt(*(statement(1, entry(1), account=one) for one in "12")), "several accounts")):
            with self.subTest(cause=cause):
                self.rejected(cause, *self.command(content))

    def test_only_camt_needs_defusedxml(self):
        for content, status in ((PLAIN, 0), (CAMT, 2)):
            running = self.start(*self.command(content), patch="sys.modules['defusedxml'] = None")
            self.assertEqual(running.wait(), status)
        self.assertIn("apt install python3-defusedxml", running.log())
