"""A recovery gives the books that were lost, however much later it runs, and `missing --compare`
names each payment for which it does not."""
import asyncio
import collections
import datetime
import json
import os
import random
import re
import subprocess

from backups import Backup, prepared
from cards import START, grant, opened, programme, state, user
from client import legs_payment, payment
from command_line import pay_tool
from dev_node import CREATE, JANUARY, december, follow, temporary, time_of
from exit_statuses import DATA_STATUS
from harness import case
from missing_tool import send
from old_disk import PENDING_STATUS, approve, call, logins, recover_by_the_runbook
from random_books import APPROVERS, History, stamp
from releases import extract_case
from restricted_users import key_of, user_params
from runbooks import section

DAY_S = 86400


@case(60)
async def december_closes_as_it_did_and_retries_still_match(run):
    async with december(run) as node:
        sale, hold = payment("ann", "shop", 7), payment("ann", "shop", 50, hold_seconds=600)
        lost = [payment("ann", "shop", 100), sale, follow("refund", sale), hold,
                follow("capture", hold),
                payment("ann", "shop", 1, effective_at="2102-01-01T00:00:00Z")]
        await node.pay(*lost)
        await node.lose("2101-01-05T00:00:00Z")
        settings = {"closed_before": JANUARY, "future_seconds": DAY_S, "zone": "Europe/London"}
        await node.call("period.set", settings)
        assert len(node.differences()) == len(lost)
        for _ in range(2):
            await node.recover()
        shop = await node.call("account.get", {"id": "shop", "effective_before": JANUARY})
        assert shop["posted"] == "150", shop
        assert (await node.call("period.set", settings))["replayed"]
        assert all(one["replayed"] for one in await node.pay(*lost))
        for other in ({**sale, "amount": "8"}, {**sale, "effective_at": JANUARY},
                      {**lost[4], "amount": "49"}, payment("ann", "shop", 1, id=lost[5]["id"])):
            await node.client.refused(CREATE, other, "idempotency_mismatch")


@case(60)
async def a_retry_must_repeat_what_its_client_had_stated(run):
    async with december(run) as node:
        sale, hold = payment("ann", "shop", 100), payment("ann", "shop", 50, hold_seconds=600)
        lost = [follow("refund", sale, amount="10"), follow("refund", sale, effective_at=JANUARY),
                follow("capture", hold, amount="20")]
        await node.pay(sale, hold, *lost)
        await node.lose(JANUARY)
        await node.recover()
        assert all(one["replayed"] for one in await node.pay(*lost))
        for one in lost:
            bare = {name: one[name] for name in one.keys() - {"amount", "effective_at"}}
            await node.client.refused(CREATE, bare, "idempotency_mismatch")


@case(120)
async def below_level_4_a_warning_says_that_retries_need_the_upgrade(run):
    async with temporary(run) as node:
        sale = extract_case("lost_sale", node.folder)
        await node.start("new")
        assert "cluster upgrade" in node.missing().stderr
        await node.recover()
        await node.client.refused(CREATE, sale, "idempotency_mismatch")
        await node.client.settled("cluster.upgrade", {})
        assert (await node.call(CREATE, sale))["replayed"]
        while (await node.call("cluster.status"))["level"] < 4:  # the status lags behind
            await asyncio.sleep(0.05)
        assert "cluster upgrade" not in node.missing().stderr


async def raised_hold(node):
    for name, tier, most in ("basic", "", "150"), ("gold", "gold", "1000"):
        await node.call("rule.create", {"id": name, "debit": "ann", "currency": "EUR", "max": most,
                                        "per": "payment", "tier": tier})
    await node.mark()
    await node.call("account.update", {"id": "ann", "tier": "gold"})
    hold = payment("ann", "shop", 80, hold_seconds=600)
    lost = hold, follow("raise", hold, amount="120"), follow("capture", hold)
    await node.pay(*lost)
    await node.lose(JANUARY)
    return lost


@case(60)
async def a_raise_passes_although_its_tier_was_lost(run):
    async with december(run) as node:
        lost = await raised_hold(node)
        await node.recover()
        assert (await node.get(lost[2]))["legs"][0]["amount"] == "200"
        assert all(one["replayed"] for one in await node.pay(*lost))


@case(60)
async def a_capture_pays_nothing_rather_than_less(run):
    async with december(run) as node:
        *_, capture = await raised_hold(node)
        await node.pay(*(payment("ann", "bank", 150) for _ in range(6)))
        await node.send(node.missing().stdout)
        assert (await node.call("account.get", {"id": "shop"}))["posted"] == "0"
        assert node.differences() == {capture["id"]: "status: posted in the old ledger, refused "
                                                     "(exceeds_original) in the cluster"}


@case(60)
async def the_comparison_names_what_clients_sent_again_with_another_result(run):
    async with december(run) as node:
        undated, sweep = payment("bank", "ann", 5), payment("ann", "shop", 5000, up_to=True)
        dated, refused = payment("bank", "shop", 1, effective_at=JANUARY), payment("ann", "shop", 9)
        hold = payment("bank", "shop", 3, hold_seconds=DAY_S)
        await node.pay(undated, sweep, dated, hold, follow("release", hold))
        await node.client.refused(CREATE, refused)
        await node.lose(JANUARY)
        await node.pay(refused, undated, sweep, dated, hold)
        await node.send(node.missing().stdout)
        assert {name: text.split(":")[0] for name, text in node.differences().items()} == {
            undated["id"]: "effective time", sweep["id"]: "amounts in minor units",
            refused["id"]: "status", hold["id"]: "status"}


@case(60)
async def only_a_difference_that_changes_the_books_fails_the_comparison(run):
    async with december(run) as node:
        sale, hold = payment("ann", "shop", 5), payment("shop", "bank", 9, hold_seconds=600)
        await node.client.refused(CREATE, hold)
        await node.pay(sale, refund := follow("refund", sale))
        await node.lose("2100-12-31T20:00:00Z")
        await node.pay(sale, refund, payment("bank", "shop", 9), hold, follow("release", hold))
        await node.recover()
        assert "need no action: 2" in node.missing("--compare").stderr
        for settings, count in (({"zone": "Asia/Tokyo"}, 2), ({"zone": "Europe/Berlin"}, 0),
                                ({"closed_before": "2100-12-31T15:00:00Z"}, 2)):
            await node.call("period.set", settings)
            assert len(node.differences()) == count, settings


@case(60)
async def holds_end_when_they_would_have(run):
    async with december(run) as node:
        holds = kept, _, extended, short, shipped = [
            payment("ann", "shop", 10, hold_seconds=days * DAY_S) for days in (5, 7, 1, 1, 1)]
        await node.pay(kept)
        await node.mark()
        await node.pay(*holds[1:], follow("capture", shipped, amount="4", keep=True),
                       *(follow("raise", one, hold_seconds=9 * DAY_S) for one in (kept, extended)))
        ends = [time_of((await node.get(one))["ends_at"]) for one in holds[:3]]
        await node.lose("2101-01-04T00:00:00Z")
        await node.recover()
        await node.clock("2101-01-04T01:00:00Z")
        for one, end in zip(holds, ends):
            now = await node.get(one)
            assert 0 <= (time_of(now["ends_at"]) - end).total_seconds() < 600, (now, end)
        assert (await node.get(short))["status"] == "expired"
        assert (await node.call("account.get", {"id": "ann"}))["held"] == "30"


@case(60)
async def a_capture_comes_back_although_a_chargeback_took_its_funds(run):
    async with december(run) as node:
        sale = payment("ann", "shop", 100)
        kept, lost = (payment("shop", "bank", 50, hold_seconds=600) for _ in range(2))
        await node.pay(sale, kept)
        await node.mark()
        await node.pay(lost, follow("refund", sale, force=True),
                       follow("capture", lost, amount="20"), follow("capture", kept))
        await node.lose(JANUARY)
        await node.recover()
        shop = await node.call("account.get", {"id": "shop"})
        assert (shop["posted"], shop["overdraft"]) == ("-70", "0"), shop


@case(60)
async def a_late_forced_capture_overdraws_its_payer_with_several_legs(run):
    async with december(run) as node:
        hold = legs_payment(*({"debit": "ann", "credit": name, "amount": "10"}
                              for name in ("shop", "bank")), hold_seconds=600)
        await node.pay(hold, payment("ann", "bank", 900))
        await node.clock("2100-12-31T13:00:00Z")
        await node.pay(follow("capture", hold, amounts=["50", "200"], force=True))
        await node.lose(JANUARY)
        await node.recover()
        ann = await node.call("account.get", {"id": "ann"})
        assert (ann["posted"], ann["overdraft"]) == ("-150", "0"), ann


@case(60)
async def a_capture_comes_back_without_the_raise_of_its_expired_hold(run):
    async with december(run) as node:
        hold = payment("ann", "shop", 80, hold_seconds=600)
        await node.pay(hold)
        await node.mark()
        await node.call("payment.batch", {"mode": "atomic", "items": [
            follow("raise", hold, amount="120"), follow("capture", hold)]})
        await node.lose(JANUARY)
        await node.recover()
        assert (await node.call("account.get", {"id": "shop"}))["posted"] == "200"


@case(60)
async def a_lifted_rule_comes_back_with_all_its_fields(run):
    async with december(run) as node:
        rule = {"debit": "ann", "currency": "EUR", "max": "10", "per": "day", "restores": True,
                "restores_unapproved": True}
        await node.pay(payment("ann", "shop", 11))
        await node.lose(JANUARY)
        await node.call("rule.create", {"id": "daily", **rule})
        await node.recover()
        again, = (await node.call("rule.list"))["rules"]
        assert again["id"] != "daily" and rule.items() <= again.items(), again


@case(60)
async def an_opening_that_was_sent_again_is_erased_again(run):
    async with december(run) as node:
        opening = {"id": "ben", "currency": "EUR", "metadata": {"address": "MARKER"}}
        ben = await node.call("account.open", opening)
        await node.call("metadata.erase", {"record": ben["opened_seq"],
                                           "record_time": ben["opened_at"]})
        await node.lose(JANUARY)
        await node.call("account.open", opening)
        await node.recover()
        assert (await node.call("account.get", {"id": "ben"}))["metadata_erased"]


@case(60)
async def a_restore_prints_no_text_that_was_erased_later(run):
    old, new = await run.started(nodes=1), prepared(run, nodes=1)
    client, backup = await run.client(old, 1), Backup(old)
    await client.settled("currency.create", {"code": "EUR", "scale": 2})
    for name in ("ann", "ben", "cleo"):
        last = await client.call("account.open", {"id": name, "currency": "EUR",
                                                  "metadata": {"address": "MARKER old"}})
    for name, address in (("cleo", "stays"), ("ann", "MARKER"), ("ben", "MARKER")):
        update = await client.call("account.update", {"id": name, "state": "frozen",
                                                      "metadata": {"address": address}})
    backup.add(1)
    pay_tool(old, "erase", "--account", "ann", "--yes")
    pay_tool(old, "erase", "--seq", str(update["metadata_seq"]), "--yes")
    backup.add(1)
    done = new.daemon("restore", "--config", new.config, "--node", "1", "--from", backup.dir,
                      "--until-seq", str(last["opened_seq"]), check=True)
    assert "MARKER" not in done.stdout + done.stderr, done
    new.start()
    client = await run.client(new, await new.wait_leader())
    send(new, "\n".join(re.findall("^{.*", done.stdout, re.M)))
    accounts = [await client.call("account.get", {"id": name}) for name in ("ann", "ben", "cleo")]
    assert [(one["state"], one.get("metadata")) for one in accounts] == [
        ("frozen", None), ("frozen", None), ("frozen", {"address": "stays"})]


async def books(node):
    """The ids that posted, and the sums by pair of accounts and effective time. Each cluster makes
    its own expiries, so those are left out."""
    ids, sums, page = set(), collections.Counter(), {"end": False, "cursor": None}
    while not page["end"]:
        page = await node.call("event.list", {"types": ["payment.posted"], "limit": 1000,
                                              "cursor": page["cursor"]})
        for event in (one for one in page["events"] if one.get("kind") != "expiry"):
            ids.add(event["id"])
            for leg in event["legs"]:
                time = event.get("effective_at", event["time"])
                sums[leg["debit"], leg["credit"], time] += int(leg["amount"])
    return ids, +sums


async def balances(node, field):
    rows = (await node.call("account.list", {"limit": 1000}))["accounts"]
    return {one["id"]: one[field] for one in rows}


async def own_approver(node):
    """The model's approvers have no real keys, and only seconds to decide."""
    await node.call("user.create", user_params("checker"))
    for rule in (await node.call("rule.list"))["rules"]:
        if "approvers" in rule:
            await node.call("rule.end", {"id": rule["id"]})
            await node.call("rule.create", {
                "id": rule["id"] + "-2", "approvers": ["checker"],
                **{name: rule[name] for name in ("debit", "currency", "max", "per", "tier")
                   if name in rule}})
    return await node.connect(f"user:{key_of('checker')}@")


async def name_tier(node, update):
    """Below level 7, an account could get a tier that none of its rules named. If those rules were
    lost too, `missing` cannot see them, and the update's error asks for a rule with that tier."""
    error = (await node.client.reply("account.update", update)).get("error", {})
    if "has this tier: create one first" in error.get("message", ""):
        account = await node.call("account.get", {"id": update["id"]})
        await node.call("rule.create", {
            "id": f"{update['id']}.{update['tier']}", "debit": update["id"], "per": "payment",
            "currency": account["currency"], "max": str(10**9), "tier": update["tier"]})


async def reapply_changes(node, notes, now):
    """Credit that has expired in the cluster gets no new expiry, as the runbook says."""
    has_lost_tier_rule = False
    for line in re.findall("after the payments: (.*)", notes):
        method, params = map(json.loads(line).get, ("method", "params"))
        if method == "rule.create" and "tier" in params:
            has_lost_tier_rule |= not params["id"].startswith("missing.")
        if method == "account.update" and "tier" in params and has_lost_tier_rule:
            await name_tier(node, params)
        moves = method == "account.update" and "expires_at" in params
        reply = await node.client.reply("account.get", {"id": params["id"]}) if moves else {}
        if "result" in reply and time_of(reply["result"]["expires_at"]) < now:
            reply = await node.client.reply(method, params)
            assert "not expired yet" in str(reply.get("error")) or reply["result"]["replayed"]
        else:
            await node.send(line)


async def random_recovery(node, seed):
    """Returns how many posted payments were lost, and whether all of them came back."""
    model = subprocess.run([node.run.binary("payledger-history"), node.folder], check=True,
                           env={**os.environ, "PAYLEDGER_SEED": str(seed)}, capture_output=True,
                           text=True).stdout.splitlines()[-1]
    await node.start("old", "--from", node.folder / "whole")
    ids, sums = await books(node)
    # The model's holds last seconds or whole days, so none is about to expire at these times.
    now = time_of((await node.call("ledger.info"))["time"]) + datetime.timedelta(
        days=(0, 3, 40)[seed % 3], hours=6)
    await node.start("new", "--from", node.folder / "cut")
    lost = ids - (await books(node))[0]
    await node.clock(f"{now.isoformat()}Z")
    # An approval that timed out in the cluster has consumed its id.
    lapsed = lost & {one["id"] for one in (await node.call(
        "event.list", {"types": ["payment.pending"], "limit": 1000}))["events"]}
    approver = await own_approver(node)
    assert lost <= set(node.differences())
    found = node.missing()
    if seed % 5 < 2:  # the lost changes come first, so they are in the way
        await reapply_changes(node, found.stderr, now)
        found = node.missing()
    assert found.returncode == (DATA_STATUS if lapsed or "began with at 0" in found.stderr else 0)
    for _ in range(2):
        await node.send(found.stdout, approver)
    new_ids, new_sums = await books(node)
    different = node.differences()
    assert not new_sums - sums, "money moved that the lost history did not move"
    assert ids - new_ids <= set(different)
    credit = [one for one in (await node.call("account.list", {"limit": 1000}))["accounts"]
              if "main" in one and time_of(one["expires_at"]) < now]
    if found.returncode == 0 and not credit:
        # A hold that expired in the cluster for lack of its extension cannot come back.
        for one, text in different.items():
            assert re.match("status: (raised|lowered) in the old ledger, refused", text), different
            hold = await node.get({"id": (await node.get({"id": one}))["original"]})
            assert hold["status"] != "held" and time_of(hold["ends_at"]) < now, (text, hold)
        assert new_sums == sums, different
        posted = {"=".join(one) for one in (await balances(node, "posted")).items()}
        assert posted == set(model.split()), posted ^ set(model.split())
        await node.clock(f"{now.isoformat()[:10]}T23:00:00Z")
        held = await balances(node, "held")
        await node.start("old")
        await node.clock(f"{now.isoformat()[:10]}T23:00:00Z")
        raises = [await node.call("payment.get", {"id": one}) for one in different]
        holds = [await node.call("payment.get", {"id": one["original"]}) for one in raises]
        normal = await balances(node, "normal")
        lowered = {leg[side] for one in holds if one["status"] == "held" for leg in one["legs"]
                   for side in ("debit", "credit") if normal[leg[side]] != side}
        changed = {name for name, _ in held.items() ^ (await balances(node, "held")).items()}
        assert changed <= lowered and bool(changed) == bool(lowered), (changed, holds)
    return len(lost), not different


async def recover_histories(run, count, *fixed_seeds):
    first, results = random.randrange(10**9), []
    for seed in (*fixed_seeds, *range(first, first + count)):
        async with temporary(run) as node:
            try:
                results.append(await random_recovery(node, seed))
            except AssertionError as error:
                raise AssertionError(f"history {seed}: {error}") from error
    lost, whole = map(sum, zip(*results))
    run.note(f"{len(results)} histories lost {lost} posted payments; {whole} came back whole")
    assert lost > 0 and whole > 0


# Only the release build has payledger-history.
@case(120, sanitized=False)
async def random_histories_come_back_from_a_random_cut(run):
    # In the first history, a hold that cannot come back lowers no balance, so it reserves nothing.
    # In the second, such a hold was also lowered. The third has lost an extension of credit.
    # In the fourth, an approved forced payment passes through an expiring account.
    # The fifth refunds a capture with money from a lost one.
    # In the next two, `missing` must lift rules for payees.
    # The last has lost a rule for a tier, and then a change to another tier, at level 4.
    await recover_histories(run, run.rounds(4, 32), 436738735, 787040946, 426763666, 426763668,
                            625602833, 168, 206, 349557611)


# Each test has its own random seeds. One test for all of them would take too long.
@case(120, long_only=True, sanitized=False)
async def a_second_set_of_histories_comes_back(run):
    await recover_histories(run, 34)


@case(120, long_only=True, sanitized=False)
async def a_third_set_of_histories_comes_back(run):
    await recover_histories(run, 34)


SOON = START.replace("12:00", "12:10")


async def needs_eve(node, debit):
    await node.call("rule.create", {"id": debit, "debit": debit, "currency": "EUR", "max": "50",
                                    "per": "payment",
                                    "approvers": ["eve"]})


async def approvals(node):
    """eve approves what ann or shop pay above 50. ben has nothing."""
    await opened(node, "ben")
    eve = await user(node, "eve", ["*"], role="read")
    for name in ("ann", "shop"):
        await needs_eve(node, name)
    return {"eve": eve}


def paying(credit, amounts, **more):
    return legs_payment(*({"debit": debit, "credit": credit, "amount": str(amount), **more}
                          for debit, amount in amounts.items()))


async def stops_for_each(node, waiting, last_status=0):
    """Sends one file until it reaches its end, and approves a payment after each stop."""
    requests, eve = node.missing().stdout, await logins(node, "eve")
    for one in waiting:
        for _ in range(2):
            assert f"approve {one['id']}" in call(node, requests, PENDING_STATUS).stderr
        await approve(eve, one["id"])
    call(node, requests, last_status)
    call(node, node.missing().stdout, last_status)
    assert node.differences() == {}


@case(60)
async def call_stops_at_each_form_of_payment_whose_approval_was_lost(run):
    async with programme(run) as node:
        eve = await approvals(node)
        await grant(node, "bonus", 30, pays="*")
        sale = paying("shop", {"ben": 9, "ann": 1, "fees": 5}, up_to=True)
        sale["legs"].append({"debit": "bank", "credit": "shop", "amount": "200"})
        parts = paying("shop", {"bank": 100, "promo": 50})
        waiting = [
            payment("ann", "ben", 60),
            payment("ann", "ben", 60, up_to=True),
            payment("ann", "ben", 90, use_expiring=True),
            payment("ann", "ben", 60, conditions=[{"account": "ann", "min": "0"}]),
            payment("ann", "ben", 60, use_expiring=True, force=True, effective_at=START),
            {**paying("ben", {"fees": 9, "ann": 99}, up_to=True), "total": "60"},
            follow("refund", parts, amount="70"), follow("refund", sale)]
        await node.pay(sale, parts)
        assert {one["status"] for one in await node.pay(*waiting)} == {"pending"}
        await node.mark()
        for one in waiting[:6]:
            await approve(eve, one["id"])
            await node.pay(payment("ben", "fees", (await state(node, "ben"))[0] - 5))
        for one in waiting[6:]:
            await approve(eve, one["id"])
        await node.pay(follow("refund", waiting[5], amounts=["0", "5"]))  # it keeps its leg of 0
        await node.lose(SOON)
        await stops_for_each(node, waiting)
        await node.pay(*waiting)


@case(60)
async def call_stops_at_a_pending_payment_that_its_request_cannot_match(run):
    """One has lost its metadata to an erasure, and clients have sent the others again."""
    async with programme(run) as node:
        eve = await approvals(node)
        erased = payment("ann", "ben", 60, metadata={"name": "MARKER"})
        sweep, free = (payment(name, "ben", 60, up_to=True) for name in ("ann", "fees"))
        await node.pay(payment("bank", "fees", 60), erased)
        await node.mark()
        for one in erased, sweep, free:
            await node.pay(one)
            await approve(eve, one["id"])
            await node.pay(payment("ben", "bank", 60))
        node.tool("erase", "--payment", erased["id"], "--yes")
        await node.lose(SOON)
        await needs_eve(node, "fees")
        await node.pay(sweep, free)
        assert "MARKER" not in node.missing().stdout
        other = [{"method": CREATE, "params": one}
                 for one in ({**erased, "amount": "61"}, payment("bank", "shop", 1))]
        assert "1 done, 1 refused" in call(node, "\n".join(map(json.dumps, other)), 1).stderr
        await stops_for_each(node, (erased, sweep, free), last_status=1)


@case(60)
async def only_the_comparison_shows_that_nothing_is_missing(run):
    async with december(run) as node:
        await node.pay(payment("ann", "shop", 1), payment("ann", "shop", 2, effective_at=JANUARY))
        await node.lose(JANUARY)
        requests = node.missing().stdout
        await node.recover()
        assert node.missing().stdout == requests != ""
        assert "`--compare`" in section("recovery.md#preserved-ledgers")


@case(60)
async def the_guide_settles_what_expired_credit_took_with_it(run):
    async with programme(run) as node:
        await grant(node, "bonus", 30)
        await node.mark()
        hold = payment("ann", "shop", 50, use_expiring=True, hold_seconds=DAY_S)
        parts = [follow("capture", hold, amount="20", keep=True) for _ in range(2)]
        cash = payment("bank", "ann", 100)
        await node.pay(hold, *parts)
        await node.call("payment.batch", {"mode": "atomic",
                                          "items": [cash, payment("promo", "bonus", 10)]})
        different, _ = await recover_by_the_runbook(node, "2101-01-02T00:00:00Z", ())
        assert cash["id"] not in different and (await node.call(CREATE, cash))["replayed"]
        assert all("original_differs" in different[one["id"]] for one in parts), different


async def mixed_recovery(node, seed):
    history = History(node, seed)
    await history.open()
    await history.steps(history.random.randrange(10, 60), decisions=2)
    await node.mark()
    history.sent.clear()
    await history.steps(history.random.randrange(20, 90), decisions=8)
    delay = datetime.timedelta(history.random.choice((0, 0, 1, 4, 40)), hours=6)
    # Unrelated payments share references here, and the guide takes those for the same payment.
    resent = [one for one in history.sent
              if seed % 3 == 0 and "reference" not in str(one) and history.one_in(4)]
    recovered = await recover_by_the_runbook(node, stamp(history.now + delay), APPROVERS, resent)
    return *recovered, history.payee_refusals


@case(120)
async def histories_of_all_fields_come_back_by_the_runbook(run):
    first, results = random.randrange(10**9), []
    # In history 11, lost approvals belong to payments that `missing` could send in another form.
    # In history 9, a payment from credit that has expired since needs another date.
    # In history 16, rules for payees refuse payments, and `missing` must lift some of them.
    # In history 987526170, a client repeats a pending sweep, which now needs no approval.
    # In history 240031753, one part of a split refund is refused.
    for seed in (11, 9, 16, 987526170, 240031753, *range(first, first + run.rounds(4, 22))):
        async with temporary(run) as node:
            try:
                results.append(await mixed_recovery(node, seed))
            except AssertionError as error:
                raise AssertionError(f"history {seed}: {error}") from error
    different, stops, limited = zip(*results)
    differences = sum(map(len, different))
    run.note(f"{len(results)} histories: {sum(stops)} approvals, {differences} differences "
             f"settled, {sum(limited)} refusals by a payee's rule")
    assert differences > 0 and any(stops) and any(limited)
