"""A read at a point that the ledger has not reached fails, or for a time says so."""
import json
import math

from book import Book
from client import payment
from dev_node import december
from harness import case
from proxy import proxied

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
            if point == FUTURE:
                result = await client.call(method, {**params, name: point})
                assert result["provisional"] is True and result["warning"] == error.text, result
                continue
            for mode in ({}, {"stale": True})[:1 + (method != "event.subscribe")]:
                plain = await client.refused(method, {**params, name: point, **mode},
                                             "point_not_reached", param=name, retryable=False)
                assert plain.text == error.text, plain
    await client.refused("account.statement", {"id": account, "from": FUTURE, "to": UNIX},
                         "point_not_reached", param="to")


@case(60)
async def a_node_that_is_behind_catches_up_or_fails_with_a_retryable_error(run):
    async with proxied(run, top="request_timeout_ms = 1000\n") as (cluster, proxies):
        await cluster.lead(1)
        client, behind = await run.client(cluster, 1), await run.client(cluster, 3)
        book = await Book.make(client)
        account = await book.customer(client, 500)
        await cluster.wait_equal()
        cut = [proxy for pair, proxy in proxies.items() if 3 in pair]
        for proxy in cut:
            proxy.hangs = math.inf
        paid = await client.settled("payment.create", payment(book.bank, account, 1))
        params = {"id": account, "stale": True}
        assert (await behind.call("account.get", params))["posted"] == "500"
        await behind.refused("account.get", {**params, "at": paid["seq"]}, retryable=True)
        for proxy in cut:
            proxy.hangs = 0
            proxy.reset()
        result = await behind.settled("account.get", {**params, "at": paid["seq"]})
        assert result["posted"] == "501" and "provisional" not in result, result


@case()
async def later_pages_stay_provisional_when_the_point_has_passed(run):
    async with december(run) as node:
        await node.pay(payment("bank", "ann", 1))
        params = {"id": "ann", "to": "2101-01-01T00:00:00Z", "limit": 1}
        first = await node.call("account.statement", params)
        await node.pay(payment("bank", "ann", 1))
        await node.clock("2101-01-02T00:00:00Z")
        later = {**params, "cursor": first["cursor"]}
        second = await node.call("account.statement", later)
        assert first["provisional"] and second["provisional"] and second["closing"] == "1001"
        await node.client.refused("account.statement", {**later, "final": True},
                                  "point_not_reached")
        first = await node.call("account.statement", {**params, "final": True})
        second = await node.call("account.statement",
                                 {**params, "cursor": first["cursor"], "final": True})
        assert "provisional" not in second and second["closing"] == "1002", second


@case(60)
async def the_command_line_warns_once_or_fails(run):
    cluster, client, _, account = await ledger(run)
    last = str((await client.call("ledger.info"))["seq"])

    def tool(*words, **options):
        return cluster.tool(*words, "--node", cluster.url(1), **options)
    for words in (("account", "get", account, "--at"), ("account", "list", "--at"),
                  ("totals", "--at"), ("statement", account, "--to"), ("history", account, "--to"),
                  ("events", "--to")):
        errors = tool(*words, "2200-01-01").stderr
        assert errors.count("warning") == 1, (words, errors)
        done = tool(*words, str(UNIX), check=False)
        assert done.returncode == 1 and UNIX_TEXT in done.stderr and not done.stdout, done
        done = tool(*words, "2200-01-01", "--final", check=False)
        assert done.returncode == 1 and "point_not_reached" in done.stderr, done
        assert tool(*words, last, "--final").stderr == ""
    done = tool("statement", account, "--month", "2200-01", "--final", check=False)
    assert done.returncode == 1, done
    for words in (("statement", account, "--to"), ("totals", "--at")):
        done = tool(*words, "2200-01-01", "--json")
        assert json.loads(done.stdout)["provisional"] is True, done
    done = tool("call", "account.get", json.dumps({"id": account, "at": FUTURE}))
    assert "warning" in done.stderr and json.loads(done.stdout)["provisional"], done
