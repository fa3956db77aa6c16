"""Steps that tests of the console share."""
import json

from restricted_users import key_of

BUTTONS = "[...document.querySelectorAll('#view .buttons button')].map((one) => one.name).join()"


async def switch_user(show, user):
    if await show("document.getElementById('logout')?.offsetParent && sessionStorage.length"):
        await show.click("#logout")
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
