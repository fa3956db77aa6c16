"""Reconciliation against statements with planted differences, and the rules for bank files."""
import os
import subprocess
from datetime import date

from payledger import new_id
from payledger_connect.bank_values import read_amount, read_date
from support import BUILD, Case, open_books, pay

HEAD = "date,amount,currency,reference\n"
PLAIN = HEAD + "2100-01-13,1500.50,EUR,Müller 1\n2100-01-14,-20.00,EUR,payout\n"
BOOKS = [  # day of January 2100, amount, reference
    (13, 150050, "Müller 1"), (14, -2000, "payout"), (17, 1100, "early"), (18, 1200, "too early"),
    (20, 1000, "differs"), (21, 333, "typo"), (21, 444, "twin 1"), (21, 444, "twin 2"),
    (22, 555, "=forgotten"), (22, 2 ** 100, "huge"), (22, 666, "wanted twice"), (27, 777, "late")]


def entry(amount, side="CRDT", details=(), status="<Cd>BOOK</Cd>", day=13):
    inner = "".join(f"<TxDtls>{one}</TxDtls>" for one in details)
    return (f'<Ntry><Amt Ccy="EUR">{amount}</Amt><CdtDbtInd>{side}</CdtDbtInd><Sts>{status}</Sts>'
            f"<BookgDt><Dt>2100-01-{day}</Dt></BookgDt><AcctSvcrRef>bank's own</AcctSvcrRef>"
            f"<NtryDtls>{inner}</NtryDtls></Ntry>\n")


def statement(closing, *entries, account="1", last=14):
    balances = "".join(
        f'<Bal><Tp><CdOrPrtry><Cd>{kind}</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">{amount}</Amt>'
        f"<CdtDbtInd>{side}</CdtDbtInd><Dt><Dt>2100-01-{day}</Dt></Dt></Bal>\n" for
        kind, amount, side, day in (("PRCD", 1, "DBIT", 12), ("CLBD", closing, "CRDT", last)))
    return (f"<Stmt><Acct><Id><Othr><Id>{account}</Id></Othr></Id></Acct>\n{balances}"
            f"{''.join(entries)}</Stmt>")


def camt(*statements, version="08"):
    return (f'<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.{version}">'
            f"<BkToCstmrStmt>{''.join(statements)}</BkToCstmrStmt></Document>")


FIRST = ("<Refs><EndToEndId>NOTPROVIDED</EndToEndId></Refs>{}"
         "<RmtInf><Ustrd>Müller</Ustrd><Ustrd>1</Ustrd></RmtInf>")
SECOND = ("{}<RmtInf><Ustrd>thanks</Ustrd><Strd><CdtrRefInf><Ref>payout</Ref></CdtrRefInf></Strd>"
          "</RmtInf>")
CAMT = camt(statement("1479.50", entry("1500.5", details=[FIRST.format("")]),
                      entry("20", "DBIT", [SECOND.format("")]), entry(9, status="<Cd>PDNG</Cd>")))


class Quick(Case):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        open_books(cls.client)
        for day, amount, reference in BOOKS:
            cls.client.cluster.clock(advance_to=f"2100-01-{day}T10:00:00Z")
            pay(cls.client, *("bank", "ann")[::1 if amount > 0 else -1], abs(amount),
                reference=reference)
        hold = cls.client.payment.create(id=new_id(), debit="bank", credit="ann", amount=900,
                                         hold_seconds=60, reference="order 9")
        cls.client.payment.create(id=new_id(), capture=hold["id"], amount=888)

    def command(self, content, *options):
        path = self.folder / "statement"
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return ["reconcile", "bank", path, *options]

    def verdicts(self, content, *options, status=1):
        return [(row["verdict"], row["bank_amount"], row["ledger_reference"])
                for row in self.connect(*self.command(content, *options), status=status).rows()]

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
        self.assertEqual(self.verdicts(content), [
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

    def test_csv_is_read_in_the_forms_that_people_save(self):
        for content in (
                PLAIN, PLAIN.encode("utf-8-sig"), PLAIN.encode("utf-16"), PLAIN.encode("utf-16-be"),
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

    def test_a_bad_csv_file_names_its_cause(self):
        for content, cause in (
                ("", "empty"), (HEAD, "no bookings"), (b"PK\3\4", "workbook"),
                (PLAIN.encode("cp1252"), "line 2 is not UTF-8"), (PLAIN + "\0\n", "line 4 is not"),
                (PLAIN.encode("utf-16")[:-1], "truncated UTF-16"), (PLAIN[:-2], "no newline"),
                (PLAIN + "x" * 70000, "line 4 is too long"),
                (PLAIN.replace("reference", "refrence\x1b"), "unknown columns: 'refrence?'"),
                (PLAIN.replace("currency", ""), "missing in the header: 'currency'"),
                (PLAIN.replace("reference", "amount"), "given twice"),
                ("2100-01-12,1.00,EUR,a\n" + PLAIN, "line 1 looks like a booking"),
                (PLAIN.replace("1500.50", "1500,50"), "line 2: field 5"),
                (PLAIN.replace("EUR,p", "USD,p"), "line 3: currency 'USD'"),
                (PLAIN.replace("-20.00", "-20"), "--major-units"),
                (PLAIN.replace("-20.00", '"1,500"'), "--decimal-mark"),
                (PLAIN.replace("-20.00", "1.25E+03"), "rounded"),
                (PLAIN.replace("2100-01-14", "01/02/2100"), "2100-01-02 or 2100-02-01"),
                (PLAIN.replace("Mü", '"Mü'), "unbalanced quotes"),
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
            cells, ours = [text.format(code) for text in texts], {}
            for number, cell in enumerate(cells, 2):
                try:
                    ours[number] = read_amount(cell, code, scale, mark=mark, usual=usual,
                                               major_units=False)
                except ValueError:
                    pass
            for name in ("from", "to"):
                self.client.account.open(id=name + code, currency=code, overdraft="unlimited")
            ids = {number: new_id() for number in range(2, len(cells) + 2)}

            def send(numbers):
                rows = [("id", "debit", "credit", "currency", "amount")] + [
                    (ids[n], f"from{code}", f"to{code}", code, f'"{cells[n - 2]}"')
                    for n in numbers]
                return subprocess.run(
                    [f"{BUILD}/payledger", "--node", self.nodes.removeprefix("http://"), "batch",
                     "-", *(["--decimal-mark", mark] if mark else [])], text=True,
                    input="".join(separator.join(row) + "\n" for row in rows), capture_output=True,
                    env={**os.environ, "HOME": self.folder}).stderr

            errors = send(ids)
            self.assertEqual([n for n in ids if f"line {n}:" not in errors], list(ours), errors)
            send(ours)
            self.assertEqual({n: self.client.payment.get(id=ids[n])["legs"][0]["amount"]
                              for n in ours}, ours)

    def test_signs_and_dates_have_one_reading(self):
        for text in ("-5.00", "−5,00", "5.00-", "(5.00)", "-€5.00", "€-5.00", "eur -5", "(5 €)"):
            self.assertEqual(read_amount(text, "EUR", 2, mark=None, usual=None, major_units=False),
                             -500, text)
        for text in ("--5.00", "-5.00-", "(-5.00)", "5.00 DR", "$5.00", "", "-", "5€00"):
            with self.assertRaises(ValueError, msg=text):
                read_amount(text, "EUR", 2, mark=None, usual=None, major_units=True)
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
        self.assert_matches(camt(statement("1479.50", entry("1480.50", "CRDT", details, "BOOK")),
                                 version="02"))
        with_fee = camt(statement("1478.50", entry("1479.50", details=details), last=17))
        self.assertEqual(self.verdicts(with_fee)[2:],
                         [("bank_only", "-1.00", ""), ("ledger_only", "", "early")])

    def test_a_bad_camt_file_names_its_cause(self):
        for content, cause in (
                (CAMT.replace("1479.50", "1479.51"), "give 1479.50, but it closes with 1479.51"),
                ('<!DOCTYPE Document [<!ENTITY a "b">]>' + CAMT, "DOCTYPE"),
                (CAMT[:-20], "truncated"), (CAMT.replace("053", "052"), "camt.052"),
                (CAMT.replace("EUR", "CHF"), "'CHF'"), (CAMT.replace("1500.5", "1500,5"), "line 4"),
                (CAMT.replace("CLBD", "CLAV"), "lacks"), (camt(), "no statement"),
                (CAMT.replace("thanks", "x" * 5000), "more than 4096"),
                (camt("<a>" * 40), "nested"),
                (camt(*(statement(0, entry(1), account=one) for one in "12")), "several accounts")):
            with self.subTest(cause=cause):
                self.rejected(cause, *self.command(content))

    def test_only_camt_needs_defusedxml(self):
        for content, status in ((PLAIN, 0), (CAMT, 2)):
            running = self.start(*self.command(content), patch="sys.modules['defusedxml'] = None")
            self.assertEqual(running.wait(), status)
        self.assertIn("apt install python3-defusedxml", running.log())
