"""Replays the examples of the manual. These fenced blocks of a page run from top to bottom:

"json request" is sent to the cluster, and the "json reply" after it is compared with the response.
In a reply, "..." stands for any value. A member "...": "..." allows more members, and a last
element "..." allows more elements. In a request, "<name>" is that member of the previous result.

"console" has shell commands after "$ ", each followed by its output. A line "..." stands for any
lines, and "..." in a line for any text. Ids, times, keys and spacing are not compared. A command
without output must succeed. With PAYLEDGER_DOCS_UPDATE=1, output that differs replaces the page's.

"pycon" has a Python session. All such blocks of a page run as one doctest, in the place of the
first. In an output, "..." stands for any text.

"LANGUAGE file=NAME" is saved under that name for the commands that follow.
"""
import asyncio
import json
import os
import re
import shlex
import subprocess
from pathlib import Path

from cluster import inherited, patient
from harness import TREE
from schema import call_fault, document_faults, error_fault

ANY = "..."
BLOCK = re.compile(r"^```(.+)\n((?s:.*?))^```$", re.MULTILINE)
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
VARYING = re.compile(
    r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|plk1_[\w-]{43}"
    r"|\d{4}-\d\d-\d\d([T ][\d:.]+Z?)?"
    r'|"cursor": ?"[^"]*"|"term": ?\d+')
DOCUMENTED_PORT = 2346


def page_text(page):
    return Path(TREE, page).read_text(encoding="utf-8")


def difference(wanted, got, path="reply"):
    """Where `got` is not what the document shows (see above); None where it is."""
    pending = [(wanted, got, path)]
    while pending:
        wanted, got, path = pending.pop()
        if wanted == ANY:
            continue
        if type(wanted) is not type(got):
            return f"{path} is {got!r}, documented is {wanted!r}"
        if isinstance(wanted, dict):
            open_end = wanted.get(ANY) == ANY
            names = {name for name in wanted if name != ANY}
            if not names <= got.keys() or (not open_end and got.keys() - names):
                return f"{path} has the members {sorted(got)}, documented are {sorted(names)}"
            pending += [(wanted[name], got[name], f"{path}.{name}") for name in names]
        elif isinstance(wanted, list):
            open_end = wanted[-1:] == [ANY]
            shown = wanted[:-1] if open_end else wanted
            if len(got) < len(shown) or (not open_end and len(got) > len(shown)):
                return f"{path} has {len(got)} elements, documented are {len(shown)}"
            pending += [(w, g, f"{path}[{at}]") for at, (w, g) in enumerate(zip(shown, got))]
        elif wanted != got:
            return f"{path} is {got!r}, documented is {wanted!r}"
    return None


def described_fault(document, request, reply):
    """Where a request and its reply differ from what rpc.discover describes."""
    if isinstance(reply, list):
        requests = {one.get("id"): json.dumps(one) for one in json.loads(request)}
        faults = (described_fault(document, requests.get(one["id"]), one) for one in reply)
        return next(filter(None, faults), None)
    if "error" in reply:
        return error_fault(document, reply["error"])
    return call_fault(document, json.loads(request), reply["result"]) if "result" in reply else None


def same_output(shown, got):
    def lines(text):
        return [" ".join(VARYING.sub("*", line).split()) + "\n" for line in text.splitlines()]
    pattern = "".join(r"(?:.*\n)*" if line == ANY + "\n" else
                      ".*".join(map(re.escape, line.split(ANY))) for line in lines(shown))
    return re.fullmatch(pattern, "".join(lines(got))) is not None


class Shell:
    """A reader's terminal in `directory`. The documented client ports stand for `ports`."""

    def __init__(self, directory, ports, path):
        self.dir = directory
        self.addresses = {f"127.0.0.1:{DOCUMENTED_PORT + at}": f"127.0.0.1:{port}"
                          for at, port in enumerate(ports)}
        self.env = {"HOME": directory, "PATH": path, "LANG": "C.UTF-8", **inherited(),
                    "PAYLEDGER_NODES": ",".join(list(self.addresses.values())[:3])}
        Path(directory, ".variables").touch()

    async def run(self, command):
        """Returns the exit status and the output. Variables last until the next command."""
        for shown, real in self.addresses.items():
            command = command.replace(shown, real)
        script = f". ./.variables; trap 'export -p >.variables' EXIT; set -a\n{command}"
        done = await asyncio.to_thread(
            subprocess.run, ["bash", "-c", script], cwd=self.dir, env=self.env, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            timeout=patient(60), check=False)
        output = done.stdout
        for shown, real in self.addresses.items():
            output = output.replace(real, shown)
        return done.returncode, output


async def console_faults(shell, block):
    """Runs a console block. Returns its faults, and the block with the real output."""
    faults, updated = [], ""
    found = COMMAND.findall(block)
    assert block.startswith("$ "), f"a console block must start with a command: {block}"
    for command, shown in found:
        status, got = await shell.run(command)
        if not same_output(shown, got) or (status != 0 and not shown):
            faults.append(f"$ {command}\nexit status {status}, output\n{got}instead of\n{shown}")
            shown = got
        updated += f"$ {command}\n{shown}"
    return faults, updated


async def python_faults(shell, text):
    """Runs the Python sessions of a page. All other lines become empty, to keep line numbers."""
    lines = [""] * text.count("\n")
    for block in BLOCK.finditer(text):
        if block[1] == "pycon":
            first, body = text.count("\n", 0, block.start(2)), block[2].splitlines()
            lines[first:first + len(body)] = body
    Path(shell.dir, "session.txt").write_text("\n".join(lines), encoding="utf-8")
    status, output = await shell.run(f"PYTHONPATH={shlex.quote(TREE)}/sdk/python "
                                     "python3 -B -m doctest -o ELLIPSIS session.txt")
    return [output] if status != 0 else []


async def replay(page, shell, client=None):
    """Runs the examples of a page, and fails with all that differ. Returns their number."""
    text = updated = page_text(page)
    document = await client.call("rpc.discover") if client else None
    faults = document_faults(document) if client else []
    count, request, got = 0, None, {}
    for block in BLOCK.finditer(text):
        kind, body = block.groups()
        found = []
        assert (kind == "json reply") == (request is not None), f"{page}: unpaired block {body}"
        if kind == "json request":
            request = body
            for name in re.findall(r'"<(\w+)>"', body):
                request = request.replace(f'"<{name}>"', json.dumps(got["result"][name]))
        elif kind == "json reply":
            before = len(client.strays)
            await client.socket.send(request.strip())
            got = await client.stray(before, 10)
            wrong = difference(json.loads(body), got) or described_fault(document, request, got)
            found = [f"{wrong}\n    {json.dumps(got)[:400]}"] if wrong else []
            count, request = count + 1, None
        elif kind == "console":
            found, real = await console_faults(shell, body)
            updated = updated.replace(block.group(), f"```console\n{real}```", 1)
            count += 1
        elif kind == "pycon" and block.start() == text.index("```pycon"):
            found = await python_faults(shell, text)
            count += 1
        elif " file=" in kind:
            Path(shell.dir, kind.partition(" file=")[2]).write_text(body, encoding="utf-8")
        line = text.count("\n", 0, block.start()) + 1
        faults += [f"{page}:{line}: {one}" for one in found]
    if os.environ.get("PAYLEDGER_DOCS_UPDATE") and updated != text:
        Path(TREE, page).write_text(updated, encoding="utf-8")
    assert not faults, "\n".join(faults)
    return count
