"""A missing value moves no money and grants no right, in requests and on the command line."""
import asyncio
import itertools
import json
import re

import costly
import websockets
from book import Book, fresh
from client import leg, legs_payment, new_id, payment
from cluster import free_ports, slow
from command_line import Cli
from dev_node import follow, temporary
from exit_statuses import DONE, UNKNOWN, USAGE
from harness import case
from releases import TENTH
from restricted_users import key_of, user_params
from work_cluster import DISPUTE, PATIENT, opened

CREATE = "payment.create"
LIMIT = {"debit": "shop", "currency": "EUR", "max": "100"}
# What 0.6.3 accepted, and the defaults that it assumed.
OMITTED = (("user.create", {"id": "ann"}, {"role": "pay"}),
           ("user.create", {"id": "bob"}, {"role": "pay"}),
           ("mandate.create", {"id": "lent", "holder": "ann", **LIMIT},
            {"per": "payment", "credit": "*"}),
           ("mandate.create", {"id": "all", "holder": "bob", "debit": "shop"}, {}),
           ("rule.create", {"id": "ask", **LIMIT, "approvers": ["ann", "bob"]},
            {"per": "payment", "need": 1, "within_seconds": 86400}))


async def ledger(run):
    cluster = await run.common()
    client = await run.client(cluster, 2)
    book = await Book.make(client)
    return cluster, client, book, await book.customer(client, 500)


async def seq_of(client):
    return (await client.call("ledger.info"))["seq"]


@case()
async def a_null_that_would_move_more_money_is_rejected(run):
    _, client, book, ann = await ledger(run)
    paid, hold = payment(ann, book.bank, 100), payment(ann, book.bank, 100, hold_seconds=600)
    for one in (paid, hold):
        await client.call(CREATE, one)
    sweep = leg(ann, book.bank, 50, up_to=True)
    rejected = [
        *((follow(kind, original, **{name: None}), name) for name in ("amount", "amounts")
          for kind, original in (("refund", paid), ("capture", hold))),
        (follow("refund", paid, amount="1", amounts=None), "amounts"),
        *((payment(ann, book.bank, 1, **{name: None}), name)
          for name in ("hold_seconds", "use_expiring", "up_to", "conditions", "valid_until")),
        (payment(ann, book.bank, 1, up_to=True, total=None), "total"),
        (legs_payment(leg(ann, book.bank, 1), sweep, total=None), "total"),
        (legs_payment({**sweep, "up_to": None}), "legs[0].up_to"),
        *((payment(ann, book.bank, 1, conditions=[{"account": ann, "min": "0", "max": "999",
                                                   name: None}]), f"conditions[0].{name}")
          for name in ("min", "max", "entries"))]
    before = await seq_of(client)
    for params, name in rejected:
        error = await client.refused(CREATE, params, "field_invalid", param=name, recorded=False)
        assert "omit" in error.text, error
        for method, mode in itertools.product(("payment.batch", "payment.simulate"),
                                              ("independent", "atomic")):
            reply = await client.reply(method, {"mode": mode, "items": [params]})
            data = (reply.get("error") or reply["result"]["results"][0]["error"])["data"]
            assert (data["code"], data["param"]) == ("field_invalid", f"items[0].{name}"), reply
    assert await seq_of(client) == before

    # Elsewhere null is an omission, and an omitted amount still means all.
    for params in (payment(ann, book.bank, 1, total=None, amounts=None, reference=None, force=None),
                   follow("release", hold, amount=None)):
        await client.call(CREATE, params)
    assert (await client.call(CREATE, follow("refund", paid)))["legs"][0]["amount"] == "100"


@case()
async def a_null_that_would_grant_more_or_skip_a_change_is_rejected(run):
    _, client, book, ann = await ledger(run)
    user, limit = fresh("user-"), {"debit": ann, "currency": book.currency}
    mandate = {"id": fresh("mandate-"), "holder": user, **limit}
    rule = {"id": fresh("rule-"), **limit, "max": "9", "per": "day"}
    await client.call("user.create", {"id": user, "role": "read"})
    await client.call("mandate.create", {**mandate, "max": "9", "per": "day"})
    await client.call("rule.create", rule)
    requests = (
        ("account.update", {"id": ann, "metadata": {"a": 1}}, "state overdraft tier expires_at"),
        ("user.create", {"id": fresh("user-"), "role": "pay"}, "accounts rate"),
        ("user.update", {"id": user, "frozen": True, "rate": 5}, "role accounts frozen rate may"),
        ("key.create", {"user": user, "fingerprint": new_id().replace("-", "") * 2}, "until"),
        ("mandate.create", {**mandate, "id": fresh("mandate-")}, "max until"),
        ("mandate.update", {"id": mandate["id"], "max": "8"}, "max until"),
        ("rule.update", {"id": rule["id"], "max": "8"}, "max counts_forced"),
        ("period.set", {}, "closed_before window_seconds future_seconds date_expiries"))
    described = {one["name"]: {param["name"] for param in one["params"]
                               if param["schema"].get("x-not-null")}
                 for one in (await client.call("rpc.discover"))["methods"]}
    before = await seq_of(client)
    for method, params, names in requests:
        for name in names.split():
            await client.refused(method, {**params, name: None}, "field_invalid", param=name)
        assert described[method] == set(names.split()), method
    assert await seq_of(client) == before
    await client.call("rule.end", {"id": rule["id"]})


@case()
async def a_role_a_period_and_the_number_of_approvals_are_required(run):
    _, client, book, ann = await ledger(run)
    users = [fresh("user-"), fresh("user-")]
    for user in users:
        for role in ({}, {"role": None}):
            await client.refused("user.create", {"id": user, **role}, "missing_field", param="role")
        await client.call("user.create", {"id": user, "role": "read"})
    limit = {"id": fresh("limit-"), "debit": ann, "currency": book.currency}
    mandate = {**limit, "holder": users[0]}
    for method, params, name in (
            ("mandate.create", {**mandate, "max": "9"}, "per"),
            ("mandate.create", {**mandate, "max": "9", "per": None}, "per"),
            ("mandate.create", {**mandate, "per": "payment"}, "max"),
            ("rule.create", {**limit, "max": "9"}, "per"),
            ("rule.create", {**limit, "max": "9", "per": "day", "approvers": users}, "need")):
        await client.refused(method, params, "missing_field", param=name)
    assert (await client.call("mandate.create", mandate))["available"] is None
    rule = {**limit, "id": fresh("rule-"), "max": "9", "per": "day", "approvers": users[:1]}
    assert (await client.call("rule.create", rule))["need"] == 1
    await client.call("rule.end", {"id": rule["id"]})


@case()
async def the_command_line_asks_for_what_is_missing(run):
    cli = Cli(await run.common()).setup()
    bot, amount = fresh("bot-"), f"20.00 {cli.currency}"
    mandate = ("mandate", "create", bot, "--debit", cli.alice)
    rule = ("rule", "create", fresh("rule-"), "--debit", cli.alice)
    paid = cli.json("pay", cli.bank, cli.alice, amount)["id"]
    before = cli.json("call", "ledger.info")["seq"]
    for words, text in (
            (("user", "create", bot, "--accounts", "*"), "--role is required"),
            (mandate, "or unlimited"), ((*mandate, "--max", amount), "--per is required"),
            ((*mandate, "--max", "unlimited", "--per", "day"), "--per needs an amount"),
            ((*rule, "--max", amount), "--per is required"),
            ((*rule, "--max", "unlimited", "--per", "day"), "must be like"),
            ((*rule, "--max", amount, "--per", "day", "--approvers", "a,b"), "--need is required"),
            (("refund", paid), "use refund-amount or refund-all"),
            (("help", "capture"), "use capture-amount or capture-all"),
            (("hold", cli.alice, cli.bank, amount), "use reserve\n"),
            (("raise", paid, amount), "use reserve-more")):
        assert text in cli.run(*words, status=USAGE).stderr, words
    assert cli.json("call", "ledger.info")["seq"] == before
    assert cli.json(*mandate, "--max", "unlimited")["available"] is None


@case(120)
async def a_stated_default_replays_a_record_that_omitted_it(run):
    """Nodes of both releases must confirm the verdict of either leader."""
    cluster = await opened(run, old=(1, 2), top=PATIENT + "confirm_results = true\n")
    seqs = [costly.call(cluster, method, **params)["seq"] for method, params, _ in OMITTED]
    client = await run.client(cluster, 3)
    await client.refused("user.create", {"id": "ann", "role": "pay"}, "already_exists")
    await cluster.lead(3)
    for (method, params, defaults), seq in zip(OMITTED, seqs):
        again = await client.settled(method, {**params, **defaults})
        assert again["replayed"] and again["seq"] == seq, again
    for (method, params, defaults), other in zip(OMITTED, (
            {"role": "read"}, {"rate": 5}, {"credit": "bank"}, {"credit": "bank"}, {"need": 2})):
        await client.refused(method, {**params, **defaults, **other}, "already_exists",
                             param=next(iter(other)))
    await cluster.wait_equal()
    assert await cluster.leader() == 3
    assert not any(DISPUTE in cluster.log_text(number) for number in cluster.nodes)


@case(120)
async def missing_states_the_defaults_of_old_records(run):
    async with temporary(run) as node:
        await node.start("old", release=TENTH)
        await node.call("currency.create", {"code": "EUR", "scale": 2})
        await node.call("account.open", {"id": "shop", "currency": "EUR"})
        await node.mark()
        for method, params, _ in OMITTED:
            await node.call(method, params)
        await node.lose("2100-01-01T00:00:00Z")
        found = node.missing()
        lines = re.findall(r'{"method".*', found.stdout + found.stderr)
        assert found.returncode == DONE and len(lines) == len(OMITTED), found
        for line, (_, _, defaults) in zip(lines, OMITTED):
            assert defaults.keys() & {"role", "per", "need"} <= json.loads(line)["params"].keys()
        for _ in range(2):
            node.tool("call", "--file", "-", lines=lines)
        assert [one["role"] for one in (await node.call("user.list"))["users"]] == ["pay", "pay"]
        rule, = (await node.call("rule.list"))["rules"]
        assert (rule["per"], rule["need"]) == ("payment", 1), rule
        assert node.differences() == {}


@case()
async def the_clients_of_a_local_proxy_need_a_key(run):
    cluster = await run.started(nodes=1)
    await (await run.client(cluster)).settled("user.create", user_params("ann", role="admin"))
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "user.list"})
    connection = cluster.connection(1)

    def status(verb, path, headers):
        connection.request(verb, path, body if verb == "POST" else None,
                           {"Content-Type": "application/json", **headers})
        response = connection.getresponse()
        response.read()
        return response.status
    for header in ({"X-Forwarded-For": "192.0.2.1"}, {"Forwarded": "for=192.0.2.1"},
                   {"x-forwarded-for": ""}):
        assert status("POST", "/v1", {}) == 200
        assert status("POST", "/v1", header) == 401, header
        assert status("GET", "/v1/events", header) == 401, header
        assert status("POST", "/v1", {**header, "Authorization": f"Bearer {key_of('ann')}"}) == 200
        client = await run.client(cluster, extra_headers=header)
        await client.refused("user.list", {}, "login_required")
        await client.call("session.login", {"key": key_of("ann")})
        await client.call("user.list")
    connection.close()


async def with_lost_response(cluster, meanwhile, *words):
    """Runs payledger through a relay that loses the response to the first update, and then calls
    `meanwhile`. Returns the finished process and the number of updates sent."""
    updates = []

    async def relay(socket, _path=None):
        async with websockets.connect(cluster.url(1)) as node:
            async for request in socket:
                await node.send(request)
                response = await node.recv()
                if json.loads(request)["method"].endswith((".update", ".set")):
                    updates.append(request)
                    if len(updates) == 1:
                        return await meanwhile()
                await socket.send(response)
    port, = free_ports(1)
    async with websockets.serve(relay, "127.0.0.1", port, subprotocols=["payledger.v1"]):
        done = await asyncio.to_thread(cluster.tool, *words, "--node", f"127.0.0.1:{port}",
                                       check=False, timeout_s=slow(30))
    return done, len(updates)


@case(60)
async def the_command_line_applies_no_update_twice(run):
    cluster, client, _, ann = await ledger(run)
    user = fresh("user-")
    await client.call("user.create", {"id": user, "role": "read"})

    async def freeze():
        return [await client.call("user.update", {"id": user, "frozen": True}),
                await client.call("account.update", {"id": ann, "state": "frozen"})]
    unfreeze = {"id": ann, "state": "open", "metadata": {"if_seq": 1}}
    for words, sent in ((("user", "unfreeze", user), 1), (("account", "unfreeze", ann), 2),
                        (("call", "account.update", json.dumps({**unfreeze, "if_seq": None})), 1)):
        await freeze()
        done, updates = await with_lost_response(cluster, freeze, *words)
        assert all(one["replayed"] for one in await freeze()), f"{words} undid a freeze"
        assert (done.returncode, updates) == (UNKNOWN, sent), done
        assert ("Read the current state" in done.stderr) == (words[0] != "call"), done
    done, updates = await with_lost_response(cluster, lambda: asyncio.sleep(0), "account",
                                             "unfreeze", ann)
    assert (done.returncode, updates) == (DONE, 2), done


@case()
async def a_file_of_requests_is_not_to_be_repeated_after_an_update(run):
    cluster, _, _, ann = await ledger(run)
    for method, fields, advice in (("account.get", {}, "send the file again"),
                                   ("account.update", {"state": "open"}, "from line 2 on")):
        request = json.dumps({"method": method, "params": {"id": ann, **fields}})
        done = cluster.tool("call", "--file", "-", "--node", cluster.url(1),
                            stdin=f"{request}\nno request\n", check=False)
        assert done.returncode == USAGE and advice in done.stderr, done
