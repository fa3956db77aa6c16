"""The page of GET / in a real browser: what it says, that it finds payments, that a narrow screen
shows all of it, and that no name becomes markup."""
import re

from book import Book
from chromium import TEXT, page
from client import leg, legs_payment, new_id, payment
from harness import case

# What is wider than the window, as "tag: pixels"; "" where all fits.
WIDE = """[...document.querySelectorAll("body *")].filter((one) => one.getBoundingClientRect().right
  > innerWidth + 1 && getComputedStyle(one).position !== "absolute" && !one.closest("thead")
  && !one.closest(innerWidth > 900 ? "table, .name" : ".name bdi"))
  .map((one) => one.tagName + ": " + one.getBoundingClientRect().right).join(", ")
  + (document.documentElement.scrollWidth > innerWidth ? "the page scrolls" : "")"""
# The least contrast of any text with what is behind it (WCAG 2.1, 1.4.3).
CONTRAST = """(() => {
  const canvas = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
  const light = (color) => {
    canvas.fillStyle = color;
    canvas.fillRect(0, 0, 1, 1);
    const [r, g, b] = [...canvas.getImageData(0, 0, 1, 1).data].map((c) => c / 255)
      .map((c) => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const back = (one) => !one ? "white"
    : getComputedStyle(one).backgroundColor === "rgba(0, 0, 0, 0)"
    ? back(one.parentElement) : getComputedStyle(one).backgroundColor;
  return Math.min(...[...document.querySelectorAll("body *")].filter((one) => one.offsetParent
    && [...one.childNodes].some((node) => node.nodeType === 3 && node.data.trim())).map((one) => {
    const pair = [light(getComputedStyle(one).color), light(back(one))].sort((a, b) => a - b);
    return (pair[1] + 0.05) / (pair[0] + 0.05);
  }));
})()"""


@case(120)
async def it_finds_by_keyboard_alone(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    alice = await book.customer(client)
    posted = payment(book.bank, alice, 12345678901234567890123)
    name = "<img src=x onerror=document.title=1>"
    await client.call("payment.create", {**posted, "reference": name})
    refused = payment(alice, book.bank, "99999999999999999999999")
    await client.refused("payment.create", refused, "insufficient_funds")
    bob = await book.customer(client)
    for _ in range(5):  # more behind the refusal than the node looks at for a page
        items = [payment(book.bank, bob, 1) for _ in range(1000)]
        await client.call("payment.batch", {"mode": "independent", "items": items}, 30)
    await client.refused("payment.create", payment(bob, book.bank, 12345), "insufficient_funds")
    await client.call("account.list")  # commits the ledger file, which the console's lists read
    async with page(cluster) as show:
        await show.until(f"{TEXT.format('summary')}.includes('Payments run')")
        for _ in range(20):  # to the field, whatever stands before it
            await show.key("Tab", 9)
            if await show("document.activeElement.id") == "wanted":
                break
        await show.type(name)
        await show.key("Enter", 13)
        await show.until(f"{TEXT.format('view')}.includes('Posted at')")
        found = await show(TEXT.format("view"))
        assert name in found and await show("document.querySelector('img')") is None, found
        assert "123\u202f456\u202f789\u202f012\u202f345\u202f678\u202f901.23" in found, found
        assert await show("location.hash") == "#payment/" + posted["id"]
        assert await show("document.activeElement.tagName") == "H1"
        await show.go("#refused", bob, f"insufficient funds (account {bob}): 50.00")
        await show.go(f"#account/{alice}?tab=refused", f"(account {alice}): 123")
        assert "out of date" not in await show("document.body.innerText")
        assert await show("document.querySelectorAll('tbody tr').length") == 1
        await show.go(f"#account/{alice}?tab=refused&to=2001-01-01", "No payments were refused")
        await show.go(f"#account/{book.bank}", "No limit", "sampled at 40 times", "Show more")
        await show("[...document.querySelectorAll('#view button')].at(-1).focus()")
        await show.key("Enter", 13)
        await show.until("document.querySelectorAll('tbody tr').length === 100")
        assert await show("document.activeElement.closest('tr').sectionRowIndex") == 50
        await show.go(f"#payment/{refused['id']}", "Refused at", "insufficient funds")
        await show.go(f"#payment/{new_id()}", "There is no such payment.")
        for address in ("#constructor", "#search?q=" + "a" * 5000):
            await show.go(address, "no such page")
        for address, text in (("#payment/0198d2c4-a0", "Is the link complete?"),
                              (f"#account/{bob}?from=2026-02-30", "A date must look like"),
                              ("#account/%", "Is the link complete?"),
                              (f"#account/{bob}?to=9999-12-31", "is out of range")):
            await show.go(address, text)
        assert await show("try { document.body.innerHTML = '' } catch (error) { error.name }") \
            == "TypeError", "no text becomes markup"
        await refusals_are_found_and_stay(client, show, book, alice)
        await what_became_of_a_hold(client, show, book, alice)
        await a_hold_is_raised_and_captured_in_parts(client, show, book, alice)


async def refusals_are_found_and_stay(client, show, book, shop):
    poor = await book.customer(client)
    one = legs_payment(leg(book.bank, shop, 1), leg(poor, shop, 79), reference="order 9")
    await client.refused("payment.create", one, "insufficient_funds")
    await client.call("account.list")
    await show.go("#overview", "order 9")
    assert await show("document.querySelectorAll('#newest a')[1].text") == poor, "the leg at fault"
    await show.enter("wanted", "order 9")
    await show.sees("Refused with this reference", f"insufficient funds (account {poor}): 0.00")
    await show.enter("wanted", "order 10")
    await show.sees("order 10", "No account, payment id or reference")
    await show.until("!document.querySelector('.loading')")
    assert "Refused" not in await show.sees()
    await show.go("#overview", "order 9", "Live")
    await show("document.querySelectorAll('#newest a')[1].focus()")
    await show.key("Tab", 9)
    await show.sees("Paused", within="feed")
    await client.refused("payment.create", payment(poor, shop, 1, reference="order 11"))
    await show("window.turns = 0; new PerformanceObserver((seen) => turns += seen.getEntries()"
               ".filter((one) => one.name.endsWith('/metrics')).length)"
               ".observe({type: 'resource'})")
    await show.until("turns >= 2")
    assert await show("document.activeElement.text") == shop
    await show("document.activeElement.blur()")
    await show.sees("order 11")
    await client.call("payment.create",
                      payment(book.bank, shop, 1, hold_seconds=1, reference="order 12"))
    await show.sees("Release of order 12")


async def what_became_of_a_hold(client, show, book, shop):
    hold = legs_payment(leg(book.bank, shop, 9000), leg(book.bank, shop, 5), hold_seconds=600)
    capture = new_id()
    await client.call("payment.create", hold)
    await client.call("payment.create",
                      {"id": capture, "capture": hold["id"], "amounts": ["4420", "0"]})
    await client.call("payment.create", {"id": new_id(), "refund": capture, "amount": "1234"})
    await client.call("payment.list", {"original": capture})  # the file has it from now on
    found = await show.go(f"#payment/{hold['id']}", "was captured, and 45.85", "12.34 ", "Net")
    assert found.count("44.20 ") == 4, found
    figures = "Held 90.05 Captured 44.20 Freed 45.85 Refunded 12.34 Net 31.86"
    for one in (hold["id"], capture):
        await show.go("#holds")
        found = await show.go(f"#payment/{one}", "Net")
        assert figures in " ".join(found.replace(book.currency, "").split()), found
        assert await show("document.querySelector('tr[aria-current] a').title") == one
    found = await show.go(f"#account/{shop}?tab=activity", "held 90.05 ", "+44.20 ")
    assert "held 0.05" not in found, "one row for each payment, not for each leg"


async def a_hold_is_raised_and_captured_in_parts(client, show, book, shop):
    hold, more = payment(book.bank, shop, 9000, hold_seconds=600), new_id()
    await client.call("payment.create", hold)
    await client.call("payment.create", {"id": more, "raise": hold["id"], "amount": "777",
                                         "reference": "<b>tip</b>"})
    for refund in ("111", "222"):
        capture = new_id()
        await client.call("payment.create",
                          {"id": capture, "capture": hold["id"], "amount": "2000", "keep": True})
        await client.call("payment.create", {"id": new_id(), "refund": capture, "amount": refund})
    await client.call("payment.create",
                      {"id": new_id(), "refund": hold["id"], "all_captures": True, "amount": "500"})
    longer = new_id()
    await client.call("payment.create", {"id": longer, "raise": hold["id"], "hold_seconds": 900})
    await client.call("payment.list", {"original": hold["id"]})  # the file has it from now on
    found = await show.go(f"#account/{shop}", "held 7.77 ", "Extension of", "extended")
    assert "held 0.00" not in found and "+0.00" not in found, found
    await show.go(f"#payment/{longer}", "Extended the hold at")
    await show.go(f"#payment/{more}", "Original", "Raised the hold at", "<b>tip</b>")
    await show.go("#holds", "57.77 ")
    found = await show.go(f"#payment/{hold['id']}", "Refunded\n8.33 ", "1.11 ", "2.22 ", "5.00 ")
    assert f"57.77 {book.currency} is still held" in found, found
    assert len(re.findall(r"\b7\.77 ", found)) == 2, "the raise is listed, and beside its leg"


@case(120)
async def all_of_it_fits_and_can_be_read(run):
    cluster = await run.common()
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    alice = await book.customer(client)
    one = payment(book.bank, alice, 10**33)
    await client.call("payment.create", {**one, "reference": "R" * 128})
    await client.call("account.list")
    async with page(cluster) as show:
        for address, text in ((f"#payment/{one['id']}", "No captures"), ("#cluster", "leader"),
                              (f"#account/{alice}?tab=statement", "RRR"),
                              (f"#finance?prefix={alice}", "Credit-normal"), ("#overview", "RRR")):
            await show.go(address, text)
            for width, scheme in ((1280, "light"), (320, "dark")):
                await show.screen(width, scheme)
                assert await show(WIDE) == "", (width, address, await show(WIDE))
                assert await show(CONTRAST) >= 4.5, (scheme, await show(CONTRAST))
        assert await show("document.querySelector('.charts')") is None, "the cluster page has them"


@case(120, real_timeouts=True)
async def it_says_what_is_at_risk(run):
    cluster = await run.started(nodes=3, top="request_timeout_ms = 1500")
    first, *others = cluster.nodes
    async with page(cluster, address="#cluster") as show:
        await show.until(f"{TEXT.format('summary')} === 'Payments run; any one node may fail.'")
        assert await show(f"/[0-9a-f]{{8}} at [0-9]/.test({TEXT.format('nodes')})")
        cluster.kill(others[0])
        await show.until(f"{TEXT.format('summary')}.startsWith('One more failure and payments ')")
        await show.sees("unreachable", "since", f"node {others[0]} ?")
        cluster.kill(others[1])
        await show.until(f"{TEXT.format('summary')}.startsWith('Payments have stopped.')")
        assert (await show("document.title")).startswith("! ")
        await show.until(f"{TEXT.format('doubt')}.includes('may be out of date')")
        assert "error" in cluster.post(first, "ledger.info", timeout_s=20)
    async with page(cluster, address="#cluster") as show:  # who comes after the error
        await show.sees("may be out of date", within="doubt")
        await show.until(f"/Unknown.0.Other.[1-9]/s.test({TEXT.format('errors')})")
        await show.until(f"/No backup is recorded/.test({TEXT.format('backup')})")
        cluster.pause(first)  # as a machine that is gone: its connections stay
        await show.until(f"{TEXT.format('summary')}.startsWith('No response from this node')")
        assert await show("document.body.className") == "old"
        cluster.resume(first)
        await show.until(f"{TEXT.format('summary')}.startsWith('Payments have stopped.')")
        cluster.kill(first)
        await show.until(f"{TEXT.format('summary')}.startsWith('No response from this node')")


@case(120)
async def an_event_source_outlives_its_node(run):
    cluster = await run.started(nodes=3)
    followed = await cluster.follower()
    client = await run.client(cluster, await cluster.wait_leader())
    book = await Book.make(client)
    alice = await book.customer(client)

    async def pay():
        return [await client.call("payment.create", payment(book.bank, alice, 1))
                for _ in range(10)][-1]["seq"]
    async with page(cluster, followed) as show:
        await show.until(f"{TEXT.format('summary')}.includes('Payments run')")
        await show("window.seqs = []; new EventSource('/v1/events?from=0').onmessage = "
                   "(event) => seqs.push(JSON.parse(event.data).seq); 0")
        await show.until(f"seqs.includes({await pay()})")
        cluster.kill(followed)
        await pay()
        cluster.start(followed)
        last = await pay()
        await show.until(f"seqs.includes({last})")
        assert await show("seqs.join()") == ",".join(map(str, range(1, last + 1)))
