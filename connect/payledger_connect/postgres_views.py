"""The views of the PostgreSQL copy, and the indexes that they use.

They store no second copy of an event, so they need no change to the tables, and the program of an
earlier release can still write those. To add one, append it to DERIVED.
"""
from __future__ import annotations

from typing import Any

import psycopg
from psycopg import errors

from .text import log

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
HOLDS = """AS
SELECT hold.payment_id, hold.seq, hold.time, hold.reference,
    CASE WHEN life.ended IS NULL AND life.remainder > 0 THEN 'held'
        WHEN life.captures > 0 THEN 'captured' ELSE life.ended END AS status,
    life.ends_at, (leg.number - 1)::smallint AS leg, leg.body->>'debit' AS debit,
    leg.body->>'credit' AS credit, leg.body->>'currency' AS currency,
    (leg.body->>'amount')::numeric AS amount, part.raised, part.captured,
    CASE WHEN life.ended IS NULL THEN (leg.body->>'amount')::numeric + part.raised - part.captured
        ELSE 0 END AS held
FROM {0}.events hold
CROSS JOIN LATERAL (
    SELECT count(*) FILTER (WHERE kind = 'capture') AS captures,
        max(body->>'status') FILTER (WHERE kind = 'release'
            OR kind = 'capture' AND body->>'keep' IS DISTINCT FROM 'true') AS ended,
        sum(CASE kind WHEN 'capture' THEN -total ELSE total END) AS remainder,
        max((left(body->>'ends_at', 26) || 'Z')::timestamptz) AS ends_at,
        array_agg(body->'legs') FILTER (WHERE kind = 'raise') AS raise_legs,
        array_agg(body->'legs') FILTER (WHERE kind = 'capture') AS capture_legs
    FROM (SELECT hold.body UNION ALL SELECT body FROM {0}.events
            WHERE body->>'original' = hold.payment_id::text AND type <> 'payment.refused') step,
        LATERAL (SELECT body->>'kind' AS kind, sum((value->>'amount')::numeric) AS total
            FROM json_array_elements(body->'legs')) amounts
    WHERE kind <> 'refund') life
CROSS JOIN json_array_elements(hold.body->'legs') WITH ORDINALITY leg (body, number)
CROSS JOIN LATERAL (SELECT
    (SELECT coalesce(sum((legs->(leg.number::int - 1)->>'amount')::numeric), 0)
        FROM unnest(life.raise_legs) legs) AS raised,
    (SELECT coalesce(sum((legs->(leg.number::int - 1)->>'amount')::numeric), 0)
        FROM unnest(life.capture_legs) legs) AS captured) part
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
]
EXISTING = """
SELECT relname, obj_description(oid, 'pg_class') FROM pg_class
    WHERE relnamespace = %(schema)s::regnamespace
UNION ALL SELECT proname, obj_description(oid, 'pg_proc') FROM pg_proc
    WHERE pronamespace = %(schema)s::regnamespace"""


def create_missing(connection: psycopg.Connection[Any], schema: str) -> None:
    """Creates the objects that the quoted `schema` lacks, within the caller's transaction.

    The copy works without them, so a missing privilege or a name that a user took is only logged.
    """
    comments = dict(connection.execute(EXISTING, {"schema": schema}).fetchall())
    for kind, name, definition in DERIVED:
        if name in comments:
            if comments[name] != MARK:
                log(f"{schema}.{name} is your own, so it stays. Rename it and restart to get the "
                    f"{kind.lower()} of payledger-connect")
            continue
        qualified = f"{schema}.{name}"
        try:
            with connection.transaction():
                connection.execute(
                    f"SET LOCAL statement_timeout = 0; "  # an index of a large copy takes minutes
                    f"CREATE {kind} {name if kind == 'INDEX' else qualified} "
                    f"{definition.replace('{0}', schema)}; "
                    f"COMMENT ON {kind} {qualified} IS '{MARK}'")
        except (errors.InsufficientPrivilege, errors.UndefinedFunction) as error:
            log(f"copying without the {kind.lower()} {qualified}: {error.diag.message_primary}. "
                "Run the program once as the owner of the schema and its tables")
            return
