"""Runs the steps of a transcript against a build, and compares what they return.

A transcript has one JSON object a line: a step, and under "expect" what the release returned. The
first member of a step names its kind, which is a method of Player. In "expect", a string such as
"<integer>" stands for any value of that type.
"""
import csv
import json
import re

from client import Client
from cluster import Cluster, free_ports, slow

TYPES = {"<string>": (str,), "<integer>": (int,), "<number>": (int, float), "<boolean>": (bool,)}
ANY = "<any>"
FLAG = re.compile(r"(?<![\w-])--[a-z][a-z-]*")


def parse(text, form):
    """The rows of a CSV text, or the JSON values of a text."""
    if form == "csv":
        return list(csv.DictReader(text.splitlines()))
    values = []
    while text.strip():
        value, end = json.JSONDecoder().raw_decode(text.lstrip())
        values.append(value)
        text = text.lstrip()[end:]
    return values[0] if len(values) == 1 else values


class Player:
    """Plays steps on one-node clusters of one build."""

    def __init__(self, build):
        self.build = build
        self.node = None
        self.errors = ""  # the standard error of the last program

    def close(self):
        if self.node is not None:
            self.node.close()
            self.node = None

    async def play(self, step):
        return await getattr(self, next(iter(step)))(step)

    async def cluster(self, _step):
        """Replaces the cluster with an empty one."""
        self.close()
        self.node = Cluster(self.build, nodes=1)
        self.node.format()
        self.node.start()
        await self.node.wait_leader()

    async def stop(self, _step):
        return {"status": (await self.node.terminate(1, 10))[0]}

    async def write(self, step):
        self.node.write_config(step["text"], f"{self.node.dir}/{step['write']}")

    async def http(self, step):
        method, path = step["http"].split()
        body = step["body"].encode() if "body" in step else None
        status, headers, _ = self.node.http(1, method, path, body, step.get("headers"), slow(10))
        return {"status": status, "type": headers.get("content-type", "").partition(";")[0]}

    async def rpc(self, step):
        """The request is a JSON value, or a string with the text to send."""
        text = step["rpc"] if isinstance(step["rpc"], str) else json.dumps(step["rpc"])
        _, _, body = self.node.http(1, "POST", "/v1", text.encode(),
                                    {"Content-Type": "application/json"}, slow(10))
        return json.loads(body)

    async def websocket(self, step):
        client = await Client.open(self.node.url(1), None)
        try:
            await client.socket.send(json.dumps(step["websocket"]))
            return [await client.stray(index, 10) for index in range(step["messages"])]
        finally:
            await client.close()

    async def run(self, step):
        """A program's exit status; with "stdout" (json or csv) also its output."""
        address = f"127.0.0.1:{self.node.nodes[1].client_port}"
        words = [word.replace("$CLOSED", f"127.0.0.1:{free_ports(1)[0]}") for word in step["run"]]
        done = self.node.program(*words, env={"PAYLEDGER_NODES": address})
        # `status` fails for problems of the machine too, such as a slow disk.
        seen = {} if words[1] == "status" else {"status": done.returncode}
        self.errors = done.stderr
        if "stdout" in step and done.stdout:
            seen["stdout"] = parse(done.stdout, step["stdout"])
        return seen

    async def flags(self, step):
        """The flags that the help of a command and of its program name."""
        program, *command = step["flags"]
        own = self.node.program(program, *command, "--help")
        text = own.stdout + self.node.program(program, "--help").stdout
        return {"status": own.returncode, "flags": dict.fromkeys(sorted(FLAG.findall(text)), True)}

    async def metrics(self, _step):
        """Each metric's type and label names."""
        text = self.node.http(1, "GET", "/metrics", timeout_s=slow(10))[2].decode()
        types = re.findall(r"^# TYPE (\S+) (\S+)", text, re.M)
        seen = {name: {"type": kind} for name, kind in types}
        for name, labels in re.findall(r"^(\w+)\{(.*)\}", text, re.M):
            if name in seen:
                seen[name].update({f"label {key}": True for key in re.findall(r'(\w+)="', labels)})
        return seen

    async def methods(self, _step):
        """The parameters of each method in rpc.discover, and which of them must stay optional."""
        reply = await self.rpc({"rpc": {"jsonrpc": "2.0", "id": 1, "method": "rpc.discover"}})
        return {method["name"]: {one["name"]: ANY if one.get("required") else "optional"
                                 for one in method["params"]}
                for method in reply["result"]["methods"]}


def differences(wanted, got, path=""):
    """Yields (path, what is wrong). Objects may have gained members; nothing else may change."""
    if wanted == ANY:
        return
    if isinstance(wanted, str) and wanted in TYPES:
        if type(got) not in TYPES[wanted]:
            yield path, f"{got!r} is no {wanted}"
    elif isinstance(wanted, dict) and list(wanted) == ["<each>"] and isinstance(got, list):
        for item in got:
            yield from differences(wanted["<each>"], item, f"{path}[]")
    elif isinstance(wanted, dict) and isinstance(got, dict):
        for name, value in wanted.items():
            if name in got:
                yield from differences(value, got[name], f"{path}.{name}")
            else:
                yield f"{path}.{name}", "is missing"
    elif isinstance(wanted, list) and isinstance(got, list) and len(wanted) == len(got):
        for old, new in zip(wanted, got):
            yield from differences(old, new, f"{path}[]")
    elif type(wanted) is not type(got) or wanted != got:
        yield path, f"{got!r:.200} was {wanted!r:.200}"
