"""A ledger of 0.4.0 rejects the new requests, and raising its level gives nobody a new right."""
from cards import FEBRUARY, credit_params, state
from client import payment
from dev_node import CREATE, follow, temporary
from exit_statuses import USAGE
from harness import case
from releases import extract_case
from restricted_users import key_of

OLD_MAY = ["close", "freeze", "unfreeze", "force", "tier", "period"]
USERS = {"reader": {"role": "read"}, "operator": {"role": "operate"}, "payer": {"may": OLD_MAY}}


def new_requests(first):
    return [(CREATE, payment("ann", "shop", 5000, force=True)),
            (CREATE, follow("capture", first, amount="5000", force=True)),
            (CREATE, follow("lower", first, amount="1")),
            ("mandate.update", {"id": "ann:reader", "max": "5000"}),
            ("mandate.update", {"id": "ann:payer", "until": FEBRUARY}),
            ("rule.update", {"id": "month", "max": "5000"}),
            ("rule.create", {"id": "new", "debit": "ann", "currency": "EUR", "max": "1",
                             "per": "payment",
                             "counts_forced": True}),
            ("user.update", {"id": "payer", "may": ["force_pay"]}),
            ("user.create", {"id": "payer:new", "role": "pay", "may": ["expire"]}),
            ("account.open", credit_params("ann:plan")),
            ("account.update", {"id": "ann", "expires_at": FEBRUARY})]


@case(60)
async def nobody_takes_more_after_the_raise(run):
    async with temporary(run) as node:
        facts = extract_case("level_4", node.folder)
        first, split = facts["first"], facts["split"]
        await node.start("data")
        seq = (await node.call("ledger.info"))["seq"]
        for method, params in (*new_requests(first),
                               (CREATE, payment("ann", "shop", 1, use_expiring=True))):
            await node.client.refused(method, params, "not_supported_yet")
        done = node.tool("refund-amount", split["id"], "0.05 EUR", status=USAGE)
        assert "needs feature level 5" in done.stderr, done
        assert (await node.call("ledger.info"))["seq"] == seq
        await node.client.refused(CREATE, follow("refund", split, amount="5"), "original_differs")

        assert (await node.call("cluster.upgrade", {"to": 5}))["level"] == 5
        await node.pay(follow("refund", split, amount="5"))
        before = await state(node, "ann", "shop")
        clients = {name: await node.connect(f"user:{key_of(name)}@") for name in USERS}
        for client in clients.values():
            for method, params in new_requests(first):
                error = await client.refused(method, params)
                assert error.code in ("not_allowed", "not_found", "payment_not_found"), error
        await clients["reader"].refused(CREATE, payment("ann", "shop", 2, use_expiring=True),
                                        "limit_exceeded")
        assert await state(node, "ann", "shop") == before
