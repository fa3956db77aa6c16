"""Reads by effective time and the period close, through the protocol and the programs."""
import json
import pathlib

from backups import prepared
from book import Book, check_cluster
from client import payment
from harness import case
from import_files import imported, line, pay, restored
from restricted_users import logged_in, user_params

DECEMBER = {"effective_from": "2024-12-01T00:00:00+01:00",
            "effective_before": "2025-01-01T00:00:00+01:00"}
YEAR_END = {"effective_before": DECEMBER["effective_before"]}


async def pages_of(client, method, params, between=None):
    pages = [await client.call(method, params)]
    while pages[-1]["cursor"] is not None:
        if between:
            await between()
        pages.append(await client.call(method, {**params, "cursor": pages[-1]["cursor"]}))
    return pages


def history(*more):
    return [line("2024-11-01", "currency.create", {"code": "EUR", "scale": 2}),
            line("2024-11-01", "account.open",
                 {"id": "bank", "currency": "EUR", "normal": "debit"}),
            line("2024-11-01", "account.open", {"id": "ann", "currency": "EUR"}),
            pay("2024-11-20", 1, "bank", "ann", 1),
            pay("2024-12-10", 2, "bank", "ann", 20),
            pay("2024-12-11", 3, "bank", "ann", 300, effective_at="2025-01-01T00:00:00+01:00"),
            line("2025-01-02", "account.open", {"id": "late", "currency": "EUR"}),
            pay("2025-01-02", 4, "bank", "ann", 4000, effective_at="2024-12-05T00:00:00Z"),
            pay("2025-01-06", 5, "bank", "late", 50000, effective_at="2024-12-31T22:59:59.9Z"),
            *more]


@case(90)
async def an_imported_year_end_is_reported_and_stays_closed(run):
    cluster = prepared(run, nodes=1)
    close = line("2025-01-07", "period.set", {"closed_before": YEAR_END["effective_before"]})
    too_late = pay("2025-01-08", 6, "bank", "ann", 1, effective_at="2024-12-05T00:00:00Z")
    failed = imported(cluster, history(close, too_late))
    assert failed.returncode != 0 and "closed period" in failed.stderr, failed
    imported(cluster, history(close), check=True)
    client = await restored(run, cluster)

    page, = await pages_of(client, "account.statement", {"id": "ann", **DECEMBER, "final": True})
    assert (page["opening"], page["closing"]) == ("1", "4021") and "provisional" not in page, page
    assert [(one["credits"], one["posted"], one["effective_at"][:10], one["time"][:10])
            for one in page["lines"]] == [("4000", "4001", "2024-12-05", "2025-01-02"),
                                          ("20", "4021", "2024-12-10", "2024-12-10")], page
    for at, total in ((None, "54021"), ("2025-01-05T00:00:00Z", "4021"), (5, "21")):
        sums = await client.call("account.sum", {"currency": "EUR", **YEAR_END, "at": at})
        assert sums["debit_normal"] == {"accounts": 1, "posted": total}, sums
        assert sums["credit_normal"]["posted"] == total, sums
    late = await client.call("account.get", {"id": "late", **YEAR_END})
    assert late["posted"] == "50000" and not {"held", "entries"} & set(late), late
    by_ledger_time = await client.call("account.statement", {"id": "ann"})
    assert not any("effective_at" in one for one in by_ledger_time["lines"])

    node = ("--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
    zone = ("--tz", "Europe/Berlin", *node)
    done = cluster.tool("totals", "--at", "2024-12-31", "--effective", "--known-at", "2025-01-05",
                        *zone)
    assert done.stdout.count("40.21") == 2 and "warning" not in done.stderr, done
    done = cluster.tool("statement", "ann", "--month", "2025-01", "--effective", "--csv", *zone)
    assert "2025-01-01T00:00:00" in done.stdout and "still open" in done.stderr, done
    for status, cause, *words in (
            (1, "still open", "account", "get", "ann", "--at", "2025-01-31", "--effective",
             "--final"),
            (2, "give --at", "totals", "--effective"),
            (2, "must be a date", "account", "list", "--at", "5", "--effective"),
            (2, "needs --effective", "statement", "ann", "--known-at", "5"),
            (2, "a month like", "period", "close", "December"),
            (1, "has not ended", "period", "close", "2200-01"),
            (1, "closed period", "pay", "bank", "ann", "1 EUR", "--effective-at", "2024-12-31")):
        done = cluster.tool(*words, *zone, check=False)
        assert done.returncode == status and cause in done.stderr, done
    for words in (("close", "2024-11"), ("reopen", "2025-02")):  # neither does the other's work
        assert "before 2025-01-01T00:00:00" in cluster.tool("period", *words, *zone).stdout
    csv = pathlib.Path(cluster.dir, "late.csv")
    csv.write_text("debit,credit,amount,currency,effective_at\n"
                   "bank,late,0.05,EUR,2024-12-02 00:00Z\n", encoding="utf-8")
    cluster.tool("period", "reopen", "2024-12", *zone)
    cluster.tool("batch", str(csv), "--name", "late", *node)
    shown = cluster.tool("account", "get", "late", "--at", "2024-12-02", "--effective", "--json",
                         *zone)
    assert json.loads(shown.stdout)["posted"] == "5", shown
    shown = cluster.tool("payment", "get", page["lines"][0]["payment"], *node)
    assert "effective at: 2024-12-05T" in shown.stdout, shown
    error = await client.refused("period.set", {"closed_before": "1969-12-31T00:00:00Z"})
    assert "1970 to 2261" in error.text, error


@case(90)
async def all_pages_show_one_state_and_bad_requests_are_named(run):
    cluster = await run.started(nodes=3)
    client = await run.client(cluster, await cluster.follower())
    book = await Book.make(client)
    shop = await book.customer(client)

    async def backdate(day=1):
        await client.call("payment.create", payment(
            book.bank, shop, day, effective_at=f"2024-12-{day:02}T12:00:00Z"))
    for day in (9, 3, 7):
        await backdate(day)
    digest = await client.call("ledger.digest")
    pages = await pages_of(client, "account.statement", {"id": shop, **DECEMBER, "limit": 1},
                           backdate)
    assert [one["posted"] for page in pages for one in page["lines"]] == ["3", "10", "19"], pages
    assert all(page["closing"] == "19" and page["provisional"] for page in pages), pages
    listed = await pages_of(client, "account.list", {**YEAR_END, "limit": 1}, backdate)
    first, second = (abs(int(page["accounts"][0]["posted"])) for page in listed)
    assert first == second, listed
    assert (await client.call("ledger.digest", {"at": digest["seq"]}))["digest"] == digest["digest"]

    for code, param, params in (
            ("field_invalid", "effective_before", {"effective_before": "2024-12-31T23:59:59Z"}),
            ("field_invalid", "effective_before",
             {**YEAR_END, "effective_from": "2026-01-01T00:00:00Z"}),
            ("timestamp_invalid", "effective_before", {"effective_before": "2024-12-31"}),
            ("missing_field", "effective_before", {"at": 3}),
            ("fields_exclusive", "to", {**YEAR_END, "to": 3}),
            ("point_not_reached", "effective_before", {**YEAR_END, "final": True}),
            ("cursor_invalid", "cursor", {**DECEMBER, "cursor": "3-4"}),
            ("cursor_invalid", "cursor", {**DECEMBER, "cursor": "1-3-4"})):
        await client.refused("account.statement", {"id": shop, **params}, code, param=param)

    await client.refused("period.set", {"closed_before": "2200-01-01T00:00:00Z"}, "not_now",
                         param="closed_before", recorded=False)
    closed = await client.call("period.set", {"closed_before": YEAR_END["effective_before"],
                                              "window_seconds": 60})
    error = await client.refused("period.set", {"closed_before": "2024-01-01T00:00:00Z"},
                                 "changed_meanwhile")
    assert error.data["changed_seq"] == closed["seq"], error
    late = payment(book.bank, shop, 1, effective_at="2024-12-01T00:00:00Z")
    await client.refused("payment.create", late, "period_closed", param="effective_at",
                         recorded=True)
    event, = (await client.call("event.list", {"from": 0, "types": ["period.changed"]}))["events"]
    assert event["window_seconds"] == 60 and event["seq"] == closed["changed_seq"], event
    await client.call("user.create", user_params("shop", accounts=[shop]))
    user = await logged_in(run, cluster, "shop")
    assert (await user.call("period.get"))["closed_before"] == "2024-12-31T23:00:00.000000000Z"
    far = payment(shop, book.bank, 1, effective_at="2025-06-01T00:00:00Z")
    await user.refused("payment.create", far, "not_allowed", param="effective_at", recorded=False)
    await check_cluster(cluster)


@case(60)
async def a_batch_file_takes_dates_in_a_time_zone(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    shop = await book.customer(client)

    def batch(*times, options=("--tz", "Europe/Berlin")):
        rows = [f"{book.bank},{shop},1.00,{book.currency},{time},{time}\n" for time in times]
        return cluster.tool("batch", "-", "--name", "n", *options, "--node", cluster.url(1),
                            stdin="debit,credit,amount,currency,reference,effective_at\n"
                            + "".join(rows), check=False)
    for done in (batch("2024-02-30"), batch("2024-03-31 02:30"), batch("32.12.2024"),
                 batch("2024-07-01 12:00", options=())):
        assert "line 2: effective_at" in done.stderr and "must be a date" in done.stderr, done
    assert batch("2024-12-31", "2024-07-01 12:00", "2024-07-01T12:00:00Z").returncode == 0
    events = (await client.call("event.list", {"types": ["payment.posted"]}))["events"]
    assert [one["effective_at"][:16] for one in events] == \
        ["2024-12-30T23:00", "2024-07-01T10:00", "2024-07-01T12:00"]
