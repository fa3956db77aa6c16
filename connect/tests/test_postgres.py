"""The copy, on a real PostgreSQL server."""
import asyncio
import json
import sys
from decimal import Decimal
from unittest import mock

from support import (AMOUNT_MAX, METADATA, ODD_TEXTS, Case, add_history, add_user, open_books, pay,
                     unpack_release, wait_until)


class Quick(Case):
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
        rows = dict(self.query(f"SELECT reference, body::text FROM {self.schema}.events"))
        self.assertLess(set(ODD_TEXTS), set(rows))
        body = json.loads(rows["top-up"], parse_float=Decimal)
        self.assertEqual((body["metadata"], body["legs"][0]["amount"]), (METADATA, "100000"))
        self.assertEqual(self.query(f"SELECT max(posted) FROM {self.schema}.accounts"),
                         [(64 * AMOUNT_MAX + 1000,)])
        self.query(f"UPDATE {self.schema}.accounts SET posted = {1 - 2 ** 126}")  # the limit fits
        copier.stop()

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
