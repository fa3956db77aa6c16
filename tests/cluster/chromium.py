"""Drives headless Chromium, and opens a node's console in it."""
import asyncio
import contextlib
import json
import os
import shutil
import subprocess
import tempfile

import websockets

from client import CONNECT_ERRORS
from cluster import patient, wait_until
from harness import Skip

TEXT = "(document.getElementById('{}')?.innerText.replaceAll('\\u00a0', ' ') ?? '')"


class Browser:
    """Headless Chromium, spoken to by its debugging protocol."""

    def __init__(self, program):
        self.program = program
        self.dir = tempfile.mkdtemp(prefix="payledger-browser-")
        self.process = None
        self.socket = None
        self.next = 0

    async def open(self):
        self.process = subprocess.Popen(
            [self.program, "--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run",
             "--disable-background-networking", "--disable-component-update", "--disable-sync",
             "--disable-dev-shm-usage", "--remote-debugging-port=0", f"--user-data-dir={self.dir}",
             "about:blank"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            # A relative path keeps the name of Chromium's socket below the limit of 108 bytes.
            cwd=self.dir, env={**os.environ, "TMPDIR": "."}, start_new_session=True)

        async def listening():
            with open(os.path.join(self.dir, "DevToolsActivePort"), encoding="ascii") as file:
                lines = file.read().split()
            return lines if len(lines) == 2 else None
        port, path = await wait_until("Chromium to start", 30, listening)
        self.socket = await websockets.connect(f"ws://127.0.0.1:{port}{path}", max_size=None,
                                               compression=None, open_timeout=patient(20))

    async def command(self, method, params=None, session=None):
        self.next += 1
        body = {"id": self.next, "method": method, "params": params or {}}
        if session:
            body["sessionId"] = session
        await self.socket.send(json.dumps(body))
        while True:
            reply = json.loads(await asyncio.wait_for(self.socket.recv(), patient(20)))
            if reply.get("id") == self.next:
                assert "error" not in reply, reply
                return reply["result"]

    async def page(self, url):
        """Opens a page; returns its session once it has loaded."""
        target = await self.command("Target.createTarget", {"url": url})
        attached = await self.command("Target.attachToTarget",
                                      {"targetId": target["targetId"], "flatten": True})
        session = attached["sessionId"]

        async def loaded():
            return await self.evaluate(session, "document.readyState") == "complete" and \
                await self.evaluate(session, "location.href") != "about:blank"
        await wait_until(f"{url} to load", 20, loaded)
        return session

    async def evaluate(self, session, script):
        result = await self.command("Runtime.evaluate", {
            "expression": script, "awaitPromise": True, "returnByValue": True}, session)
        assert "exceptionDetails" not in result, result["exceptionDetails"]
        return result["result"].get("value")

    async def close(self):
        if self.socket is not None:
            # By itself it takes its many processes with it; the kill below is for one that hangs.
            with contextlib.suppress(*CONNECT_ERRORS):
                await self.command("Browser.close")
            await self.socket.close()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(5)
        if self.process is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, 9)
            self.process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)


@contextlib.asynccontextmanager
async def page(cluster, number=1, address=""):
    """A browser that shows the page of a node: gives functions to evaluate a script, and to wait
    until one is true."""
    program = shutil.which("chromium") or shutil.which("chromium-browser")
    if program is None:
        raise Skip("chromium is not installed (Debian package chromium)")
    browser = Browser(program)
    try:
        await browser.open()
        session = await browser.page(
            f"http://127.0.0.1:{cluster.nodes[number].client_port}/{address}")

        async def evaluate(script):
            return await browser.evaluate(session, script)

        async def until(script):
            return await wait_until(script, 20, lambda: evaluate(script))

        async def sees(*texts, within="view"):
            """Waits until an element shows all these texts, and returns its text."""
            async def shown():
                text = await evaluate(TEXT.format(within))
                assert all(one in text for one in texts), repr(text)
                return [text]
            return (await wait_until(f"{texts} in #{within}", 20, shown))[0]

        async def go(address, *texts):
            await evaluate("new Promise((done) => { addEventListener('hashchange', () => done());"
                           f"location.hash = {json.dumps(address)} }})")
            return await sees(*texts)

        async def enter(field, text):
            await until(f"document.getElementById('{field}').offsetParent !== null")
            await evaluate(f"document.getElementById('{field}').focus()")
            await evaluate.type(text)
            await evaluate.key("Enter", 13)

        async def click(selector):
            """Clicks with the mouse, as soon as the element exists and is enabled. The page may
            move in between, so a click that hits something else is dropped and repeated."""
            async def hit():
                x, y = await until(f"""((one) => {{
                    one?.scrollIntoView({{ block: 'center' }})
                    const box = one?.getBoundingClientRect()
                    return box?.width && !one.disabled && [box.x + 5, box.y + 5]
                }})(document.querySelector({json.dumps(selector)}))""")
                await evaluate(f"""window.missed = true
                    removeEventListener('click', window.aim, true)
                    addEventListener('click', window.aim = (event) => {{
                        window.missed = !event.target.closest({json.dumps(selector)})
                        if (window.missed) event.preventDefault(), event.stopPropagation()
                    }}, {{ capture: true, once: true }})""")
                for kind in ("mousePressed", "mouseReleased"):
                    await evaluate.command("Input.dispatchMouseEvent", {
                        "type": kind, "x": x, "y": y, "button": "left", "clickCount": 1})
                return not await evaluate("window.missed")
            await wait_until(f"a click on {selector}", 20, hit)

        async def download(name):
            """Presses "Download CSV", and returns the text of the file with this name."""
            await evaluate.command("Browser.setDownloadBehavior",
                                   {"behavior": "allow", "downloadPath": cluster.dir})
            await click("#download")

            async def saved():
                with open(os.path.join(cluster.dir, name), encoding="utf-8", newline="") as file:
                    return file.read()
            return await wait_until(f"the download of {name}", 20, saved)

        async def screen(width, scheme="light", height=900):
            await browser.command("Emulation.setDeviceMetricsOverride", {
                "width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}, session)
            await browser.command("Emulation.setEmulatedMedia", {
                "features": [{"name": "prefers-color-scheme", "value": scheme}]}, session)
        evaluate.screen, evaluate.until = screen, until
        evaluate.sees, evaluate.go, evaluate.enter = sees, go, enter
        evaluate.click, evaluate.download = click, download
        evaluate.command = lambda method, params=None: browser.command(method, params, session)
        evaluate.type = lambda text: browser.command("Input.insertText", {"text": text}, session)
        evaluate.key = lambda key, code: press(browser, session, key, code)
        yield evaluate
    finally:
        await browser.close()


async def press(browser, session, key, code):
    for kind in ("keyDown", "keyUp"):
        text = {"text": "\r"} if key == "Enter" and kind == "keyDown" else {}
        await browser.command("Input.dispatchKeyEvent", {
            "type": kind, "key": key, "code": key, "windowsVirtualKeyCode": code, **text}, session)
