"""payment.simulate and --dry-run predict the real request, and change nothing."""
import itertools
import json
import random

from client import leg, legs_payment, payment
from harness import case
from restricted_users import key_of, town, uid

DONE, REFUSED, USAGE, UNKNOWN, PENDING = 0, 1, 2, 3, 5


async def simulated(client, *items, mode="independent"):
    return (await client.call("payment.simulate", {"mode": mode, "items": items}))["results"]


def codes(results):
    return [one["error"]["data"]["code"] if "error" in one else one["would"] for one in results]


def random_item(draw, number):
    earlier = uid(draw.randint(max(1, number - 8), number))
    amount = draw.choice((1, 5, 40, 120, 400, 5000))
    part = draw.choice(({}, {"amount": str(amount)}))
    debit, credit = draw.sample(("bank", "carol", "shop") * 5 + ("nobody",), 2)
    item = draw.choice((
        payment(debit, credit, amount), payment("bank", credit, amount),
        payment(debit, credit, amount, reference=f"order {draw.randint(0, 20)}"),
        payment(debit, credit, amount, hold_seconds=999), payment(debit, credit, "1.5"),
        legs_payment(leg(debit, credit, amount), leg(credit, "bank", 3)),
        payment(debit, credit, amount, up_to=True), {"raise": earlier, "amount": "7"},
        payment(debit, credit, amount, conditions=[{"account": debit, "min": "900"}]),
        {"capture": earlier, "amount": "1", "keep": True},
        {"refund": earlier, **part}, {"capture": earlier, **part}, {"release": earlier}))
    return {**item, "id": earlier if draw.random() < 0.15 else uid(number)}


def compare(would, real, state_seq):
    if "error" in real:
        data, predicted = real["error"]["data"], would["error"]["data"]
        is_old = data.get("replayed", False) and data["seq"] <= state_seq
        assert (would["would"], predicted["recorded"]) == ("refused", is_old)
        assert predicted.get("seq", 0) <= state_seq
        for name in ("code", "param", "account", "available", "needed", "rule", "payment"):
            assert predicted.get(name) == data.get(name), name
        return
    result = real["result"]
    assert would["would"] == result["status"] and not {"status", "seq", "pending_seq"} & set(would)
    assert would["legs"] == result.get("legs", would["legs"])
    for name in ("balances", "approvals", "replayed", "kind", "original"):
        assert would.get(name) == result.get(name), name


@case(90)
async def the_real_request_then_does_what_was_predicted(run):
    _, ann, _ = await town(run)
    await ann.call("rule.create", {"id": "cap", "debit": "shop", "currency": "EUR", "max": "3000",
                                   "per": "total"})
    await ann.call("rule.create", {"id": "big", "debit": "carol", "currency": "EUR", "max": "200",
                                   "per": "payment",
                                   "approvers": ["carol"]})
    draw, numbers, seen = random.Random(5), itertools.count(2), set()
    for _ in range(200):
        items = [random_item(draw, next(numbers)) for _ in range(draw.randint(1, 4))]
        items += items[:1] if draw.random() < 0.1 else []
        params = {"mode": draw.choice(("independent", "independent", "atomic")), "items": items}
        would = await ann.reply("payment.simulate", params)
        real = await ann.reply("payment.batch", params)
        if "error" in real:
            assert would["error"] == real["error"]
            continue
        seen.update(codes(would["result"]["results"]))
        for pair in zip(would["result"]["results"], real["result"]["results"], strict=True):
            try:
                compare(*pair, would["result"]["seq"])
            except (AssertionError, KeyError) as error:
                raise AssertionError(f"{params}: {pair}") from error
    assert seen >= {"posted", "held", "released", "pending", "insufficient_funds", "batch_aborted",
                    "limit_exceeded", "idempotency_mismatch", "reference_conflict"}, seen


@case(60)
async def it_leaves_no_trace_and_tests_no_hidden_balance(run):
    cluster, ann, carol = await town(run, 3)
    await ann.call("rule.create", {"id": "cap", "debit": "carol", "currency": "EUR", "max": "100",
                                   "per": "total"})
    await ann.call("mandate.create", {"id": "till", "holder": "carol", "debit": "bank"})
    before = (await ann.call("ledger.digest"))["digest"]
    item = payment("carol", "shop", 60, reference="order")
    nameless = {"debit": "carol", "credit": "shop", "amount": "60"}
    for _ in range(2):
        first, second = await simulated(carol, item, nameless)
        assert first == {
            "would": "posted", "replayed": False, "legs": [{**nameless, "currency": "EUR"}],
            "balances": [{"account": "carol", "posted": "940", "held": "0", "available": "940"}]}
        assert codes([second]) == ["limit_exceeded"]
    assert (await ann.call("ledger.digest"))["digest"] == before
    await carol.call("payment.create", item)
    assert (await simulated(carol, item))[0]["replayed"]

    by_mandate = payment("bank", "shop", 1)
    assert codes(await simulated(carol, by_mandate)) == ["not_allowed"]
    assert codes(await simulated(carol, {**by_mandate, "up_to": True})) == ["not_allowed"]
    assert codes(await simulated(carol, payment("carol", "shop", 1), by_mandate,
                                 mode="atomic")) == ["batch_aborted", "not_allowed"]
    await carol.call("payment.create", by_mandate)

    assert codes(await simulated(carol, {"debit": "carol"})) == ["missing_field"]
    wide = legs_payment(*[leg("bank", "shop", 1)] * 64)
    await ann.call("payment.create", wide)
    for items, code in (([], "too_many_items"), ([nameless] * 65, "too_many_items"),
                        ([wide] * 5, "batch_too_large"),
                        ([{"refund": wide["id"], "amounts": ["1"] * 64}] * 5, "batch_too_large"),
                        ([{"refund": wide["id"]}] * 5, "batch_too_large")):
        await ann.refused("payment.simulate", {"mode": "independent", "items": items}, code)
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "payment.simulate",
                       "params": {"mode": "atomic", "items": [nameless], "stale": True}})
    _, _, reply = cluster.http(3, "POST", "/v1", body, {
        "Authorization": "Bearer " + key_of("carol"), "Content-Type": "application/json"})
    assert codes(json.loads(reply)["result"]["results"]) == ["limit_exceeded"]


@case(60)
async def dry_run_exits_as_the_real_command_would(run):
    cluster, ann, _ = await town(run)
    await ann.call("rule.create", {"id": "big", "debit": "bank", "currency": "EUR", "max": "5000",
                                   "per": "payment",
                                   "approvers": ["carol"]})
    await ann.call("payment.create", payment("carol", "shop", 100, id=uid(2), hold_seconds=999))

    def tool(status, *words, stdin=None):
        done = cluster.tool(*words, "--node", f"127.0.0.1:{cluster.nodes[1].client_port}",
                            env={"PAYLEDGER_KEY": key_of("ann")}, check=False, stdin=stdin)
        assert done.returncode == status, done
        return " ".join((done.stdout + done.stderr).split())

    def batch(status, amounts, *words):
        rows = "".join(f"carol,shop,{one},EUR,row {index}\n" for index, one in enumerate(amounts))
        return tool(status, "batch", "-", "--name", "may", *words,
                    stdin="debit,credit,amount,currency,reference\n" + rows)
    seq = (await ann.call("ledger.info"))["seq"]
    for status, words, text in (
            (DONE, ("pay", "carol", "shop", "2.50 EUR"), "carol shop 2.50 EUR 7.50 2.50"),
            (REFUSED, ("pay", "carol", "shop", "9.01 EUR"), "9.00 EUR"),
            (PENDING, ("pay", "bank", "shop", "50.01 EUR"), "would be pending: big: 0 of 1"),
            (DONE, ("reserve", "carol", "shop", "2.50 EUR"), "would be held"),
            (DONE, ("capture-amount", uid(2), "0.40 EUR"), "0.40 EUR 9.60 0.40"),
            (DONE, ("release", uid(2)), "would be released"),
            (DONE, ("refund-amount", uid(1), "1.00 EUR"), "carol bank 1.00 EUR")):
        assert text in tool(status, *words, "--dry-run"), words
    assert "2 would be accepted" in batch(DONE, ["4.00", "5.00"], "--dry-run")
    assert "3 refused insufficient_funds" in batch(REFUSED, ["4.00", "6.00"], "--dry-run")
    assert "0 would be accepted" in batch(REFUSED, ["4.00", "6.00"], "--dry-run", "--atomic")
    assert (await ann.call("ledger.info"))["seq"] == seq

    batch(REFUSED, ["4.00", "6.00"])
    await ann.call("payment.create", {"id": uid(3), "release": uid(2)})
    assert "3 refused before" in batch(REFUSED, ["4.00", "6.00"], "--dry-run")
    assert "1 would be accepted, 1 accepted before" in batch(
        DONE, ["4.00", "6.00"], "--dry-run", "--again")
    batch(DONE, ["4.00", "6.00"], "--again")
    results = json.loads(batch(DONE, ["4.00", "6.00"], "--dry-run", "--json"))["results"]
    assert [(one["line"], one["replayed"]) for one in results] == [(2, True), (3, True)]


@case(60)
async def a_long_file_is_followed_through_its_parts(run):
    cluster, ann, _ = await town(run)
    names = itertools.count()

    def batch(status, lines, *words, user="carol"):
        text = "".join(json.dumps(one) + "\n" for one in lines)
        done = cluster.tool("batch", "-", *words, "--node",
                            f"127.0.0.1:{cluster.nodes[1].client_port}", stdin=text,
                            env={"PAYLEDGER_KEY": key_of(user)}, check=False)
        assert done.returncode == status, done
        return done.stdout if "--json" in words else " ".join((done.stdout + done.stderr).split())

    def payouts(count, amount, debit="carol", credit="shop"):
        return [payment(debit, credit, amount, reference=f"row {next(names)}")
                for _ in range(count)]
    assert "200 would be accepted" in batch(DONE, payouts(200, 5), "--dry-run")  # all she has
    twice = payouts(130, 1)
    twice[129]["reference"] = twice[3]["reference"]
    assert "130 refused reference_conflict" in batch(REFUSED, twice, "--dry-run")
    sweep = payouts(64, 1) + [payment("carol", "shop", 5000, up_to=True)]
    assert "line 65 depends" in batch(UNKNOWN, sweep, "--dry-run")
    assert "2 would be accepted" in batch(DONE, sweep[-2:], "--dry-run")  # one part is exact
    funded = payouts(64, 1, "bank") + payouts(1, 64, "shop", "carol")
    assert "shop might afford" in batch(UNKNOWN, funded, "--dry-run", user="ann")

    sales = [legs_payment(*[leg("carol", "shop", 4)] * 5) for _ in range(60)]  # 300 legs
    assert "50 would be accepted, 0 accepted before, 0 pending, 10" in batch(
        REFUSED, sales, "--dry-run")
    # Lines 65 and 66 are refused, so they take neither money nor a reference from later lines.
    chain = payouts(64, 15) + payouts(1, 41) + payouts(1, 1) + payouts(1, 40)
    chain += payouts(62, 1, "bank")
    chain[65]["reference"], chain[128]["reference"] = chain[0]["reference"], chain[64]["reference"]
    would = json.loads(batch(REFUSED, chain, "--dry-run", "--json", user="ann"))
    assert would["certain"] and [one["line"] for one in would["refused_overall"]] == [65, 66]

    lines = payouts(70, 14) + payouts(1, 21) + payouts(1, 20) + payouts(1, 1)
    assert "71 refused insufficient_funds carol has 0.20 EUR available after the earlier lines, " \
           "0.21 EUR needed" in batch(REFUSED, lines, "--dry-run")
    assert "0 would be accepted" in batch(REFUSED, lines, "--dry-run", "--atomic")
    would = json.loads(batch(REFUSED, lines, "--dry-run", "--json"))
    real = json.loads(batch(REFUSED, lines, "--json"))["payments"]
    assert would["certain"] and [one["line"] for one in would["refused_overall"]] == [
        one["line"] for one in real if one["status"] == "refused"] == [71, 73]

    await ann.call("payment.create", payment("bank", "carol", 100))
    await ann.call("mandate.create", {"id": "till", "holder": "carol", "debit": "bank"})
    hidden = [payment("bank", "shop", 1, reference="a\u202eb")]
    assert "cannot simulate line 1" in batch(UNKNOWN, hidden, "--dry-run")
    batch(DONE, hidden)
    again = batch(REFUSED, [{**hidden[0], "id": uid(77)}], "--dry-run", "--json", user="ann")
    assert "a\\u202eb" in again.lower()
    limit = {"debit": "carol", "currency": "EUR", "max": "69", "per": "day"}
    await ann.call("mandate.create", {"id": "lent", "holder": "carol", **limit})
    assert "the limit lent on carol" in batch(UNKNOWN, payouts(70, 1), "--dry-run")
    batch(DONE, payouts(70, 1), "--dry-run", user="ann")
    await ann.call("rule.create", {"id": "daily", **limit})
    assert "the limit daily on carol" in batch(UNKNOWN, payouts(70, 1), "--dry-run", user="ann")
    await ann.call("rule.end", {"id": "daily"})
    receives = {**limit, "debit": "*", "each": "credit", "per": "balance", "max": "9999"}
    await ann.call("rule.create", {"id": "other", "credit": "other:*", **receives})
    batch(DONE, payouts(70, 1), "--dry-run", user="ann")
    await ann.call("rule.create", {"id": "most", "credit": "shop", **receives})
    assert "the limit most on shop" in batch(UNKNOWN, payouts(70, 1), "--dry-run", user="ann")


@case(60)
async def an_atomic_file_that_is_too_large_is_not_called_acceptable(run):
    cluster, ann, _ = await town(run)

    def batch(status, count, *words, user="carol", **more):
        text = "".join(json.dumps(payment("carol", "shop", 1, **more)) + "\n" for _ in range(count))
        done = cluster.tool("batch", "-", "--atomic", *words, "--node",
                            f"127.0.0.1:{cluster.nodes[1].client_port}", stdin=text,
                            env={"PAYLEDGER_KEY": key_of(user)}, check=False)
        assert done.returncode == status, done
        return done.stdout + done.stderr

    def check_too_large(count, **more):
        said = batch(UNKNOWN, count, "--dry-run", **more)
        assert f"{count} might be accepted" in said and "may be too large" in said, said
        said = batch(REFUSED, count, **more)
        assert "batch_too_large" in said and "split it, or omit --atomic" in said, said
        assert "again" not in said, said

    check_too_large(300, metadata={"note": "x" * 4000}, user="ann")
    assert "600 would be accepted" in batch(DONE, 600, "--dry-run")
    for number in range(64):
        await ann.call("rule.create", {"id": f"r{number}", "debit": "carol", "currency": "EUR",
                                       "max": "1000", "per": "day"})
    check_too_large(600)
    assert "again" not in batch(USAGE, 8193)
