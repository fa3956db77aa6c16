"""The copy, on a real PostgreSQL server."""
import asyncio
import itertools
import json
import random
import sys
from decimal import Decimal
from unittest import mock

from payledger import LedgerError, new_id
from support import (AMOUNT_MAX, METADATA, ODD_TEXTS, Case, add_cards_and_credit, add_history,
                     add_user, open_books, pay, unpack_release, wait_until)

SIGNAL_IN_FINALIZER = """
import signal
from payledger_connect import postgres
class Garbage:
    def __del__(self):
        signal.raise_signal(signal.SIGTERM)
postgres.log = lambda _: Garbage() and None
cli.STOP_SECONDS_MAX = 0.1
"""


class Basic(Case):
    def test_a_missing_driver_is_named(self):
        self.nodes = "127.0.0.1:2346"  # never contacted
        with mock.patch.dict(sys.modules, psycopg=None):
            sys.modules.pop("payledger_connect.postgres", None)
            self.rejected("apt install python3-psycopg", "postgres", "")


class Full(Case):
    @classmethod
    def setUpClass(cls):
        from server import Postgres
        cls.server = Postgres()
        cls.addClassCleanup(cls.server.close)

    def setUp(self):
        super().setUp()
        self.query, self.schema = self.server.query, "payledger"
        self.query("DROP SCHEMA IF EXISTS payledger CASCADE")

    def copier(self, *more, key=""):
        running = self.start("postgres", self.server.conninfo, *more, key=key)
        running.wait_log("copying")
        return running

    def seq(self):
        return self.query(f"SELECT seq FROM {self.schema}.progress")[0][0]

    def catch_up(self):
        seq = self.client.ledger.info()["seq"]
        wait_until(f"seq {seq} in the copy", lambda: self.seq() >= seq)
        return seq

    def check(self):
        seq, schema = self.catch_up(), self.schema
        columns = ("id", "currency", "scale", "normal", "state", "posted")
        self.assertCountEqual(self.query(f"SELECT {', '.join(columns)} FROM {schema}.accounts"),
                              [tuple(map(one.get, columns)) for one in self.client.account.list()])
        self.assertEqual(self.query(f"SELECT count(*), max(seq) FROM {schema}.events"),
                         [(seq, seq)])
        self.assertEqual(self.query(f"""
            SELECT bool_and(balance_after = total) FROM (
                SELECT balance_after, sum(CASE side WHEN normal THEN amount ELSE -amount END)
                    OVER (PARTITION BY account ORDER BY seq, leg) AS total
                FROM {schema}.entries JOIN {schema}.accounts ON id = account) t"""), [(True,)])

    def test_the_copy_holds_every_kind_of_event_and_any_text(self):
        self.new_ledger()
        add_history(self.client, self.nodes)
        name = 'x"; DROP TABLE y; -- %s {0} $user'
        self.schema = '"' + name.replace('"', '""') + '"'
        copier = self.copier("--schema", name, key=add_user(self.client, "copy", "read", ["*"]))
        self.check()
        self.check_holds()
        rows = dict(self.query(f"SELECT reference, body::text FROM {self.schema}.events"))
        self.assertLess(set(ODD_TEXTS), set(rows))
        body = json.loads(rows["top-up"], parse_float=Decimal)
        self.assertEqual((body["metadata"], body["legs"][0]["amount"]), (METADATA, "100000"))
        self.assertEqual(self.query(f"SELECT max(posted) FROM {self.schema}.accounts"),
                         [(64 * AMOUNT_MAX + 1000,)])
        self.query(f"UPDATE {self.schema}.accounts SET posted = {1 - 2 ** 126}")  # the limit fits
        copier.stop()

    def check_holds(self, columns=("raised", "captured", "lowered", "excess")):
        """The view agrees with the ledger about every leg of every hold."""
        self.catch_up()
        holds = [self.client.payment.get(id=event["id"])
                 for event in self.client.event.list(types=["payment.held"])]
        expected = []
        for hold in holds:
            for number, leg in enumerate(hold["legs"]):
                left = leg["amount"] + sum(sign * leg.get(name, 0) for name, sign in (
                    ("raised", 1), ("excess", 1), ("captured", -1), ("lowered", -1)))
                expected.append((hold["id"], hold["status"], hold["ends_at"][:26], number,
                                 leg["debit"], leg["credit"], leg["amount"],
                                 left if hold["status"] == "held" else 0,
                                 *(leg.get(name, 0) for name in columns)))
        self.assertCountEqual(self.query(f"""
            SELECT payment_id::text, status,
                to_char(ends_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US'), leg, debit,
                credit, amount, held, {', '.join(columns)} FROM {self.schema}.holds"""), expected)
        return {hold["status"] for hold in holds}

    def test_effective_entries_add_up_to_the_balances_by_effective_time(self):
        self.new_ledger()
        open_books(self.client)
        pay(self.client, amount=1, effective_at="2020-12-31T23:59:59.9999999Z")
        pay(self.client, amount=20, effective_at="2021-01-01T00:00:00Z")
        pay(self.client, amount=300)
        self.client.period.set(date_expiries=True)
        self.client.account.open(id="plan", currency="EUR", main="shop", pays="*",
                                 expires_at="2150-01-01T00:00:00Z", expires_to="ann")
        self.client.pay(id=new_id(), debit="bank", credit="plan", amount=4000)
        self.client.cluster.clock(advance_to="2150-01-02T00:00:00Z")
        copier = self.copier()
        self.catch_up()
        for before, posted in (("2021-01-01T00:00:00Z", 1), ("2150-01-01T00:00:00Z", 4321)):
            self.assertEqual(self.client.account.get(id="ann", effective_before=before)["posted"],
                             posted)
            self.assertEqual(self.query("SELECT sum(amount) FROM payledger.effective_entries "
                                        f"WHERE account = 'ann' AND effective_at < '{before}'"),
                             [(posted,)])
        copier.stop()

    def test_the_view_of_holds_agrees_with_the_ledger(self):
        def create(**fields):
            try:
                return self.client.call("payment.create", {"id": new_id(), **fields})["id"]
            except LedgerError:
                return None  # a refused step must not count

        self.new_ledger()
        add_history(self.client, self.nodes)
        self.copier()
        legs = [{"debit": "bank", "credit": name, "amount": 100} for name in ("ann", "shop")]
        steps = [("capture", {"amounts": [100, 0], "keep": True}),
                 ("capture", {"amounts": [0, 100], "keep": True}), ("capture", {"amount": 30}),
                 ("raise", {"amounts": [0, 7], "force": True}), ("raise", {"hold_seconds": 9000}),
                 ("release", {}),
                 ("lower", {"amounts": [40, 0]}), ("capture", {"amounts": [150, 5], "force": True}),
                 ("capture", {"amounts": [120, 0], "force": True, "keep": True})]
        chance, holds = random.Random(1), []
        for series in [*itertools.product(steps, repeat=2),
                       *(chance.choices(steps, k=5) for _ in range(40))]:
            holds.append(hold := create(legs=legs, hold_seconds=3600, force=len(holds) % 2 == 0))
            for name, fields in series:
                create(**{name: hold}, **fields)
        self.assertEqual(self.check_holds(), {"held", "captured", "released", "expired"})
        self.client.cluster.clock(advance_to="2100-03-02T02:00:00Z")
        self.check_holds()
        for hold in holds:
            self.assertTrue(create(capture=hold, amounts=[3, 0], force=True))
        self.check_holds()

    def test_a_stop_signal_inside_a_finalizer_is_not_lost(self):
        self.new_ledger()
        copier = self.start("postgres", self.server.conninfo, patch=SIGNAL_IN_FINALIZER)
        self.assertEqual(copier.wait(), 0, copier.log())
        self.assertIn("Exception ignored", copier.log())

    def test_the_views_of_release_0_4_0_are_replaced_and_keep_their_dependents(self):
        self.new_ledger()
        add_history(self.client, self.nodes)
        old = self.start("postgres", self.server.conninfo,
                         program=unpack_release(self.folder, "4afd7926"))
        old.wait_log("copying")
        add_cards_and_credit(self.client)
        self.check()
        old.stop()
        self.query("CREATE VIEW payledger.mine AS SELECT sum(held) FROM payledger.holds; "
                   "CREATE ROLE clerk LOGIN; GRANT USAGE ON SCHEMA payledger TO clerk; "
                   "GRANT ALL ON ALL TABLES IN SCHEMA payledger TO clerk")
        self.assertNotEqual(self.query("SELECT * FROM payledger.mine"), [(30,)])
        clerk = self.start("postgres", f"{self.server.conninfo} user=clerk")
        self.assertEqual(clerk.wait(), 1)
        self.assertIn("holds is from an earlier release", clerk.log())
        self.query("ALTER VIEW payledger.holds SET (security_invoker, security_barrier); "
                   "COMMENT ON COLUMN payledger.holds.seq IS 'mine'; "
                   "ALTER TABLE payledger.events ENABLE ROW LEVEL SECURITY")
        self.assertNotIn("earlier release", self.copier().log())
        self.assertEqual(self.query("SELECT reloptions, col_description(oid, 2) FROM pg_class "
                                    "WHERE oid = 'payledger.holds'::regclass"),
                         [(["security_invoker=true", "security_barrier=true"], "mine")])
        self.check_holds()
        self.assertEqual(self.query("SELECT has_table_privilege('clerk', 'payledger.holds', "
                                    "'SELECT'), * FROM payledger.mine"), [(True, 30)])
        self.assertCountEqual(self.query(
            "SELECT account, main, pays, to_char(expires_at AT TIME ZONE 'UTC', 'MM-DD'), "
            "expires_to FROM payledger.expiring_accounts"),
            [("cy:plan", "cy", "shop", "03-10", "empty"),
             ("cy:pack", "cy", "shop", "03-25", "empty")])

    def test_metadata_is_searched_through_an_index(self):
        def search(view, column, wanted):
            query = f"SELECT {column} FROM payledger.{view} WHERE metadata @> '{wanted}'"
            self.assertIn("events_by_metadata", str(self.query(f"EXPLAIN {query}")))
            return [row[0] for row in self.query(query)]

        self.new_ledger()
        open_books(self.client)
        self.copier()
        self.client.call("payment.batch", {"mode": "independent", "items": [
            {"id": new_id(), "debit": "bank", "credit": "ann", "amount": 1, "reference": str(n),
             "metadata": {"order": n}} for n in range(1000)]})
        odd = {**METADATA, "tiny": [Decimal("-1.5e-99999999999999")], "fits": Decimal("1e9999"),
               "quoted": 'a\\" 1e999999 \\', "order": "odd"}
        pay(self.client, reference="odd", metadata=odd)
        for text in ("\0", "\ud800"):  # jsonb cannot hold them, and they never reach it
            with self.assertRaises(LedgerError):
                pay(self.client, metadata={"text": text})
        for name in ("kept", "changed", "gone"):
            self.client.account.open(id=name, currency="EUR", metadata={"kyc": 1})
        self.client.account.update(id="kept", state="frozen")
        self.client.account.update(id="changed", metadata={"kyc": 2})
        self.client.account.update(id="gone", metadata={})
        self.check()
        self.query("ANALYZE")
        self.assertEqual(search("event_metadata", "reference", '{"order": 7}'), ["7"])
        wanted = {"big": "1E+999999", "tiny": ["-1.5E-99999999999999"], "fits": 10 ** 400,
                  "quoted": odd["quoted"], "text": odd["text"], "amount": 5}
        self.assertEqual(search("event_metadata", "reference",
                                json.dumps(wanted).replace(str(10 ** 400), "1e9999")), ["odd"])
        self.assertCountEqual(
            self.query("SELECT account, metadata FROM payledger.account_metadata"),
            [(one["id"], one["metadata"]) for one in self.client.account.list()
             if "metadata" in one])
        self.assertEqual(
            self.query("SELECT account FROM payledger.account_metadata "
                       "WHERE metadata @> '{\"kyc\": 1}'"), [("kept",)])
        self.assertEqual(
            self.query("SELECT * FROM pg_stats WHERE tablename = 'events_by_metadata'"), [])

    def test_a_copy_of_release_0_2_0_gets_the_views_and_keeps_those_of_its_user(self):
        self.new_ledger()
        add_history(self.client, self.nodes)
        old = self.start("postgres", self.server.conninfo,
                         program=unpack_release(self.folder, "75058d70"))
        old.wait_log("copying")
        self.catch_up()
        self.query("CREATE VIEW payledger.holds AS SELECT 'mine' AS owner")
        copier = self.copier()
        self.assertIn("holds is your own", copier.log())
        self.assertEqual(self.query("SELECT * FROM payledger.holds"), [("mine",)])
        copier.stop()
        self.query("ALTER VIEW payledger.holds RENAME TO my_holds")
        self.copier().stop()
        pay(self.client, reference="by the old program", metadata=METADATA)
        self.check_holds()
        self.assertCountEqual(self.query("SELECT reference FROM payledger.event_metadata "
                                         "WHERE metadata @> '{\"amount\": 5}'"),
                              [("top-up",), ("by the old program",)])
        self.assertEqual(self.query("SELECT account, metadata FROM payledger.account_metadata"),
                         [("shop:sub", {"n": 1})])
        old.stop()

    def test_the_copy_is_shared_with_release_0_3_0(self):
        self.share_copy("c8ce1963")

    def test_the_copy_is_shared_with_release_0_4_0(self):
        self.share_copy("4afd7926")

    def test_the_copy_is_shared_with_release_0_5_0(self):
        self.share_copy("39622711")

    def test_the_copy_is_shared_with_release_0_6_0(self):
        self.share_copy("57ecea50")

    def test_the_copy_is_shared_with_release_0_6_1(self):
        self.share_copy("b9dde93b")

    def test_the_copy_is_shared_with_release_0_6_2(self):
        self.share_copy("5e21c8a8")

    def test_the_copy_is_shared_with_release_0_6_3(self):
        self.share_copy("c0f4f108")

    def share_copy(self, commit):
        self.new_ledger()
        add_history(self.client, self.nodes)
        old = {"program": unpack_release(self.folder, commit)}
        for release in (old, {}, old):
            pay(self.client, metadata=METADATA)
            copier = self.start("postgres", self.server.conninfo, **release)
            copier.wait_log("copying")
            self.check()
            self.check_holds(("raised", "captured"))
            copier.stop()

    def test_erasures_are_applied_also_if_release_0_2_0_copied_them(self):
        def erase(event):
            self.client.metadata.erase(record=event["seq"], record_time=event["time"])

        def bodies():
            self.catch_up()
            return [json.loads(body, parse_float=Decimal) for body, in self.query(
                "SELECT body::text FROM payledger.events WHERE seq > 4 ORDER BY seq LIMIT 4")]

        self.new_ledger()
        open_books(self.client)
        records = [pay(self.client, reference=text, metadata=METADATA) for text in ODD_TEXTS[1:4]]
        records.append(self.client.account.update(id="ann", metadata={"name": "Ann"}))
        old = self.start("postgres", self.server.conninfo,
                         program=unpack_release(self.folder, "75058d70"))
        old.wait_log("copying")
        expected = bodies()
        erase(records[0])
        self.assertEqual(bodies(), expected)
        old.stop()
        self.copier()
        for record in records[2:]:
            erase(record)
        for body in expected[:1] + expected[2:]:
            body["metadata_erased"] = bool(body.pop("metadata"))
        self.assertEqual(bodies(), expected)
        self.assertEqual(self.query("SELECT * FROM payledger.account_metadata"), [])
        self.assertEqual(self.query("SELECT seq FROM payledger.event_metadata"),
                         [(records[1]["seq"],)])

    def test_exactly_once_when_copiers_server_and_leader_are_killed(self):
        cluster = self.new_cluster()
        open_books(self.client)
        copiers = [self.copier(), self.copier()]
        with self.load(batch=20):
            for victim in ("copier", "server", "leader", "copier", "server", "copier"):
                seq = self.seq()
                wait_until("progress", lambda: self.seq() > seq + 100)
                if victim == "copier":
                    copiers.pop(0).kill()
                    copiers.append(self.copier())
                elif victim == "server":
                    self.server.kill()
                    self.server.start()
                else:
                    cluster.kill(asyncio.run(cluster.wait_leader()))
        pay(self.client)
        self.check()
        for copier in copiers:
            copier.stop()

    def test_a_page_that_is_cut_off_leaves_nothing(self):
        import psycopg
        self.new_ledger()
        open_books(self.client)
        copier = self.copier()
        seq = self.catch_up()
        with psycopg.connect(self.server.conninfo) as blocker:
            blocker.execute("LOCK payledger.accounts")
            pay(self.client)
            wait_until("the copier to have written its rows",
                       lambda: self.query("SELECT 1 FROM pg_locks WHERE NOT granted"))
            copier.kill()
        self.assertEqual(self.query("SELECT max(seq) FROM payledger.events"), [(seq,)])
        self.copier()
        self.check()

    def publish(self):
        self.query("CREATE PUBLICATION everything FOR ALL TABLES")
        self.addCleanup(self.query, "DROP PUBLICATION everything")

    def test_the_database_can_publish_all_tables(self):
        self.new_ledger()
        add_history(self.client, self.nodes)
        self.publish()
        self.copier()
        self.check()

    def test_a_copy_of_release_0_2_0_continues_and_a_newer_one_is_rejected(self):
        def run(conninfo=self.server.conninfo, **release):
            copier = self.start("postgres", conninfo, **release)
            copier.wait_log("copying")
            pay(self.client)
            self.check()
            return copier

        self.new_ledger()
        open_books(self.client)
        old = unpack_release(self.folder, "75058d70")
        run(program=old).stop()
        self.query("CREATE ROLE writer LOGIN; GRANT USAGE ON SCHEMA payledger TO writer; "
                   "GRANT ALL ON ALL TABLES IN SCHEMA payledger TO writer")
        writer = f"{self.server.conninfo} user=writer"
        run(writer).stop()
        self.publish()
        pay(self.client)
        self.rejected("REPLICA IDENTITY", "postgres", writer, status=1)  # only the owner can set it
        copier = run()
        self.assertEqual(self.query("SELECT obj_description('payledger.progress'::regclass)"),
                         [("payledger-connect schema version 1",)])
        self.query("COMMENT ON TABLE payledger.progress IS 'payledger-connect schema version 2'")
        seq = pay(self.client)["seq"]
        self.assertEqual((copier.wait(), self.seq()), (1, seq - 1))
        self.rejected("has schema version 2", "postgres", self.server.conninfo, status=1)

    def test_an_error_that_no_retry_cures_ends_the_program(self):
        self.new_ledger()
        open_books(self.client)
        self.query("CREATE DATABASE doomed")
        copier = self.start("postgres", f"{self.server.conninfo} dbname=doomed")
        copier.wait_log("copying")
        self.query("DROP DATABASE doomed WITH (FORCE)")
        pay(self.client)
        self.assertEqual(copier.wait(), 1)
        self.assertIn('"doomed" does not exist', copier.log())
        self.rejected("read-only", "postgres", self.server.conninfo
                      + " options=-cdefault_transaction_read_only=on", status=1)
        copier = self.copier()
        self.catch_up()
        copier.stop()
        pay(self.client)
        for code, retried in (("54000", False), ("57014", True)):
            self.query(f"""
                CREATE OR REPLACE FUNCTION payledger.fail() RETURNS trigger LANGUAGE plpgsql
                    AS 'BEGIN RAISE ''planted'' USING ERRCODE = ''{code}''; END';
                CREATE OR REPLACE TRIGGER fail BEFORE INSERT ON payledger.events
                    EXECUTE FUNCTION payledger.fail()""")
            copier = self.start("postgres", self.server.conninfo, patch=(
                "from payledger_connect import postgres; postgres.FAILING_SECONDS_MAX = 0.1"))
            self.assertEqual(copier.wait(), 1)
            self.assertIn("planted", copier.log().splitlines()[-1])
            self.assertEqual("reconnecting" in copier.log(), retried)

    def test_a_login_that_is_rejected_in_unknown_words_is_not_retried_for_ever(self):
        self.new_ledger()
        open_books(self.client)
        self.query("CREATE DATABASE shut")
        copier = self.start("postgres", f"{self.server.conninfo} dbname=shut", patch=(
            "from payledger_connect import postgres; import re; "
            "postgres.LOGIN_REJECTED = re.compile('in no message'); "
            "postgres.FAILING_SECONDS_MAX = 0.1"))
        copier.wait_log("copying")
        self.query("ALTER DATABASE shut ALLOW_CONNECTIONS false")
        self.server.kill()
        try:
            pay(self.client)
            wait_until("retries while the server is down",
                       lambda: copier.log().count("reconnecting") >= 4)
        finally:
            self.server.start()
        self.assertEqual(copier.wait(), 1)
        self.assertRegex(copier.log().splitlines()[-1], '"shut" is not .* giving up')

    def test_what_would_spoil_the_copy_is_fatal(self):
        self.new_ledger()
        open_books(self.client)
        command = ["postgres", self.server.conninfo]
        key = add_user(self.client, "copy", "read", ["*"])
        copier = self.copier(key=key)
        seq = self.catch_up()
        self.client.user.update(id="copy", accounts=["ann"])
        pay(self.client)
        self.assertEqual(copier.wait(), 1)
        self.rejected("sees all accounts", *command, status=1, key=key)
        self.query("UPDATE payledger.progress SET seq = seq - 1")
        self.rejected(f"expected the event with seq {seq}", *command, status=1)
        self.new_ledger()
        self.rejected("cursor_foreign", *command, status=1)
        self.assertEqual(self.query("SELECT count(*) FROM payledger.events"), [(seq,)])
        self.query("CREATE TABLE public.entries (mine int)")
        self.rejected("already exists", *command, "--schema", "public", status=1)
        self.rejected("63 bytes", *command, "--schema", "s" * 64)
        self.query("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0")
        self.rejected("LATIN1", "postgres", f"{self.server.conninfo} dbname=latin", status=1)
        self.rejected("does not exist", "postgres", f"{self.server.conninfo} dbname=no", status=4)
        self.assertNotIn("sesame", self.rejected("CONNINFO", "postgres", "password=open sesame"))
