"""A refusal names its true cause, as far as the user may know it."""
import base64
import hashlib
import random

from book import Book, fresh
from client import leg, legs_payment, new_id, payment
from harness import case

CREATE = "payment.create"


async def ledger(run):
    """The client is on a follower, so that each refusal crosses the peer link."""
    cluster = await run.common()
    client = await run.client(cluster, await cluster.follower())
    return cluster, client, await Book.make(client)


async def user(run, cluster, admin, *accounts):
    name = fresh("user")
    key = "plk1_" + base64.urlsafe_b64encode(random.randbytes(32)).decode()[:43]
    await admin.call("user.create", {"id": name, "role": "pay", "accounts": accounts,
                                     "fingerprint": hashlib.sha256(key.encode()).hexdigest()})
    client = await run.client(cluster, await cluster.follower())
    await client.settled("session.login", {"key": key})
    return name, client


@case()
async def a_short_sweep_reports_its_sources_together(run):
    cluster, client, book = await ledger(run)
    bonus, cash, shop = [await book.customer(client, one) for one in (700, 0, 0)]
    legs = [leg(bonus, shop, 3000, up_to=True), leg(cash, shop, 3000, up_to=True)]
    sweep = legs_payment(*legs, total="3000")
    simulation = await client.call("payment.simulate", {"mode": "independent", "items": [sweep]})
    simulated = simulation["results"][0]["error"]
    errors = [(await client.refused(CREATE, sweep)).error for _ in range(2)]
    errors += [simulated, (await client.call("payment.get", {"id": sweep["id"]}))["error"]]
    for error in errors:
        assert error["message"] == "the sources have 700 together for this sweep, 3000 needed"
        assert error["data"]["sweep"] and "payment" not in error["data"], error
    done = cluster.tool("payment", "get", sweep["id"], "--node", cluster.url(1), check=False)
    assert "the sources have 7.00" in done.stdout + done.stderr, done
    # The sweep takes enough here, and the fixed leg is what lacks funds.
    error = await client.refused(CREATE, legs_payment(legs[0], leg(cash, shop, 5)))
    assert error.text == f"{cash} has 0 available, 5 needed" and "sweep" not in error.data, error


@case()
async def a_hidden_sweep_over_a_limit_shows_no_amounts(run):
    cluster, client, book = await ledger(run)
    hidden, own = [await book.customer(client, one) for one in (700, 0)]
    name, collector = await user(run, cluster, client, own)
    await client.call("mandate.create", {"id": fresh("m"), "holder": name, "debit": hidden,
                                         "currency": book.currency, "max": "100", "per": "day"})
    error = await collector.refused(CREATE, payment(hidden, own, 900, up_to=True), "limit_exceeded")
    assert not error.data.keys() & {"available", "needed", "currency"}, error.data
    assert "mandate" in error.data and "700" not in error.text, error


@case()
async def not_allowed_names_the_leg_and_its_account(run):
    cluster, client, book = await ledger(run)
    buyer, shop, fees = [await book.customer(client, one) for one in (900, 0, 0)]
    legs = [leg(buyer, shop, 90), leg(buyer, fees, 10)]
    sale, hold = legs_payment(*legs), legs_payment(*legs, hold_seconds=600)
    for one in (sale, hold):
        await client.call(CREATE, one)
    _, seller = await user(run, cluster, client, shop)
    _, stranger = await user(run, cluster, client, fresh("nothing"))
    for kind, original, more, index, account in (
            ("refund", sale, {}, 1, fees), ("release", hold, {}, 1, fees),
            ("capture", hold, {}, 0, buyer), ("raise", hold, {"amounts": ["0", "5"]}, 1, buyer)):
        params = {"id": new_id(), kind: original["id"], **more}
        error = await seller.refused(CREATE, params, "not_allowed", param=kind)
        batch = await seller.call("payment.batch", {"mode": "atomic", "items": [params]})
        for shown in (error.error, batch["results"][0]["error"]):
            assert f"legs[{index}] of the original needs permission for {account}: " in \
                shown["message"], shown
            assert (shown["data"]["account"], shown["data"]["method"]) == (account, CREATE), shown
        error = await stranger.refused(CREATE, params, "payment_not_found")
        assert "acct-" not in str(error.error), error
    error = await seller.refused(CREATE, legs_payment(leg(shop, fees, 1), leg(buyer, shop, 1)))
    assert f"may not pay from {buyer}" in error.text and "legs[1]" in error.text, error


@case()
async def an_unknown_field_points_to_metadata(run):
    cluster, client, _ = await ledger(run)
    for method, params, hinted in (
            (CREATE, payment("a", "b", 1, description="x"), True),
            (CREATE, legs_payment(leg("a", "b", 1, memo="x")), True),
            ("account.open", {"id": "a", "currency": "EUR", "owner": "x"}, True),
            (CREATE, payment("a", "b", 1, referense="x"), False),
            ("account.get", {"id": "a", "description": "x"}, False)):
        error = await client.refused(method, params, "unknown_field")
        assert ("`metadata`" in error.text) == hinted, error
    done = cluster.tool("pay", "a", "b", "1 EUR", "--description", "x", check=False)
    assert "your own data in --metadata" in done.stderr, done


@case()
async def a_released_hold_frees_its_reference(run):
    _, client, book = await ledger(run)
    shop, reference = await book.customer(client), fresh("order")
    hold = payment(book.bank, shop, 5, hold_seconds=600, reference=reference)
    await client.call(CREATE, hold)
    await client.refused(CREATE, payment(book.bank, shop, 5, reference=reference),
                         "reference_conflict")
    await client.call(CREATE, {"id": new_id(), "release": hold["id"]})
    paid = await client.call(CREATE, payment(book.bank, shop, 5, reference=reference))
    await client.call(CREATE, {"id": new_id(), "refund": paid["id"]})
    await client.refused(CREATE, payment(book.bank, shop, 5, reference=reference),
                         "reference_conflict")
