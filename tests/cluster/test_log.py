"""A line in the log for each request: what a customer reads out on the telephone is found."""
import itertools
import json
import signal

from api_keys import close, new_user, posted_code
from book import Book, fresh
from client import leg, legs_payment, payment
from cluster import wait_until
from harness import case


def lines(cluster, number, *parts):
    return [line for line in cluster.log_text(number).splitlines()
            if " request: " in line and all(part in line for part in parts)]


@case()
async def a_failed_payment_is_found_by_its_account(run):
    cluster = await run.common()
    asked = await cluster.follower()
    client = await run.client(cluster, asked)
    book = await Book.make(client)
    poor, shop = await book.customer(client), await book.customer(client)
    params = {**payment(poor, shop, 987654), "reference": "order 7", "metadata": {"pin": 1234}}
    await client.refused("payment.create", params, "insufficient_funds")
    found = await wait_until("the line", 5, lambda: found_by(cluster, asked, f"debit={poor}"))
    assert len(found) == 1, found
    for part in ("info  request: method=payment.create code=insufficient_funds ms=", " trace=",
                 " from=127.0.0.1:", f" payment={params['id']} ", f" credit={shop} seq="):
        assert part in found[0], (part, found[0])
    for secret in ("987654", "9876.54", "order 7", "1234"):
        assert not lines(cluster, asked, secret), secret
    # Only the node that was asked has it.
    assert not [one for one in cluster.nodes if one != asked and lines(cluster, one, poor)]


@case()
async def the_line_names_what_was_at_fault(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    bank, poor, shop = book.bank, await book.customer(client), await book.customer(client)

    async def told(method, params, one, *parts):
        await client.reply(method, params)
        found = await wait_until("the line", 10, lambda: found_by(cluster, 1, one["id"]))
        assert len(found) == 1 and all(part in found[0] for part in parts), (parts, found)

    def second_leg(amount):
        return legs_payment(leg(bank, shop, 1), leg(poor, bank, amount))
    at_fault = f" debit={poor} credit={bank}"
    for amount, code in ((79, "insufficient_funds"), ("0.79", "amount_invalid")):
        one = second_leg(amount)
        await told("payment.create", one, one, f" code={code} ", at_fault)
        for mode, results in itertools.product(("independent", "atomic"), ("all", "refused")):
            one = second_leg(amount)
            batch = {"mode": mode, "results": results, "items": [payment(bank, shop, 1), one]}
            await told("payment.batch", batch, one, f"={code} ", at_fault)
    one = payment(poor, bank, "0.79")
    await told("payment.batch", {"mode": "independent", "items": [one]}, one,
               " refused=1 refusal=amount_invalid ", at_fault)
    # What is in no ledger goes before what is.
    await client.call("session.login", {"key": new_user(cluster, fresh("u"), "--role", "pay",
                                                        "--accounts", shop)})
    one = payment(poor, bank, 1)
    await told("payment.batch", {"mode": "independent", "items": [payment(shop, bank, 999), one]},
               one, " refused=2 refusal=not_allowed ", at_fault)


@case()
async def strangers_use_up_only_their_own_lines(run):
    cluster = await run.started(nodes=1, top="log_requests = 20")
    close(cluster)
    key = new_user(cluster, "reader", "--role", "read")
    stranger = {"Content-Type": "application/json", "Authorization": "Bearer none"}
    for _ in range(5):
        cluster.http(1, "POST", "/v1", json.dumps([1] * 64), stranger)
        one = payment("bank", "shop", 1)
        assert await posted_code(cluster, 1, key, "payment.create", one) == (200, "not_allowed")
        await wait_until("its line", 10, lambda one=one: found_by(cluster, 1, one["id"]))
    assert await cluster.metric_sum("payledger_requests_unlogged_total") > 0


async def found_by(cluster, number, *parts):
    return lines(cluster, number, *parts)


@case(60)
async def a_client_is_told_what_to_look_for(run):
    cluster = await run.started(nodes=3, top='log_format = "json"\nlog_requests = 0')
    left, *others = cluster.nodes
    client = await run.client(cluster, left)
    await client.call("ledger.info")
    text = cluster.log_text(left)
    objects = [json.loads(line) for line in text.splitlines() if not line.startswith("---")]
    assert {"time", "level", "part", "text"} == set(objects[0]), objects[0]
    assert not [one for one in objects if one["part"] == "request"], "log_requests = 0"

    cluster.top = "log_requests = 50"
    cluster.write_config()
    cluster.signal(left, signal.SIGHUP)
    await wait_until("text again", 5, lambda: found_text(cluster, left, "reloaded "))
    cluster.kill(*others)

    async def nobody_leads():
        return (await cluster.status(left))["leader"] is None
    await wait_until("no leader", 10, nobody_leads)
    error = await client.refused("currency.create", {"code": "XX", "scale": 2}, "no_leader")
    trace = error.data["trace"]
    assert trace.startswith(f"{left}-") and len(trace) == len(f"{left}-") + 8, trace
    found = await wait_until("its line", 5, lambda: found_by(cluster, left, f"trace={trace} "))
    assert len(found) == 1 and "code=no_leader" in found[0], found
    assert not lines(cluster, left, "method=cluster.status"), "who watches fills no log"


async def found_text(cluster, number, text):
    return text in cluster.log_text(number)
