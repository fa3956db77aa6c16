"""The views of the PostgreSQL copy, and the indexes that they use.

They store no second copy of an event, so they need no change to the tables, and the program of an
earlier release can still write those. To add one, append it to DERIVED.
"""
from __future__ import annotations

from typing import Any

import psycopg
from psycopg import errors

from .text import FAILED, Failure, log

MARK = "made by payledger-connect"
# jsonb rejects numbers such as 1e999999, so a number whose exponent has five digits becomes a
# string. The ledger itself rejects \u0000 and lone surrogates, which jsonb cannot hold either.
METADATA_JSONB = r"""(metadata json) RETURNS jsonb
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE COST 1000 AS $body$
BEGIN
    IF metadata::text !~ '[eE][-+]?[0-9]{5}' THEN
        RETURN metadata::jsonb;
    END IF;
    RETURN regexp_replace(metadata::text,
        $re$"((?:[^"\\]|\\.)*)"|(-?[0-9.]+[eE][-+]?0*[1-9][0-9]{4,})$re$,
        $re$"\1\2"$re$, 'g')::jsonb;
END $body$"""
SETS_ACCOUNT_METADATA = ("type IN ('account.opened', 'account.updated') "
                         "AND coalesce(body->'metadata', body->'metadata_erased') IS NOT NULL")
SETS_EXPIRY = ("type IN ('account.opened', 'account.updated') "
               "AND body->>'expires_at' IS NOT NULL")
# An event does not say how much of a capture was excess. While the hold lasts, a leg's excess is
# the deepest point to which its running `rest` falls below zero. A `late` capture is all excess.
HOLDS = """AS
SELECT hold.payment_id, hold.seq, hold.time, hold.reference, leg.*
FROM {0}.events hold
CROSS JOIN LATERAL (
    SELECT CASE WHEN ended IS NULL AND sum(rest + covered) OVER () > 0 THEN 'held'
            WHEN is_captured THEN 'captured' ELSE ended END AS status,
        ends_at, (number - 1)::smallint AS leg, debit, credit, currency, amount, raised, captured,
        CASE WHEN ended IS NULL THEN rest + covered ELSE 0 END AS held,
        lowered, covered + captured_late AS excess
    FROM (
        SELECT number, max(part->>'debit') AS debit, max(part->>'credit') AS credit,
            max(part->>'currency') AS currency, max(ends_at) AS ends_at,
            max(status) FILTER (WHERE ends AND NOT late) AS ended,
            bool_or(kind = 'capture' AND NOT late) AS is_captured,
            sum(amount) FILTER (WHERE kind = 'hold') AS amount,
            coalesce(sum(amount) FILTER (WHERE kind = 'raise'), 0) AS raised,
            coalesce(sum(amount) FILTER (WHERE kind = 'lower'), 0) AS lowered,
            coalesce(sum(amount) FILTER (WHERE kind = 'capture'), 0) AS captured,
            coalesce(sum(amount) FILTER (WHERE late), 0) AS captured_late,
            sum(change) AS rest, greatest(0, -min(rest) FILTER (WHERE NOT late)) AS covered
        FROM (
            SELECT step.*, number, part, amount, change, sum(change) OVER so_far AS rest,
                count(*) FILTER (WHERE ends) OVER so_far > ends::int AS late
            FROM (
                SELECT seq, body->'legs' AS legs, body->>'kind' AS kind, body->>'status' AS status,
                    (left(body->>'ends_at', 26) || 'Z')::timestamptz AS ends_at,
                    body->>'kind' IN ('release', 'capture')
                        AND body->>'keep' IS DISTINCT FROM 'true' AS ends
                FROM (SELECT hold.seq, hold.body UNION ALL SELECT seq, body FROM {0}.events
                    WHERE body->>'original' = hold.payment_id::text
                        AND type <> 'payment.refused') event) step,
                json_array_elements(legs) WITH ORDINALITY parts (part, number),
                LATERAL (SELECT (part->>'amount')::numeric AS amount) given,
                LATERAL (SELECT CASE WHEN kind IN ('hold', 'raise') THEN amount
                    WHEN kind = 'release' THEN 0 ELSE -amount END AS change) signed
            WHERE kind IN ('hold', 'raise', 'lower', 'capture', 'release')
            WINDOW so_far AS (PARTITION BY number ORDER BY seq)) steps
        GROUP BY number) sums) leg
WHERE hold.type = 'payment.held'"""
# The kind, name and definition of each object, in the order of creation. {0} is the schema.
DERIVED = [
    ("FUNCTION", "metadata_jsonb", METADATA_JSONB),
    # The index holds only hashes. Planner statistics would keep samples of erased metadata.
    ("INDEX", "events_by_metadata",
     "ON {0}.events USING gin ({0}.metadata_jsonb(body->'metadata') jsonb_path_ops) "
     "WHERE body->'metadata' IS NOT NULL; "
     "ALTER INDEX {0}.events_by_metadata ALTER COLUMN 1 SET STATISTICS 0"),
    ("INDEX", "events_by_account_metadata",
     f"ON {{0}}.events ((body->>'id'), seq) WHERE {SETS_ACCOUNT_METADATA}"),
    ("INDEX", "events_by_original",
     "ON {0}.events ((body->>'original')) WHERE body->>'original' IS NOT NULL"),
    ("INDEX", "events_of_holds", "ON {0}.events (seq) WHERE type = 'payment.held'"),
    ("INDEX", "events_of_erasures", "ON {0}.events (seq) WHERE type = 'metadata.erased'"),
    ("VIEW", "event_metadata", """AS
        SELECT seq, time, type, payment_id, reference,
            {0}.metadata_jsonb(body->'metadata') AS metadata
        FROM {0}.events WHERE body->'metadata' IS NOT NULL"""),
    ("VIEW", "account_metadata", f"""AS
        SELECT body->>'id' AS account, seq, {{0}}.metadata_jsonb(body->'metadata') AS metadata
        FROM {{0}}.events this
        WHERE {SETS_ACCOUNT_METADATA} AND body->'metadata' IS NOT NULL
            AND body->>'metadata' <> '{{}}' AND NOT EXISTS (
                SELECT FROM {{0}}.events WHERE {SETS_ACCOUNT_METADATA}
                    AND body->>'id' = this.body->>'id' AND seq > this.seq)"""),
    ("VIEW", "holds", HOLDS),
    # A cast would round to microseconds, which can move a payment into the next day.
    ("VIEW", "effective_entries", """AS
        SELECT entries.*, time,
            coalesce((left(body->>'effective_at', 26) || 'Z')::timestamptz, time) AS effective_at
        FROM {0}.entries JOIN {0}.events USING (seq)"""),
    ("INDEX", "events_by_expiry", f"ON {{0}}.events ((body->>'id'), seq) WHERE {SETS_EXPIRY}"),
    ("VIEW", "expiring_accounts", f"""AS
        SELECT body->>'id' AS account, body->>'main' AS main, body->>'pays' AS pays,
            (SELECT (left(body->>'expires_at', 26) || 'Z')::timestamptz FROM {{0}}.events
                WHERE {SETS_EXPIRY} AND body->>'id' = opened.body->>'id'
                ORDER BY seq DESC LIMIT 1) AS expires_at,
            body->>'expires_to' AS expires_to
        FROM {{0}}.events opened WHERE {SETS_EXPIRY} AND type = 'account.opened'"""),
]
# A view of an earlier release is outdated if it lacks this column. New columns go last, so that
# replacing the view keeps its privileges and the views that users have built on it.
NEWEST_COLUMNS = {"holds": "excess"}
EXISTING = """
SELECT relname, obj_description(oid, 'pg_class'),
    ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = pg_class.oid) FROM pg_class
    WHERE relnamespace = %(schema)s::regnamespace
UNION ALL SELECT proname, obj_description(oid, 'pg_proc'), '{}' FROM pg_proc
    WHERE pronamespace = %(schema)s::regnamespace"""
# CREATE OR REPLACE VIEW resets these options, and with them row security for the view's readers.
VIEW_OPTIONS = """
SELECT string_agg(format('%%I = %%L', option_name, option_value), ', ')
FROM pg_class, pg_options_to_table(reloptions) WHERE oid = to_regclass(%s)"""
AS_OWNER = "Run the program once as the owner of the schema and its tables"


def bring_up_to_date(connection: psycopg.Connection[Any], schema: str, owned: bool) -> None:
    """Creates the objects that the quoted `schema` lacks and replaces its outdated views, within
    the caller's transaction. `owned` says whether this user owns the tables.

    The copy works without them, so a missing privilege or a name that a user took is only logged.
    An outdated view that stays is a failure.
    """
    rows = connection.execute(EXISTING, {"schema": schema}).fetchall()
    comments = {name: comment for name, comment, _ in rows}
    outdated = {name for name, comment, columns in rows if comment == MARK
                and name in NEWEST_COLUMNS and NEWEST_COLUMNS[name] not in columns}
    for kind, name, definition in DERIVED if owned else []:
        if name in comments and name not in outdated:
            if comments[name] != MARK:
                log(f"{schema}.{name} is your own, so it stays. Rename it and restart to get the "
                    f"{kind.lower()} of payledger-connect")
            continue
        qualified = f"{schema}.{name}"
        try:
            with connection.transaction():
                [(options,)] = connection.execute(VIEW_OPTIONS, [qualified]).fetchall()
                connection.execute(
                    f"SET LOCAL statement_timeout = 0; "  # an index of a large copy takes minutes
                    f"CREATE {'OR REPLACE ' * (name in outdated)}{kind} "
                    f"{name if kind == 'INDEX' else qualified} "
                    f"{f'WITH ({options}) ' if options else ''}"
                    f"{definition.replace('{0}', schema)}; "
                    f"COMMENT ON {kind} {qualified} IS '{MARK}'")
            outdated.discard(name)
        except (errors.InsufficientPrivilege, errors.UndefinedFunction) as error:
            log(f"copying without the {kind.lower()} {qualified}: {error.diag.message_primary}. "
                + AS_OWNER)
            break
    if outdated:
        raise Failure(f"the view {schema}.{min(outdated)} is from an earlier release, and can show "
                      f"wrong amounts. {AS_OWNER}", FAILED)
