"""Refunds and releases in the console: who is offered them, what is left, and paying only once."""
from chromium import page
from client import leg, legs_payment, new_id, payment
from console_steps import (BUTTONS, act, confirm, confirm_stalled, dialog_shows, fill, open_refund,
                           reload, switch_user, visit)
from harness import case
from restricted_users import logged_in, town, uid, user_params


async def close_dialog(show):
    await show("window.old = document.querySelector('#view h1'); 0")
    await show.click("#cancel")
    await show.until("!old.isConnected")


@case(180)
async def a_refund_is_paid_once_whatever_is_repeated(run):
    cluster, ann, _ = await town(run)
    await ann.call("payment.create", payment("bank", "shop", 10000, id=uid(2)))
    await ann.call("account.list")

    async def refunded():
        return (await ann.call("payment.get", {"id": uid(2)}))["legs"][0].get("refunded")
    address = f"#payment/{uid(2)}"
    async with page(cluster, address=address) as show, page(cluster, address=address) as other:
        await switch_user(show, "ann")
        await switch_user(other, "ann")
        await open_refund(show, "100.00 EUR")
        for text, error in (("", "Enter the amount"), ("0.00", "Enter the amount"),
                            ("1,000", "must look like 12.00"), ("-1", "must look"),
                            ("1e2", "must look"), ("0.001", "must look"), (" ", "Enter the amount"),
                            ("100.01", "Only 100.00")):
            await fill(show, "amount", text)
            await show.click("#confirm")
            await show.until(f"document.querySelector('dialog .bad')?.innerText"
                             f".replaceAll('\\u00a0', ' ').includes('{error}')")
        assert await refunded() is None

        # A repeated click, and a response that is lost after the refund was applied.
        await fill(show, "amount", "1")
        await confirm_stalled(show)
        assert await show("document.getElementById('confirm').disabled")
        await show("resume(true)")
        await dialog_shows(show, "The outcome is unknown")
        assert await refunded() == "100"
        assert await show("document.getElementById('amount').matches(':disabled')")
        await confirm(show, "1.00 EUR was already made")
        assert await refunded() == "100"

        # A reload after a lost response. The same steps again must not pay.
        await open_refund(show, "99.00 EUR", "2", further=True)
        await confirm_stalled(show)
        await show("resume(true)")
        await dialog_shows(show, "The outcome is unknown")
        await reload(show)
        await open_refund(show, "97.00 EUR", "2")
        await show.click("#confirm")
        await dialog_shows(show, "2.00 EUR was refunded at", "already has a refund")
        assert await refunded() == "300"

        # A reload while the request is under way. It arrives just before or after its repetition.
        await show.click("#further")
        delayed = await confirm_stalled(show)
        await reload(show)
        await open_refund(show, "97.00 EUR", "2", further=True)
        await confirm_stalled(show)
        await ann.call("payment.create", delayed)
        await show("resume(false)")
        await show.sees("2.00 EUR was already made", within="notice")
        await reload(show)
        await open_refund(show, "95.00 EUR", "3", further=True)
        delayed = await confirm_stalled(show)
        await reload(show)
        await open_refund(show, "95.00 EUR", "4", further=True)
        await confirm(show, "Refunded 4.00 EUR")
        await ann.refused("payment.create", delayed, "idempotency_mismatch")
        assert await refunded() == "900"

        # Two browsers at the same moment, and a program's refund while the dialog is open.
        await open_refund(show, "91.00 EUR", "5", further=True)
        await open_refund(other, "91.00 EUR", "6", further=True)
        await confirm_stalled(other)
        await confirm(show, "Refunded 5.00 EUR")
        await other("resume(false)")
        await dialog_shows(other, "another one for this payment came first")
        await open_refund(show, "86.00 EUR", "7", further=True)
        await ann.call("payment.create", {"id": new_id(), "refund": uid(2), "amount": "700"})
        await show.click("#confirm")
        await dialog_shows(show, "refunded in the meantime")
        assert await refunded() == "2100"

        # A refusal uses up its id, and the next attempt gets another.
        await close_dialog(show)
        await ann.call("payment.create", payment("shop", "carol", 7850))
        await open_refund(show, "79.00 EUR", further=True)
        await show.click("#everything")
        await show.click("#confirm")
        await dialog_shows(show, "0.50 EUR was available, and 79.00 EUR was needed")
        await ann.call("payment.create", payment("carol", "shop", 7850))
        await close_dialog(show)
        await open_refund(show, "79.00 EUR", "79", further=True)
        await confirm(show, "Refunded 79.00 EUR")
        assert (await refunded(), await show(BUTTONS)) == ("10000", "")


async def refunded_of(client, number):
    return (await client.call("payment.get", {"id": uid(number)}))["legs"][0].get("refunded")


async def sale_is_shown(show, ann, *items):
    await ann.call("payment.batch", {"mode": "atomic", "items": list(items)})
    await ann.call("account.list")
    await visit(show, f"#payment/{items[0]['id']}", "Net")


async def a_retry_notices_a_programs_refund(show, ann):
    await sale_is_shown(show, ann, payment("bank", "shop", 10000, id=uid(10)))
    await open_refund(show, "100.00 EUR", "30")
    delayed = await confirm_stalled(show)
    await show("resume('request')")
    await dialog_shows(show, "The outcome is unknown")
    await ann.call("payment.create", {"id": new_id(), "refund": uid(10), "amount": "3000"})
    await show.click("#confirm")
    await dialog_shows(show, "refunded in the meantime", "may still arrive")
    assert await refunded_of(ann, 10) == "3000"
    await ann.call("payment.create", delayed)
    await confirm(show, "30.00 EUR was already made")
    assert await refunded_of(ann, 10) == "6000"


async def only_a_recorded_error_settles_an_unknown_outcome(show, ann):
    await sale_is_shown(show, ann, payment("bank", "shop", 500, id=uid(11)))
    await open_refund(show, "5.00 EUR", "1")
    await confirm_stalled(show)
    await show("resume(true)")
    await dialog_shows(show, "The outcome is unknown")
    await ann.call("user.update", {"id": "shop", "role": "read"})
    await show.click("#confirm")
    await dialog_shows(show, "requires the role pay", "may have taken effect")
    await ann.call("user.update", {"id": "shop", "role": "pay"})
    await confirm(show, "1.00 EUR was already made")
    await open_refund(show, "4.00 EUR", "2", further=True)
    await confirm_stalled(show)
    await show("resume('request')")
    await dialog_shows(show, "The outcome is unknown")
    await ann.call("account.update", {"id": "shop", "state": "frozen"})
    await show.click("#confirm")
    await dialog_shows(show, "Refused:")
    assert "may have" not in await show("document.querySelector('dialog').innerText")
    await ann.call("account.update", {"id": "shop", "state": "open"})


async def refunds_of_unlisted_captures_count(show, ann):
    await sale_is_shown(
        show, ann, payment("bank", "shop", 2500, id=uid(12), hold_seconds=600),
        *({"id": uid(100 + n), "capture": uid(12), "amount": "100", "keep": True}
          for n in range(25)), {"id": new_id(), "refund": uid(100), "amount": "10"})
    await open_refund(show, "24.90 EUR", "0.10")
    await show.click("#confirm")
    await dialog_shows(show, "0.10 EUR has been refunded in all", "Tick the box")
    await ann.call("payment.create", {"id": new_id(), "refund": uid(100), "amount": "10"})
    await show.click("#further")
    await show.click("#confirm")
    await dialog_shows(show, "refunded in the meantime")
    assert await refunded_of(ann, 12) == "20"


async def an_id_that_the_payer_took_is_skipped(show, ann):
    """The shop sees the second of the payments that take its ids, but not the first."""
    await sale_is_shown(show, ann, payment("carol", "shop", 50, id=uid(13)))
    await open_refund(show, "0.50 EUR", "0.37")
    for payee in ("bank", "shop"):
        taken = await confirm_stalled(show)
        await ann.call("payment.create", payment("carol", payee, 1, id=taken["id"]))
        await show("resume(false)")
        await dialog_shows(show, "Nothing was refunded", "unrelated payment")
    await confirm(show, "Refunded 0.37 EUR")
    assert await refunded_of(ann, 13) == "37"


async def a_refund_to_expired_credit_is_marked(show, ann):
    await ann.call("account.open", {
        "id": "carol:old", "currency": "EUR", "main": "carol", "pays": "shop",
        "expires_to": "bank", "expires_at": "2200-01-01T00:00:00Z"})
    await ann.call("payment.create", payment("bank", "carol:old", 70))
    await sale_is_shown(show, ann, payment("carol", "shop", 90, id=uid(14), use_expiring=True))
    await open_refund(show, "0.90 EUR")
    await dialog_shows(show, "If this credit has expired")  # the shop cannot see the account
    await show.click("#cancel")
    await switch_user(show, "ann")
    await open_refund(show, "0.90 EUR")
    await dialog_shows(show, "expires at 2200-01-01 00:00:00 UTC, and then goes to bank")
    await show.click("#cancel")
    await ann.call("account.update", {"id": "carol:old", "expires_at": "2001-01-01T00:00:00Z"})
    await open_refund(show, "0.90 EUR")
    await dialog_shows(show, "has expired. A refund goes to bank at once")


@case(180)
async def a_refund_warns_of_what_it_cannot_rule_out(run):
    cluster, ann, _ = await town(run)
    await ann.call("cluster.upgrade")
    await ann.call("user.create", user_params("shop"))
    async with page(cluster) as show:
        await switch_user(show, "shop")
        await a_retry_notices_a_programs_refund(show, ann)
        await only_a_recorded_error_settles_an_unknown_outcome(show, ann)
        await refunds_of_unlisted_captures_count(show, ann)
        await an_id_that_the_payer_took_is_skipped(show, ann)
        await a_refund_to_expired_credit_is_marked(show, ann)


async def divided_like_the_ledger(show, client, number, left, text, amount):
    await visit(show, f"#payment/{uid(number)}", "Net")
    item = {"refund": uid(number), "amount": amount}
    expected = await client.call("payment.simulate", {"mode": "independent", "items": [item]})
    await open_refund(show, left, text)
    await confirm(show, f"Refunded {text}")
    made = (await client.call("payment.list", {"original": uid(number)}))["payments"]
    assert [[one["amount"] for one in refund["legs"]] for refund in (*made, *expected["results"])
            ] == 2 * [[one["amount"] for one in made[0]["legs"]]], (made, expected)


@case(180)
async def refunds_and_releases_follow_legs_holds_and_permissions(run):
    cluster, ann, _ = await town(run)
    await ann.call("cluster.upgrade")
    await ann.call("currency.create", {"code": "JPY", "scale": 0})
    for name, more in (("fees", {}), ("tax", {}), ("yen", {"currency": "JPY"}),
                       ("fx", {"currency": "JPY", "overdraft": "unlimited"}),
                       ("carol:gift", {"main": "carol", "pays": "shop", "expires_to": "bank",
                                       "expires_at": "2200-01-01T00:00:00Z"})):
        await ann.call("account.open", {"id": name, "currency": "EUR", **more})
    for name, more in (("shop", {}), ("olga", {"role": "operate"}),
                       ("audit", {"role": "read", "accounts": ["*"]})):
        await ann.call("user.create", user_params(name, **more))
    sale = leg("bank", "shop", 8000), leg("bank", "fees", 840), leg("bank", "tax", 160)
    for one in (legs_payment(*sale, id=uid(2)), payment("bank", "carol:gift", 70),
                payment("carol", "shop", 300, id=uid(3), use_expiring=True),
                legs_payment(leg("bank", "shop", 100), leg("fx", "yen", 170), id=uid(4)),
                payment("carol", "shop", 500, id=uid(5), hold_seconds=600),
                {"id": uid(6), "capture": uid(5), "amount": "200", "keep": True},
                payment("bank", "shop", 100, id=uid(7), hold_seconds=600),
                {"id": uid(8), "capture": uid(7), "amount": "150", "force": True}):
        await ann.call("payment.create", one)
    await ann.call("account.list")
    async with page(cluster, address=f"#payment/{uid(5)}") as show:
        for user, buttons in (("carol", ""), ("olga", ""), ("audit", ""),
                              ("shop", "release,refund"), ("ann", "release,refund")):
            await switch_user(show, user)
            await show.sees("3.00 EUR is still held")
            assert await show(BUTTONS) == buttons, user
        await divided_like_the_ledger(show, ann, 2, "90.00 EUR", "33.33", "3333")
        await divided_like_the_ledger(show, ann, 3, "3.00 EUR", "2.50", "250")
        await visit(show, f"#payment/{uid(4)}", "Net")
        await open_refund(show, "1.00 EUR + 170 JPY")
        assert await show("document.getElementById('amount')") is None, "no total of two currencies"
        await fill(show, "amount-1", "17")
        await confirm(show, "Refunded 0.00 EUR + 17 JPY")
        await visit(show, f"#payment/{uid(7)}", "Beyond the hold")
        assert await show(BUTTONS) == "refund"
        await open_refund(show, "1.50 EUR", "1.2")
        await confirm(show, "Refunded 1.20 EUR")
        await visit(show, f"#payment/{uid(8)}", "Beyond the hold")
        await open_refund(show, "0.30 EUR")  # the refund of the hold counts for its capture
        await dialog_shows(show, "1.20 EUR was refunded")
        await show.click("#cancel")

        await ann.call("mandate.create", {"id": "goodwill", "holder": "audit", "debit": "fees",
                                          "credit": "bank", "currency": "EUR", "max": "100",
                                          "per": "payment"})
        await switch_user(show, "audit")
        await visit(show, f"#payment/{uid(2)}", "Net")
        assert await show(BUTTONS) == "refund"
        await open_refund(show, "5.29 EUR", "0.29", further=True)
        await confirm(show, "Refunded 0.29 EUR")
        await switch_user(show, "shop")
        await open_refund(show, "50.37 EUR", "0.37", further=True)
        await dialog_shows(show, "on the legs that you may refund")
        await confirm(show, "Refunded 0.37 EUR")

        await ann.call("rule.create", {"id": "large", "debit": "shop", "currency": "EUR",
                                       "max": "10", "per": "payment", "approvers": ["audit"]})
        await visit(show, f"#payment/{uid(6)}", "Net")
        await open_refund(show, "2.00 EUR", "0.60")
        await confirm(show, "0.60 EUR is waiting for approval")
        await visit(show, f"#payment/{uid(5)}", "Net")
        await open_refund(show, "1.40 EUR")
        await dialog_shows(show, "0.60 EUR has been waiting for approval")
        await show.click("#cancel")
        await show.click("button[name=release]")
        await dialog_shows(show, "3.00 EUR is still held")
        await confirm_stalled(show)
        await show("resume(true)")
        await dialog_shows(show, "The outcome is unknown")
        await confirm(show, "already released, which freed 3.00 EUR")
        assert await show(BUTTONS) == "refund"
        assert (await ann.call("account.get", {"id": "carol"}))["held"] == "0"

        shop = await logged_in(run, cluster, "shop")
        await ann.call("payment.create", payment("bank", "shop", 9, id=uid(9), hold_seconds=600))
        await shop.call("account.list")
        await visit(show, f"#payment/{uid(9)}", "is still held")
        await act(show, "release", "Released 0.09 EUR")
