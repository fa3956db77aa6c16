"""Keeps a copy of the ledger in PostgreSQL. Each event is applied exactly once."""
from __future__ import annotations

import re
import time
from argparse import Namespace
from typing import Any, Sequence

import psycopg
from payledger import Client, encode
from payledger.types import Event
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from psycopg.sql import Identifier

from . import ledger, postgres_views
from .text import FAILED, UNREACHABLE, Failure, log

NAME_BYTES_MAX = 63  # PostgreSQL would truncate a longer name
RECONNECT_SECONDS_MIN, RECONNECT_SECONDS_MAX = 0.25, 30.0
FAILING_SECONDS_MAX = 15 * 60.0  # for a server that runs, but rejects every attempt
# The version is the comment of `progress`: a new table or column would stop a logical replica.
# Release 0.2.0 wrote version 1 without the comment.
SCHEMA_VERSION, VERSION_PREFIX = 1, "payledger-connect schema version "
# The SQLSTATEs that can pass: connection, transaction state, rollback, resources, locks,
# shutdown or cancellation, and I/O.
TRANSIENT = ("08", "25", "40", "53", "55006", "55P03", "57", "58030")
READ_ONLY = "25006"
# libpq gives no SQLSTATE for a rejected login. In other words or another language, it cannot be
# told from a lack of connection slots, so it is retried for FAILING_SECONDS_MAX.
LOGIN_REJECTED = re.compile("authentication failed|no password supplied|pg_hba.conf|does not exist|"
                            "not permitted to log in|permission denied for database")
CONNECTION_DEFAULTS = {"application_name": "payledger-connect", "connect_timeout": "15",
                       "keepalives_idle": "30", "tcp_user_timeout": "60000"}
# A stalled process must not keep the lock on `progress` from a second one. Without the
# planner settings, each page would scan all of a medium-sized `accounts` table.
BEGIN = ("SET TRANSACTION ISOLATION LEVEL READ COMMITTED; "
         "SET LOCAL idle_in_transaction_session_timeout = '60s'; "
         "SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off")
# A balance is below 2^126, which has 38 digits.
TABLES = """
CREATE TABLE {0}.events (seq bigint PRIMARY KEY, time timestamptz NOT NULL, type text NOT NULL,
    payment_id uuid, reference text, body json NOT NULL);
CREATE INDEX ON {0}.events (payment_id);
CREATE INDEX ON {0}.events (reference);
CREATE INDEX ON {0}.events (time);
CREATE TABLE {0}.entries (seq bigint, leg smallint, side text, account text NOT NULL,
    currency text NOT NULL, amount numeric(38,0) NOT NULL, balance_after numeric(38,0) NOT NULL,
    PRIMARY KEY (seq, leg, side));
CREATE INDEX ON {0}.entries (account, seq);
CREATE TABLE {0}.accounts (id text PRIMARY KEY, currency text NOT NULL, scale smallint NOT NULL,
    normal text NOT NULL, state text NOT NULL, posted numeric(38,0) NOT NULL);
CREATE TABLE {0}.progress (cursor text, seq bigint NOT NULL, time timestamptz);
INSERT INTO {0}.progress VALUES (NULL, 0, NULL);
"""
# The records that the erasures after a seq name, and that still have their metadata.
UNERASED = """
SELECT record.seq FROM {0}.events erasure
JOIN {0}.events record ON record.seq = (erasure.body->>'record')::bigint
WHERE erasure.type = 'metadata.erased' AND erasure.seq > %s AND record.body->'metadata' IS NOT NULL
"""
ERASE = """
UPDATE {0}.events SET body = (
    SELECT json_object_agg(CASE key WHEN 'metadata' THEN 'metadata_erased' ELSE key END,
                           CASE key WHEN 'metadata' THEN 'true' ELSE value END)
    FROM json_each(body))
WHERE seq = ANY(%s::bigint[])"""
COLUMNS = {"events": "seq, time, type, payment_id, reference, body",
           "entries": "seq, leg, side, account, currency, amount, balance_after",
           "accounts": "id, currency, scale, normal, state, posted"}


class Changes:
    """What one page of events does to the tables."""

    def __init__(self, client: Client, events: Sequence[Event], after_seq: int) -> None:
        self.rows: dict[str, list[tuple[object, ...]]] = {table: [] for table in COLUMNS}
        self.updates: dict[str, dict[str, str]] = {"posted": {}, "state": {}}
        self.has_erasures = any(event["type"] == "metadata.erased" for event in events)
        for seq, event in enumerate(events, after_seq + 1):
            if event["seq"] != seq:
                raise Failure(f"expected the event with seq {seq}, but got {event['seq']}. The key "
                              "must see all accounts, and `progress` must not be edited", FAILED)
            self.add(client, event)

    def add(self, client: Client, event: Any) -> None:
        seq, type_ = event["seq"], event["type"]
        moment = event["time"][:26] + "Z"  # PostgreSQL would round, perhaps into the next month
        self.progress = (event["cursor"], seq, moment)
        self.rows["events"].append((
            seq, moment, type_, event["id"] if type_.startswith("payment.") else None,
            event.get("reference"), encode(event).decode()))
        if type_ == "account.opened":
            scale = ledger.patiently(lambda: client.scale(event["currency"]))
            self.rows["accounts"].append(
                (event["id"], event["currency"], scale, event["normal"], "open", 0))
        elif type_ == "account.updated" and "state" in event:
            self.updates["state"][event["id"]] = event["state"]
        elif type_ == "payment.posted":
            for number, leg in enumerate(event["legs"]):
                for side, account, amount, balance in ledger.entries(leg):
                    self.rows["entries"].append(
                        (seq, number, side, account, leg["currency"], amount, balance))
                    self.updates["posted"][account] = str(balance)


class Copy:
    def __init__(self, connection: psycopg.Connection[Any], schema: str) -> None:
        self.connection, self.advanced = connection, False
        self.erased_to = 0  # the erasures up to this seq are known to be applied
        self.schema = Identifier(schema).as_string(connection)
        self.escaped = self.schema.replace("%", "%%")  # for statements with parameters
        if (encoding := connection.info.parameter_status("server_encoding")) != "UTF8":
            raise Failure(f"the database's encoding is {encoding}, which cannot hold every "
                          "reference. Create it with ENCODING 'UTF8'", FAILED)
        with connection.transaction():
            connection.execute(BEGIN)
            connection.execute("SELECT pg_advisory_xact_lock(hashtext(%s))", [schema])
            found = connection.execute(
                "SELECT (SELECT 1 FROM pg_class WHERE relnamespace = n.oid AND relname = "
                "'progress') FROM pg_namespace n WHERE nspname = %s", [schema]).fetchone()
            if found is None:
                connection.execute(f"CREATE SCHEMA {self.schema}")
            if found != (1,):
                connection.execute(TABLES.format(self.schema))
            self.upgrade()

    def check_version(self) -> tuple[str | None, bool, bool]:
        """Returns the comment of `progress`, whether it lacks a replica identity, and whether this
        user owns it."""
        (comment, no_identity, owned), = self.connection.execute(
            "SELECT obj_description(oid, 'pg_class'), relreplident = 'd', "
            "pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = %s::regclass",
            [f"{self.schema}.progress"]).fetchall()
        found = re.match(VERSION_PREFIX + "([0-9]{1,9})", comment or "")
        if found and int(found[1]) > SCHEMA_VERSION:
            raise Failure(f"{self.schema} has schema version {found[1]}, and this program supports "
                          f"up to version {SCHEMA_VERSION}. Upgrade payledger-connect", FAILED)
        return comment, no_identity, owned

    def upgrade(self) -> None:
        """Adds what earlier releases lack. A user who may only write rows goes on without it."""
        comment, no_identity, owned = self.check_version()
        if owned and no_identity:  # a published table cannot be updated without one
            self.connection.execute(f"ALTER TABLE {self.schema}.progress REPLICA IDENTITY FULL")
        if owned and comment is None:
            self.connection.execute(f"COMMENT ON TABLE {self.schema}.progress IS "
                                    f"'{VERSION_PREFIX}{SCHEMA_VERSION}'")
        postgres_views.bring_up_to_date(self.connection, self.schema, owned)

    def position(self) -> tuple[str | None, int]:
        """The stored cursor and seq. Within a transaction, the row stays locked."""
        rows = self.connection.execute(
            f"SELECT cursor, seq FROM {self.schema}.progress FOR UPDATE").fetchall()
        if len(rows) != 1:
            raise Failure(f"{self.schema}.progress must have one row. Drop the schema to copy "
                          "the ledger again", FAILED)
        return rows[0][0], rows[0][1]

    def erase(self, after_seq: int) -> None:
        """Applies the copied erasures after a seq. It needs the privilege UPDATE only for those."""
        rows = self.connection.execute(UNERASED.format(self.escaped), [after_seq]).fetchall()
        if rows:
            self.connection.execute(ERASE.format(self.escaped), [[seq for seq, in rows]])

    def apply(self, changes: Changes, position: tuple[str | None, int]) -> bool:
        """Returns False, and changes nothing, if another process has moved the position."""
        with self.connection.transaction(), self.connection.cursor() as sql:
            sql.execute(BEGIN)
            if self.position() != position:
                return False
            self.check_version()  # a newer program may have upgraded the schema meanwhile
            for table, rows in changes.rows.items():
                if rows:
                    with sql.copy(f"COPY {self.schema}.{table} ({COLUMNS[table]}) FROM STDIN") \
                            as copy:
                        for row in rows:
                            copy.write_row(row)
            if changes.has_erasures:
                self.erase(position[1])
            for column, type_ in (("posted", "numeric"), ("state", "text")):
                if values := changes.updates[column]:
                    sql.execute(f"UPDATE {self.escaped}.accounts a SET {column} = v.value::{type_} "
                                "FROM unnest(%s::text[], %s::text[]) v (id, value) "
                                "WHERE a.id = v.id", [list(values), list(values.values())])
            sql.execute(f"UPDATE {self.escaped}.progress SET cursor = %s, seq = %s, time = %s",
                        changes.progress)
        return True

    def follow(self, client: Client) -> None:
        """Returns when another process was faster."""
        with self.connection.transaction():  # an earlier release copies erasures, but applies none
            self.connection.execute(BEGIN)
            position = self.position()
            self.erase(self.erased_to)
        self.erased_to = position[1]
        for page in ledger.follow(client, position[0], {}):
            if not page["events"]:  # a quiet ledger, or a key that has lost its visibility
                ledger.patiently(lambda: ledger.require_full_visibility(client))
                continue
            changes = Changes(client, page["events"], position[1])
            if not self.apply(changes, position):
                return
            position, self.advanced = changes.progress[:2], True


def can_pass(error: psycopg.Error, has_worked: bool) -> bool:
    """Whether a retry can succeed. A server that becomes read-only may be in a failover."""
    if error.sqlstate is None:
        return isinstance(error, psycopg.OperationalError) and not LOGIN_REJECTED.search(str(error))
    return has_worked if error.sqlstate == READ_ONLY else error.sqlstate.startswith(TRANSIENT)


def server_rejected(error: psycopg.Error, conninfo: str) -> bool:
    """Whether a connection failed although the server runs. libpq's ping needs no login."""
    return not isinstance(error, psycopg.errors.ConnectionTimeout) and \
        psycopg.pq.PGconn.ping(conninfo.encode()) == psycopg.pq.Ping.OK


def run(client: Client, options: Namespace) -> int:
    if not (options.schema.isprintable() and 0 < len(options.schema.encode()) <= NAME_BYTES_MAX):
        raise Failure(f"--schema must have 1 to {NAME_BYTES_MAX} bytes of printable text")
    try:
        conninfo = make_conninfo("", **{**CONNECTION_DEFAULTS, **conninfo_to_dict(options.conninfo),
                                        "client_encoding": "UTF8"})
    except (psycopg.Error, UnicodeError):  # its message could quote a password
        raise Failure("CONNINFO must be like 'host=db dbname=reports' or "
                      "postgresql://db/reports") from None
    ledger.require_full_visibility(client)
    connection, has_worked, wait = None, False, RECONNECT_SECONDS_MIN
    failing_since: float | None = None
    while True:
        began, copy = time.monotonic(), None
        try:
            connection = psycopg.connect(conninfo, autocommit=True, prepare_threshold=None)
            with connection:
                copy = Copy(connection, options.schema)
                log(f"copying the events after seq {copy.position()[1]} to {copy.schema}")
                has_worked = True
                while True:
                    copy.follow(client)
        except psycopg.Error as error:
            message = "PostgreSQL: " + " ".join(str(error).split())
            if connection is None:
                raise Failure(message, UNREACHABLE) from None
            if not can_pass(error, has_worked):
                raise Failure(message, FAILED) from None
            if error.sqlstate is None:
                rejected = copy is None and server_rejected(error, conninfo)
            else:
                rejected = not (copy and copy.advanced)
        if not rejected:
            failing_since = None
        elif failing_since is None:
            failing_since = time.monotonic()
        elif time.monotonic() - failing_since >= FAILING_SECONDS_MAX:
            raise Failure(f"{message}; giving up after {FAILING_SECONDS_MAX:g} s", FAILED)
        if time.monotonic() - began > RECONNECT_SECONDS_MAX:
            wait = RECONNECT_SECONDS_MIN
        log(f"{message}; reconnecting in {wait:g} s")
        time.sleep(wait)
        wait = min(2 * wait, RECONNECT_SECONDS_MAX)
