"""Steps that tests of the console share."""
import contextlib
import json
import types

from chromium import page
from restricted_users import key_of

BUTTONS = "[...document.querySelectorAll('#view .buttons button')].map((one) => one.name).join()"
# The next payment or approval waits in `stalled` until `resume` is called. With `true`, it is
# then executed but its response is lost. With `'request'`, it does not arrive.
STALL = """{ const real = fetch; window.stalled = null; window.fetch = async (path, options) => {
  if (!/payment.(create|approve)/.test(options.body)) return real(path, options)
  window.fetch = real
  window.stalled = JSON.parse(options.body).params
  const isLost = await new Promise((done) => { window.resume = done })
  const response = isLost === 'request' || await real(path, options)
  if (isLost) throw new TypeError()
  return response } }"""


@contextlib.asynccontextmanager
async def page_of(node):
    """The console of a development node, on a desktop."""
    served = types.SimpleNamespace(client_port=node.address.split(":")[1])
    async with page(types.SimpleNamespace(nodes={1: served}, dir=str(node.folder))) as show:
        await show.screen(1366)
        yield show


async def switch_user(show, user):
    """Stays on the same page."""
    if await show("document.getElementById('logout')?.offsetParent && sessionStorage.length"):
        address = await show("location.hash")
        await show.click("#logout")
        await show(f"location.hash = {json.dumps(address)}")
    await show.enter("key", key_of(user))
    await show.sees(f"{user} (", within="user")


async def act(show, button, outcome):
    await show.click(f"button[name={button}]")
    await show.click("#confirm")
    await show.sees(outcome, within="notice")


async def dialog_shows(show, *texts):
    await show.until(f"{json.dumps(texts)}.every((one) => document.querySelector('dialog')"
                     "?.innerText.replaceAll('\\u00a0', ' ').includes(one))")


async def visit(show, address, *texts):
    """Like `go`, but waits for the whole new page, and cannot see the texts on the old one."""
    await show.go("#nowhere", "no such page")
    await show.go(address, *texts)
    await show.until("!document.querySelector('#view .loading')")
    return await show.sees(*texts)


async def fill(show, field, text):
    await show.until(f"!!document.getElementById('{field}')?.offsetParent")
    await show(f"""((one) => {{
        one.value = {json.dumps(text)}
        one.dispatchEvent(new Event('input', {{ bubbles: true }}))
    }})(document.getElementById('{field}'))""")


async def reload(show):
    await show("window.before = true")
    await show.command("Page.reload")
    await show.until("!window.before")


async def open_refund(show, left, amount=None, further=False):
    await show.click("button[name=refund]")
    await dialog_shows(show, f"{left} is left to refund")
    if amount:
        await fill(show, "amount", amount)
    if further:
        await show.click("#further")


async def confirm_stalled(show):
    await show(STALL)
    await show.click("#confirm")
    return await show.until("stalled")


async def confirm(show, outcome):
    """Confirms, and waits until the page has been read again."""
    await show("window.old = document.querySelector('#view h1'); 0")
    await show.click("#confirm")
    await show.sees(outcome, within="notice")
    await show.until("!old.isConnected")
