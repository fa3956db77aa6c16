"""A read at a point that the ledger has not reached says so, or fails if it must be final."""
import json

from book import Book
from client import payment
from harness import case

FUTURE = "2200-01-01T00:00:00Z"
UNIX, UNIX_TEXT = 1798761600, "2027-01-01T00:00:00Z"


async def ledger(run):
    cluster = await run.common()
    client = await run.client(cluster, 2)
    book = await Book.make(client)
    return cluster, client, book, await book.customer(client, 500)


def reads(book, account):
    spans = (("account.statement", {"id": account}), ("payment.list", {"account": account}),
             ("event.list", {}))
    return [("account.get", {"id": account}, "at"), ("account.list", {}, "at"),
            ("account.sum", {"currency": book.currency}, "at"), ("event.subscribe", {}, "from"),
            ("ledger.digest", {}, "at"),
            ("account.statement", {"id": account, "effective_before": FUTURE}, "at"),
            *((*span, name) for span in spans for name in ("from", "to"))]


@case(60)
async def every_method_with_a_point_marks_or_rejects_the_future(run):
    _, client, book, account = await ledger(run)
    tested = reads(book, account)
    described = {(method["name"], one["name"])
                 for method in (await client.call("rpc.discover"))["methods"]
                 for one in method["params"] if "/Point" in json.dumps(one["schema"])}
    assert described == {(method, name) for method, _, name in tested}, described
    for method, params, name in tested:
        now = await client.call("ledger.info")
        for point in (now["seq"], now["time"]):
            for mode in ({}, {"min_seq": now["seq"]})[:1 + (method != "event.subscribe")]:
                result = await client.call(method, {**params, name: point, "final": True, **mode})
                assert not result.keys() & {"provisional", "warning"}, (method, result)
        for point in (now["seq"] + 1, FUTURE, UNIX, UNIX * 1000):
            error = await client.refused(method, {**params, name: point, "final": True},
                                         "point_not_reached", param=name, retryable=False)
            assert (UNIX_TEXT in error.text) == (point in (UNIX, UNIX * 1000)), error
            if method.startswith("event") and name == "from" and point != FUTURE:
                continue  # it waits for that seq
            result = await client.call(method, {**params, name: point})
            assert result["provisional"] is True and result["warning"] == error.text, result
    error = await client.refused("event.list", {"from": UNIX}, "read_timeout")
    assert UNIX_TEXT in error.text, error


@case()
async def later_pages_stay_provisional_when_the_point_has_passed(run):
    _, client, book, account = await ledger(run)
    paid = await client.call("payment.create", payment(book.bank, account, 1))
    params = {"id": account, "to": paid["seq"] + 1, "limit": 1}
    first = await client.call("account.statement", params)
    await client.call("payment.create", payment(book.bank, account, 1))
    second = await client.call("account.statement", {**params, "cursor": first["cursor"]})
    assert first["provisional"] and second["provisional"] and second["closing"] == "501", second
    await client.refused("account.statement", {**params, "cursor": first["cursor"], "final": True},
                         "point_not_reached")
    first = await client.call("account.statement", {**params, "final": True})
    second = await client.call("account.statement",
                               {**params, "cursor": first["cursor"], "final": True})
    assert "provisional" not in second and second["closing"] == "502", second


@case(60)
async def the_command_line_warns_once_or_fails(run):
    cluster, client, _, account = await ledger(run)
    last = str((await client.call("ledger.info"))["seq"])

    def tool(*words, **options):
        return cluster.tool(*words, "--node", cluster.url(1), **options)
    for words in (("account", "get", account, "--at"), ("account", "list", "--at"),
                  ("totals", "--at"), ("statement", account, "--to"), ("history", account, "--to"),
                  ("events", "--to")):
        for point in (str(UNIX), "2200-01-01"):
            errors = tool(*words, point).stderr
            assert errors.count("warning") == 1, (words, errors)
            assert (UNIX_TEXT in errors) == (point == str(UNIX)), errors
        done = tool(*words, "2200-01-01", "--final", check=False)
        assert done.returncode == 1 and "point_not_reached" in done.stderr, done
        assert tool(*words, last, "--final").stderr == ""
    done = tool("statement", account, "--month", "2200-01", "--final", check=False)
    assert done.returncode == 1, done
    for words in (("statement", account, "--to"), ("totals", "--at")):
        done = tool(*words, "2200-01-01", "--json")
        assert json.loads(done.stdout)["provisional"] is True, done
    done = tool("call", "account.get", json.dumps({"id": account, "at": UNIX}))
    assert UNIX_TEXT in done.stderr and json.loads(done.stdout)["provisional"], done
