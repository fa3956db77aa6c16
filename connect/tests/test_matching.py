"""Which references and texts of a bank line match a payment."""
from bank_files import HEAD, BankCase, add_books, camt, entry, statement
from payledger_connect import groups
from payledger_connect.bank_values import Line
from payledger_connect.matching import Matcher
from payledger_connect.zones import parse_month

LONG = "payout to Ann Example for December 2099"
BOOKS = [(13, 100, "charge ch_4"), (13, 200, "ch_4"), (13, 200, "ch_41"), (13, 300, LONG),
         (13, 400, LONG + " a"), (13, 400, LONG + " b"), (13, 500, "Straße 5"), (13, 500, "1001")]


class Basic(BankCase):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        add_books(cls.client, BOOKS)

    def matched(self, content):
        return [row[2] if row[0] == "matched" else None for row in self.verdicts(content) if row[1]]

    def test_every_reference_and_text_of_an_entry_is_tried(self):
        own = "<Refs><EndToEndId>the payer's own</EndToEndId></Refs>"
        for path in ("RmtInf/Strd/CdtrRefInf/Ref", "RmtInf/Ustrd", "RmtInf/Strd/AddtlRmtInf",
                     "RmtInf/Strd/RfrdDocInf/Nb", "Refs/InstrId", "Refs/TxId", "Refs/Prtry/Ref",
                     "AddtlTxInf"):
            detail = "charge ch_4"
            for name in reversed(path.split("/")):
                detail = f"<{name}>{detail}</{name}>"
            self.assertEqual(self.matched(camt(statement(1, entry(1, details=[own + detail])))),
                             ["charge ch_4"], path)
        noted = entry(1, details=[own]).replace(
            "</Ntry>", "<AddtlNtryInf>SEPA charge ch_4</AddtlNtryInf></Ntry>")
        self.assertEqual(self.matched(camt(statement(1, noted))), ["charge ch_4"])
        wrapped = f"<RmtInf><Ustrd>{'.' * 32}ch_</Ustrd><Ustrd>41</Ustrd></RmtInf>"
        self.assertEqual(self.matched(camt(statement(2, entry(2, details=[wrapped])))), ["ch_41"])

    def test_a_number_that_the_bank_wrapped_stays_one_number(self):
        for rest, expected in (("2", None), ("Thanks", "charge ch_4")):
            text = f"<RmtInf><Ustrd>{'.' * 24}charge ch_4</Ustrd><Ustrd>{rest}</Ustrd></RmtInf>"
            self.assertEqual(self.matched(camt(statement(1, entry(1, details=[text])))), [expected])

    def test_a_payers_own_id_does_not_take_the_payment_of_another_line(self):
        text = "<RmtInf><Ustrd>{}</Ustrd></RmtInf>".format
        self.assertEqual(self.matched(camt(statement(
            10, entry(5, details=["<Refs><EndToEndId>1001</EndToEndId></Refs>" + text("Straße 5")]),
            entry(5, details=[text("1001")])))), ["Straße 5", "1001"])

    def test_a_loose_match_counts_if_it_is_the_only_one(self):
        for amount, texts, expected in (
                *((1, [text], ["charge ch_4"]) for text in (
                    "CHARGE CH_4", "Thanks for charge ch_4", "(Charge  ch_4).", "付charge ch_4款",
                    "/REMI/charge ch_4/EREF/x", "EREF+7SVWZ+charge ch_4ABWA+x")),
                *((1, [text], [None]) for text in (
                    "charge ch_41", "recharge ch_4", "charge ch_4-1", "charge ch_4.5", "charge ch_",
                    "charge ch_4/2", "charge ch_4a", "charge")),
                (2, ["for CH_41", "for CH_4"], ["ch_41", "ch_4"]),
                (2, ["ch_4 and ch_41"], [None]),
                (2, ["for ch_4", "again ch_4"], [None, None]),
                (2, ["Thank you for the payment with ch_4"], [None]),  # it may be ch_41, cut
                (2, ["ch_41", "ch_41 not ch_4"], ["ch_41", None]),
                (3, [LONG[:35]], [LONG]), (3, [LONG[:35].upper()], [LONG]),
                (3, [LONG[:30]], [None]), (4, [LONG[:35]], [None]),
                (5, ["STRASSE 5"], ["Straße 5"])):
            content = HEAD + "".join(f"2100-01-13,{amount}.00,EUR,{text}\n" for text in texts)
            self.assertEqual(self.matched(content), expected, texts)
        self.assertEqual(self.verdicts(HEAD + "2100-01-13,9.00,EUR,for STRASSE 5\n")[0],
                         ("amount_differs", "9.00", "Straße 5"))

    def test_the_work_grows_linearly_when_all_amounts_and_beginnings_are_equal(self):
        def steps(count):
            matcher, day, ticks = Matcher(), parse_month("2100-01")[0], []
            for n in range(count):
                matcher.add_payment(str(n), day, 5, f"{LONG} {n}")
                text = (f"FOR {LONG} {n}", LONG[:35], f"{LONG} 1")[n % 3]
                matcher.add_line(0, Line(n, day, 5, [text, "x"]))
            matcher.sql.set_progress_handler(lambda: ticks.append(1), 100)
            matcher.pair(3)
            groups.match_named(matcher)
            matcher.pair_differing(3)
            groups.WholeDays(matcher, {"days": 3, "start": 0, "end": 0}, True, True).match(
                lambda _: False)
            matcher.pair_possible(3)
            return len(ticks)

        self.assertLess(steps(1200), 5 * steps(300))
