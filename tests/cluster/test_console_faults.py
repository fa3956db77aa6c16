"""The console on a cluster with a lagging node, a changing leader, a second console or a proxy."""
import asyncio
import contextlib
import os
import ssl

from chromium import page
from client import new_id, payment
from cluster import free_ports
from console_steps import (act, confirm, confirm_stalled, dialog_shows, open_refund, switch_user,
                           visit)
from harness import case
from proxy import proxied
from restricted_users import key_of, logged_in, town, uid, user_params

OUTCOME = "notice.innerText || document.querySelector('dialog .bad')?.innerText"


async def balance(client, name):
    return (await client.settled("account.get", {"id": name}))["posted"]


@case(180)
async def a_lagging_follower_warns_and_refunds_nothing_twice(run):
    async with proxied(run, nodes=3, top="request_timeout_ms = 1500") as (cluster, proxies):
        leader, behind = await cluster.wait_leader(), await cluster.follower()
        client = await run.client(cluster, leader)
        await client.call("currency.create", {"code": "EUR", "scale": 2})
        for name in ("bank", "shop"):
            await client.call("account.open",
                              {"id": name, "currency": "EUR", "overdraft": "unlimited"})
        await client.call("payment.create", payment("bank", "shop", 10000, id=uid(1)))
        await (await run.client(cluster, behind)).call("account.list")
        links = [proxy for ends, proxy in proxies.items() if behind in ends]
        async with page(cluster, behind, f"#payment/{uid(1)}") as show:
            await show.sees("Net\n100.00 EUR")
            for proxy in links:
                proxy.hangs = 10**6
            await client.call("payment.create",
                              {"id": new_id(), "refund": uid(1), "amount": "3000"})
            await show.click("button[name=refund]")
            await show.until("!!document.querySelector('dialog .bad')")
            assert await show("document.getElementById('confirm').hidden")
            await show.sees("may be out of date", within="doubt")
            await show.click("#cancel")
            await visit(show, "#account/shop?tab=statement", "Closing balance\n100.00 EUR")
            assert "\nclosing,,,,100.00," in await show.download("statement_shop.csv")
            for proxy in links:
                proxy.hangs = 0
                proxy.reset()
            await show.sees("Closing balance\n70.00 EUR", "Refund of")
            assert await show("doubt.innerText") == ""
            await visit(show, f"#payment/{uid(1)}", "Net\n70.00 EUR")
            await open_refund(show, "70.00 EUR")
            await dialog_shows(show, "30.00 EUR was refunded at")


async def confirm_across_an_election(show, cluster, node, is_executed):
    """The leader dies with the request in its socket, or just after it has executed it."""
    leader = next(number for number in cluster.nodes if number != node)
    await cluster.lead(leader)
    await confirm_stalled(show)
    if is_executed:
        await show("resume(true)")
        await dialog_shows(show, "The outcome is unknown")
    else:
        cluster.pause(leader)
        await show("resume(false)")
    cluster.kill(leader)
    await cluster.wait_leader(but=leader)
    if "outcome is unknown" in await show.until(OUTCOME):
        await show.click("#confirm")
    outcome = await show.until("notice.innerText")
    cluster.start(leader)
    return outcome


@case(300)
async def a_change_of_leader_pays_a_refund_and_an_approval_once(run):
    cluster, ann, _ = await town(run, nodes=3)
    cluster.key = key_of("ann")
    await ann.call("user.create", user_params("bob", role="admin"))
    await ann.call("rule.create", {"id": "large", "debit": "carol", "currency": "EUR", "max": "0",
                                   "per": "payment", "approvers": ["bob"]})
    async with page(cluster) as show:
        await switch_user(show, "bob")
        for number, is_executed in ((1, False), (2, True)):
            order, bill = payment("bank", "shop", 500), payment("carol", "bank", 7)
            for one in (order, bill):
                await ann.settled("payment.create", one)
            await ann.settled("account.list", {})
            await visit(show, f"#payment/{order['id']}", "Net")
            await open_refund(show, "5.00 EUR", "1")
            outcome = await confirm_across_an_election(show, cluster, 1, is_executed)
            assert ("already made" if is_executed else "1.00") in outcome, outcome
            await show.sees("Refunded\n1.00 EUR", "Net\n4.00 EUR")
            await visit(show, f"#payment/{bill['id']}", "Not paid yet")
            await show.click("button[name=approve]")
            outcome = await confirm_across_an_election(show, cluster, 1, is_executed)
            assert ("already posted" if is_executed else "posted") in outcome, outcome
            await show.sees("Posted at")
            assert await balance(ann, "shop") == str(400 * number)
            assert await balance(ann, "carol") == str(1000 - 7 * number)


@case(180)
async def two_consoles_on_different_nodes_refund_an_order_once(run):
    cluster, ann, _ = await town(run, nodes=3)
    async with page(cluster, 2) as one, page(cluster, 3) as other:
        for show in (one, other):
            await switch_user(show, "ann")
        for amounts, loser in ((("30", "30"), "paid only once"), (("30", "40"), "came first")):
            order = payment("bank", "shop", 10000)
            await ann.call("payment.create", order)
            for node, show, amount in zip((2, 3), (one, other), amounts):
                await (await logged_in(run, cluster, "ann", node)).call("account.list")
                await visit(show, f"#payment/{order['id']}", "Net")
                await open_refund(show, "100.00 EUR", amount)
                await confirm_stalled(show)
            await asyncio.gather(one("resume(false)"), other("resume(false)"))
            outcomes = [await show.until(OUTCOME) for show in (one, other)]
            paid, = (amount for amount, text in zip(amounts, outcomes)
                     if text.startswith(f"Refunded {amount}.00"))
            assert sum(loser in text for text in outcomes) == 1, outcomes
            now = await ann.call("payment.get", {"id": order["id"]})
            assert now["legs"][0]["refunded"] == f"{paid}00", now


@contextlib.asynccontextmanager
async def tls_proxy(cluster, port):
    """Ends TLS in front of node 1, and rejects WebSockets."""
    async def serve(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            head = await reader.readuntil(b"\r\n\r\n")
            if b"\r\nUpgrade: websocket" in head:
                return writer.write(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")
            size = sum(int(line[15:]) for line in head.split(b"\r\n")
                       if line.startswith(b"Content-Length:"))
            source, target = await asyncio.open_connection("127.0.0.1",
                                                           cluster.nodes[1].client_port)
            with contextlib.closing(target):
                target.write(head.replace(b"keep-alive", b"close\r\nX-Forwarded-For: 127.0.0.1")
                             + await reader.readexactly(size))
                writer.write(await source.read())
                await writer.drain()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*(os.path.join(cluster.pki, f"node1.{end}") for end in ("pem", "key")))
    async with await asyncio.start_server(serve, "127.0.0.1", port, ssl=context):
        yield


@case(180)
async def it_works_over_tls_behind_a_proxy_without_websockets(run):
    port, = free_ports(1)
    site = f"https://127.0.0.1:{port}"
    cluster, ann, carol = await town(run, top=f'origins = {{ "{site}" }}')
    await ann.call("rule.create", {"id": "large", "debit": "carol", "currency": "EUR", "max": "0",
                                   "per": "payment", "approvers": ["ann"]})
    async with tls_proxy(cluster, port), page(cluster) as show:
        await show.command("Security.setIgnoreCertificateErrors", {"ignore": True})
        await show.command("Page.navigate", {"url": site})
        await show.until("location.protocol === 'https:' && document.readyState === 'complete'")
        await show.enter("key", key_of("ann"))
        await show.sees("10.00 EUR", within="newest")
        await carol.call("payment.create",
                         payment("carol", "shop", 250, id=uid(2), reference="tea"))
        await show.sees("tea", "Sampled each second")
        await visit(show, f"#payment/{uid(2)}", "Not paid yet")
        await act(show, "approve", "The payment is posted")
        await open_refund(show, "2.50 EUR", "1")
        await confirm(show, "Refunded 1.00 EUR")
        await visit(show, "#account/shop?tab=statement", "Closing balance\n1.50 EUR")
        assert "\nclosing,,,,1.50," in await show.download("statement_shop.csv")
