"""Export, judged by hledger, xmllint and the ledger's own balances."""
import csv
import io
import json
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from decimal import Decimal
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

from cluster import free_ports
from payledger import __version__, new_id, parse_amount
from support import (PROGRAM, TOP, Case, add_cards_and_credit, add_history, add_user, open_books,
                     pay)

SCHEMA = Path(os.environ.get("PAYLEDGER_CAMT_SCHEMA")
              or Path(os.environ.get("PAYLEDGER_DATA", ""), "camt.053.001.08.xsd"))


class ExportCase(Case):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        cls.restricted = add_history(cls.client, cls.nodes)


class EffectiveCsv(Case):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        open_books(cls.client)

    def test_csv_selects_by_effective_time(self):
        def export(*more):
            done = self.connect("export", "csv", "--effective", *more)
            return [(row["reference"], row["effective_at"][:19]) for row in done.rows()], done.err

        pay(self.client, reference="early", effective_at="2020-11-30T23:00:00Z")
        pay(self.client, reference="late", effective_at="2020-12-31T23:00:00Z")
        today = pay(self.client, reference="today")["time"][:19]
        december = ("--from", "2020-12-01", "--to", "2020-12-31")
        rows, warning = export(*december)
        self.assertEqual(rows, [("late", "2020-12-31T23:00:00")])
        self.assertIn("still open", warning)
        self.client.period.set(closed_before="2020-12-31T23:00:00Z")
        self.assertIn("still open", export(*december)[1])
        rows, warning = export(*december, "--tz", "+01:00")
        self.assertEqual(rows, [("early", "2020-12-01T00:00:00")])
        self.assertNotIn("still open", warning)
        self.assertEqual(export("--from", "2021-01-01")[0], [("today", today)])
        for wrong in (("--to", "5"), ("--from", "2021-02-30"),
                      (*december[:2], "--to", "2020-11-30")):
            self.assertEqual(self.connect("export", "csv", "--effective", *wrong, status=2).out, "")


class LedgerZone(Case):
    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        open_books(cls.client)

    def test_a_truncated_zone_file_is_an_error(self):
        whole = Path("/usr/share/zoneinfo/Asia/Tokyo").read_bytes()
        self.client.period.set(zone="Cut")
        self.addCleanup(self.client.period.set, zone="")
        with tempfile.TemporaryDirectory() as folder, \
                mock.patch("payledger_connect.zones.TZPATH", [folder]):
            for size in (0, 4, 30, 100, -30, -7, -1):
                Path(folder, "Cut").write_bytes(whole[:size])
                self.rejected("truncated", "export", "csv")
                self.rejected("truncated", "export", "csv", "--tz", "Cut")

    def test_dates_are_in_the_zone_of_the_ledger(self):
        def december(*more):
            done = self.connect("export", "csv", "--effective", "--month", "2020-12", *more)
            return [row["reference"] for row in done.rows()], "not midnight" in done.err

        pay(self.client, reference="first", effective_at="2020-12-01T04:00:00Z")
        pay(self.client, reference="last", effective_at="2021-01-01T04:00:00Z")
        self.client.period.set(closed_before="2021-01-01T05:00:00Z")
        self.assertEqual(december(), (["first"], True))
        self.assertEqual(december("--tz", "-05:00"), (["last"], False))
        self.client.period.set(zone="America/New_York")
        self.assertEqual(december(), (["last"], False))
        self.assertIn("2020-12-01T00:00:00-05:00",
                      self.connect("export", "camt053", "bank", "--month", "2020-12").out)
        self.connect("export", "hledger", "--month", "2020-12", "--to", "5", status=2)
        self.client.period.set(zone="Mars/Olympus")
        self.assertIn("Mars/Olympus", self.connect("export", "csv", status=2).err)
        self.assertEqual(december("--tz", "UTC"), (["first"], False))


class Basic(ExportCase):
    def test_csv_adds_up_to_every_balance(self):
        sums, rows = Counter(), self.connect("export", "csv").rows()
        for row in rows:
            scale = self.client.scale(row["currency"])
            self.assertEqual(len(row["amount"].partition(".")[2]), scale)
            sums[row["debit"].lstrip("'")] += parse_amount(row["amount"], scale)
            sums[row["credit"].lstrip("'")] -= parse_amount(row["amount"], scale)
        for one in self.client.account.list():
            self.assertEqual(sums[one["id"]], one["posted"] * (-1, 1)[one["normal"] == "debit"])
        self.assertEqual({(row["kind"], bool(row["original"])) for row in rows},
                         {("", False), ("capture", True), ("refund", True)})

    def test_csv_has_no_formula_and_no_control_character(self):
        text = subprocess.check_output([PROGRAM, "--node", self.nodes, "export", "csv"],
                                       env={"PYTHONIOENCODING": "ascii"}).decode()
        self.assertIn("é😀", text)
        self.assertIsNone(re.search("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", text))
        for separator in ",;":
            for row in csv.reader(io.StringIO(text), delimiter=separator):
                self.assertEqual([one for one in row if re.match('[ "]*[-=+@＝＋－＠]', one)], [])

    def test_periods_meet_without_overlap(self):
        def rows(*options):
            return self.connect("export", "csv", *options).rows()

        january, february = rows("--to", "2100-01-31"), rows("--from", "2100-02-01")
        self.assertEqual(january + february, rows())
        self.assertEqual(february[0]["time"][:10], "2100-02-01")
        for day in ("2100-01-15", "31.01.2100", "31 Jan 2100", "31.01.2100 9:30Z"):
            self.assertEqual(rows("--to", day), january)
        self.assertEqual(rows("--from", january[-1]["seq"]), february)
        self.assertEqual(rows("--from", "2100-02-01 01:00+01:00", "--to", "9999-12-31"), february)
        for point, cause in (("21000201", "ledger ends at seq"), ("01/02/2100", "give a seq"),
                             ("2100-02-30", "give a seq"), ("2100-02-01T00:00", "its zone")):
            self.rejected(cause, "export", "csv", "--from", point)
        self.rejected("is after", "export", "csv", "--from", "9", "--to", "3")

    def test_the_original_reference_is_added_by_option(self):
        plain = self.connect("export", "csv").rows()
        added = self.connect("export", "csv", "--original-reference").rows()
        self.assertEqual({(row["kind"], row.pop("original_reference")) for row in added},
                         {("", ""), ("capture", "order 1"), ("refund", "order 1"), ("refund", "")})
        self.assertEqual(added, plain)
        for command in (["hledger"], ["camt053", "ann", "--month", "2100-02"]):
            self.assertEqual([self.connect("export", *command, *more).out.count("order 1")
                              for more in ([], ["--original-reference"])], [0, 3])

    def test_a_zone_moves_the_days_and_the_times(self):
        def rows(*options):
            return self.connect("export", "csv", *options).rows()

        everything, first = rows(), rows("--from", "2100-02-01")[0]
        for zone in ("America/New_York", "-05:00"):
            january = rows("--to", "2100-01-31", "--tz", zone)
            self.assertEqual(len(january), len(everything))
            self.assertEqual(january[everything.index(first)]["time"],
                             f"2100-01-31T19{first['time'][13:-1]}-05:00")
        self.assertEqual(rows("--from", "2100-01-31 19:00", "--tz", "-05:00")[0]["seq"],
                         first["seq"])
        self.assertNotIn("2100-02-01", self.connect("export", "hledger", "--tz", "-05:00").out)
        self.assertNotIn("<Ntry>", self.camt("ann", "2100-02", "--tz", "-05:00"))
        self.assertIn("<ToDtTm>2100-01-31T23:59:59-05:00",
                      self.camt("ann", "2100-01", "--tz", "-05:00"))
        self.rejected("Europe/Berlin", "export", "csv", "--tz", "Mars/Olympus")
        self.rejected("+01:00 or +02:00", "export", "csv", "--tz", "Europe/Berlin", "--from",
                      "2026-10-25 02:30")

    def test_a_restricted_key_gets_its_own_payments_and_no_journal(self):
        own = self.connect("export", "csv", key=self.restricted).rows()
        self.assertEqual({row["payment"] for row in own},
                         {line["payment"] for line in self.client.account.statement(id="ann")})
        self.rejected("sees all accounts", "export", "hledger", status=1, key=self.restricted)

    def test_a_date_does_not_depend_on_how_many_events_the_key_cannot_see(self):
        self.new_ledger()
        open_books(self.client)
        key, own = add_user(self.client, "viewer", "read", ["ann"]), pay(self.client)["id"]
        self.client.call("payment.batch", {"mode": "atomic", "results": "refused", "items": [
            {"id": new_id(), "legs": [{"debit": "bank", "credit": "shop", "amount": 1}] * 8}
            for _ in range(600)]})
        self.client.cluster.clock(advance_to="2100-01-01T00:00:00Z")
        later = pay(self.client)["id"]
        for options, payment in ((("--to", "2099-12-31"), own), (("--from", "2100-01-01"), later)):
            rows = self.connect("export", "csv", *options, key=key).rows()
            self.assertEqual([row["payment"] for row in rows], [payment])

    def test_an_unreachable_ledger_and_a_full_disk_are_reported(self):
        self.rejected("unreachable", "export", "csv", "--node", f"127.0.0.1:{free_ports(1)[0]}",
                      "--timeout", "100", status=4)
        done = subprocess.run([PROGRAM, "export", "csv", "--node", self.nodes], text=True,
                              stdout=open("/dev/full", "w"), stderr=subprocess.PIPE)
        self.assertEqual((done.returncode, done.stderr.count("\n")), (1, 1))
        self.assertIn("No space left", done.stderr)

    def camt(self, account, month, *more):
        return self.connect("export", "camt053", account, "--month", month, *more).out

    def test_camt053_has_the_statement(self):
        def amounts(name):
            return [int(Decimal(one.findtext("{*}Amt")) * 100) *
                    {"CRDT": 1, "DBIT": -1}[one.findtext("{*}CdtDbtInd")]
                    for one in root.iterfind(f".//{{*}}{name}")]

        root = ElementTree.fromstring(self.camt("ann", "2100-02"))
        lines = list(self.client.account.statement(id="ann", from_="2100-02-01T00:00:00Z"))
        self.assertEqual(amounts("Bal"), [100000, self.client.account.get(id="ann")["posted"]])
        self.assertEqual(100000 + sum(amounts("Ntry")), amounts("Bal")[1])
        self.assertEqual([one.text for one in root.iterfind(".//{*}AcctSvcrRef")],
                         [line["payment"].replace("-", "") for line in lines])
        self.assertIn("</Ustrd>&amp;]]>?", [one.text for one in root.iterfind(".//{*}Ustrd")])
        root = ElementTree.fromstring(self.camt("bank", "2100-01"))
        self.assertEqual((amounts("Bal"), amounts("Ntry")), ([0, -100000], [-100000]))

    def test_camt053_selects_by_effective_time_only_with_the_option(self):
        def export(*more):
            done = self.connect("export", "camt053", "late", "--month", "2099-06", *more)
            root = ElementTree.fromstring(done.out)
            return done, root, [one.text for one in root.iterfind(".//{*}Ntry//{*}Dt")]

        self.client.account.open(id="late", currency="EUR")
        pay(self.client, "bank", "late", 7, effective_at="2099-06-30T23:30:00Z")
        self.assertEqual(export()[2], [])
        self.assertEqual(export("--effective", "--tz", "+01:00")[2], [])
        done, root, (booked, value) = export("--effective")
        self.assertEqual((booked[:4], value), ("2100", "2099-06-30"))
        self.assertEqual([one.text for one in root.iterfind(".//{*}Bal/{*}Amt")], ["0.00", "0.07"])
        self.assertIn("still open", done.err)
        self.client.period.set(closed_before="2099-07-01T00:00:00Z")
        done, root, _ = export("--effective")
        pay(self.client, "late", "bank", 7)
        self.assertNotIn("still open", done.err)
        self.assertEqual(export("--effective")[1].findtext(".//{*}MsgId"),
                         root.findtext(".//{*}MsgId"))
        self.client.period.set(closed_before="2099-06-01T00:00:00Z",
                               if_seq=self.client.period.get()["changed_seq"])
        for debit, credit in (("bank", "late"), ("late", "bank")):
            pay(self.client, debit, credit, 3, effective_at="2099-06-15T00:00:00Z")
        self.client.period.set(closed_before="2099-07-01T00:00:00Z")
        self.assertNotEqual(export("--effective")[1].findtext(".//{*}MsgId"),
                            root.findtext(".//{*}MsgId"))

    def test_camt053_is_valid_by_the_iso_schema(self):
        if not SCHEMA.exists():
            self.skipTest(f"{SCHEMA} is missing (PAYLEDGER_DATA names its directory)")
        for arguments in (("ann", "2100-02"), ("ann", "2099-12"), ("ann:JPY", "2100-01"),
                          ("ann", "2100-01", "--tz", "-05:00", "--original-reference"),
                          ("bank:KWD", "2100-03", "--iban", "de89 3704 0044 0532 0130 00")):
            done = subprocess.run(["xmllint", "--noout", "--nonet", "--schema", SCHEMA, "-"],
                                  input=self.camt(*arguments).encode(), capture_output=True)
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_camt053_refuses_what_it_cannot_hold(self):
        self.client.currency.create(code="BTC", scale=8)
        for name, currency in (("a" * 35, "EUR"), ("coin", "BTC"), ("rich", "JPY")):
            self.client.account.open(id=name, currency=currency)
        pay(self.client, "bank:JPY", "rich", 10 ** 18)
        pay(self.client, "rich", "bank:JPY", 10 ** 18)
        for cause, status, account, *more in (
                ("three letters", 1, "ann:W2"), ("5 decimals", 1, "coin"), ("18 digits", 1, "rich"),
                ("--iban", 1, "a" * 35), ("not_found", 1, "nobody"),
                ("check digits", 2, "ann", "--iban", "DE88370400440532013000"),
                ("has not begun", 2, "ann", "--month", "2100-04"),
                ("month like", 2, "ann", "--month", "2100-13")):
            self.rejected(cause, "export", "camt053", account, "--month", "2100-03", *more,
                          status=status)


class Full(ExportCase):
    def hledger(self, journal, *arguments):
        return subprocess.run(["hledger", "-f", "-", *arguments], input=journal, encoding="utf-8",
                              capture_output=True, env={**os.environ, "LC_ALL": "C.UTF-8"})

    def test_hledger_recomputes_every_balance(self):
        for options in ((), ("--from", "2100-02-01")):
            journal = self.connect("export", "hledger", *options).out
            self.assertEqual(self.hledger(journal, "check").stderr, "")
            rows = list(csv.DictReader(io.StringIO(self.hledger(journal, "print", "-Ocsv").stdout)))
            self.assertEqual({row["code"] for row in rows} - {""}, {
                row["payment"] for row in self.connect("export", "csv", *options).rows()})
            self.assertEqual({(row["comment"], row["status"]) for row in rows}, {("", "")})
            self.assertIn("a / b , tag:c", self.hledger(journal, "payees").stdout)
            self.assertEqual({row["account"] for row in rows},
                             {one["id"] for one in self.client.account.list()})
            # The transaction still balances, so only an assertion can notice.
            forged = re.sub(r'(  -?)60\.00 "EUR" =', r'\g<1>60.01 "EUR" =', journal)
            self.assertIn("balance assertion", self.hledger(forged, "check").stderr)
            self.assertEqual(self.hledger(journal.replace("  60.00", "  60.01"), "check")
                             .returncode, 1)

    def test_hledger_reports_by_effective_time(self):
        self.new_ledger()
        open_books(self.client)
        pay(self.client, "bank", "shop", 50)
        pay(self.client, "bank", "shop", 700, effective_at="2020-12-31T23:00:00Z")
        for zone, expected in (("UTC", ['7.00 EUR']), ("+01:00", [])):
            journal = self.connect("export", "hledger", "--effective", "--tz", zone).out
            self.assertEqual(self.hledger(journal, "check").stderr, "")
            report = self.hledger(journal, "balance", "bank", "--date2", "-e2021", "-N", "-Ocsv")
            self.assertEqual([row["balance"] for row in csv.DictReader(io.StringIO(report.stdout))],
                             expected)
        self.assertNotIn("=2020", self.connect("export", "hledger").out)
        self.connect("export", "hledger", "--effective", "--from", "2", status=2)
        self.rejected("late entries", "export", "hledger", "--effective", "--to", "2020-12-31",
                      status=2)

    def test_hledger_types_can_be_set_or_left_to_the_user(self):
        self.new_ledger()
        open_books(self.client)
        for name in ("fees:card", "fees:owed", "feeschedule"):
            self.client.account.open(id=name, currency="EUR")
            pay(self.client, "bank", name, 50)
        for options, own, revenues in (
                (["--skip-types"], "account fees  ; type: R\n", ["fees:card", "fees:owed"]),
                (["--account-type=fees:owed=L", "--account-type=fees=R"], "", ["fees:card"]),
                ([], "", [])):
            done = self.connect("export", "hledger", *options)
            self.assertEqual("warning: guessed" in done.err, not own)
            report = self.hledger(own + done.out, "is", "-Ocsv").stdout
            self.assertEqual(re.findall('"(fees[^"]*)"', report), revenues)
        for wrong in ("fees", "fees=Q", "fees:*=R"):
            self.rejected("like fees=R", "export", "hledger", "--account-type", wrong)

    def test_hledger_reports_have_the_accounts_by_type(self):
        self.new_ledger()
        open_books(self.client)
        for name, normal in (("Revenue:fees", "credit"), ("shop:float", "debit")):
            self.client.account.open(id=name, currency="EUR", normal=normal)
        pay(self.client, "bank", "shop", 700)
        pay(self.client, "shop:float", "Revenue:fees", 50)
        journal = self.connect("export", "hledger").out
        for report, expected in (
                ("bs", ["Assets", "bank", "shop:float", "Liabilities", "shop"]),
                ("is", ["Revenues", "Revenue:fees", "Expenses"])):
            rows = list(csv.reader(io.StringIO(self.hledger(journal, report, "-Ocsv").stdout)))
            self.assertEqual([row[0] for row in rows[2:] if row[0] not in ("total", "Net:")],
                             expected)

    def test_imported_history_keeps_its_dates(self):
        def restore(cluster):
            lines = [("1999-12-31T08:00:00Z", "currency.create", {"code": "EUR", "scale": 2})]
            lines += [(lines[0][0], "account.open", {"id": name, "currency": "EUR", "normal": side})
                      for name, side in (("bank", "debit"), ("ann", "credit"))]
            lines += [(time, "payment.create",
                       {"id": new_id(), "debit": "bank", "credit": "ann", "amount": "100"})
                      for time in ("1999-12-31T23:59:59.999999999Z", "2000-01-01T00:00:00Z")]
            cluster.daemon("import", "--from", "-", "--to", "old", check=True, stdin="".join(
                json.dumps(dict(zip(("time", "method", "params"), one))) + "\n" for one in lines))
            cluster.make_pki()
            cluster.write_config()
            cluster.daemon("restore", "--config", cluster.config, "--node", "1", "--from", "old",
                           check=True)

        self.new_cluster(nodes=1, prepare=restore)
        pay(self.client)
        journal = self.connect("export", "hledger", "--from", "2000-01-01").out
        self.assertEqual(self.hledger(journal, "check").stderr, "")
        self.assertEqual(re.findall(r"(?m)^(\S+) [o(]", journal)[:2], ["1999-12-31", "2000-01-01"])
        self.assertEqual(self.connect("export", "camt053", "ann", "--month", "1999-12").out
                         .count("<Ntry>"), 1)

    def test_pip_installs_a_working_program(self):
        subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--no-index",
                        "--no-deps", "--no-build-isolation", "--no-compile", "--target",
                        self.folder, TOP / "sdk/python", TOP / "connect"],
                       check=True, capture_output=True)
        self.assertIn(f"Requires-Dist: payledger=={__version__}\n", (
            self.folder / f"payledger_connect-{__version__}.dist-info/METADATA").read_text())
        self.assertEqual(subprocess.check_output(
            [self.folder / "bin/payledger-connect", "export", "csv", "--node", self.nodes],
            env={"PYTHONPATH": self.folder}).decode(), self.connect("export", "csv").out)


class FullCredit(Case):
    """Lowered holds, excesses, legs of 0 and expiries."""

    @classmethod
    def setUpClass(cls):
        cls.share_ledger()
        add_history(cls.client, cls.nodes)
        add_cards_and_credit(cls.client)

    def test_csv_and_hledger_give_the_balances(self):
        sums, rows = Counter(), self.connect("export", "csv", "--from", "2100-03-01").rows()
        for row in rows:
            sums[row["debit"]] -= parse_amount(row["amount"], 2)
            sums[row["credit"]] += parse_amount(row["amount"], 2)
        self.assertEqual([sums[one] for one in ("cy", "cy:plan", "cy:pack", "empty")],
                         [-200, 30, 0, 260])
        self.assertEqual({row["kind"] for row in rows}, {"", "capture", "refund", "expiry"})
        journal = self.connect("export", "hledger").out
        self.assertEqual(Full.hledger(self, journal, "check").stderr, "")
        self.assertIn("2.60", Full.hledger(self, journal, "balance", "desc:expired credit").stdout)

    def test_camt053_and_reconcile_have_only_the_lines_that_move_money(self):
        for name, kinds in (("cy", ["payment"] * 2),
                            ("cy:plan", ["payment", "capture", "expiry", "refund", "expiry"])):
            text = self.connect("export", "camt053", name, "--month", "2100-03").out
            self.assertEqual([one.text for one in ElementTree.fromstring(text).iterfind(
                ".//{*}Prtry/{*}Cd")], kinds)
        (path := self.folder / "bank.csv").write_text(
            "date,amount,currency,reference\n2100-03-02,10.00,EUR,cy\n2100-03-02,5.00,EUR,cy:plan\n"
            "2100-03-02,5.00,EUR,cy:pack\n2100-03-15,-1.20,EUR,late\n")
        rows = self.connect("reconcile", "bank", path, "--month", "2100-03").rows()
        self.assertEqual([row["verdict"] for row in rows], ["matched"] * 4)


class Times(Case):
    def test_a_report_names_its_time_and_warns_where_the_other_differs(self):
        self.new_ledger()
        self.client.cluster.clock(advance_to="2100-01-15T00:00:00Z")
        open_books(self.client)
        pay(self.client, amount=5000)
        self.client.cluster.clock(advance_to="2100-03-02T00:00:00Z")
        pay(self.client, amount=2000, effective_at="2100-01-20T00:00:00Z")
        (path := self.folder / "bank.csv").write_text("date,amount\n2100-01-15,0.00\n")
        for command, status in ((["export", "csv"], 0), (["export", "camt053", "bank"], 0),
                                (["export", "hledger"], 0), (["reconcile", "bank", path], 1)):
            err = self.connect(*command, "--month", "2100-01", status=status).err
            self.assertIn("counted by ledger time", err)
            self.assertIn("by effective time, bank closes with 70.00 EUR, not 50.00", err)
            if "hledger" not in command:
                err = self.connect(*command, "--month", "2100-01", "--effective", status=status).err
                self.assertIn("counted by effective time", err)
                self.assertIn("by ledger time, bank closes with 50.00 EUR, not 70.00", err)
        self.assertIn("bank opens with 70.00",
                      self.connect("export", "csv", "--month", "2100-03").err)
        self.assertNotIn("warning", self.connect("export", "csv", "--to", "2100-03-31").err)
        self.assertEqual(self.connect("export", "csv").err, "")
