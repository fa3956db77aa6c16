"""The Python library in a process that can start no thread, as in `atexit` on Python 3.12.2."""
import asyncio
import subprocess
import sys

from dev_node import december
from harness import TREE, case

PROGRAM = """
import socket, sys, threading
from payledger import Client, LedgerError, new_id

def refuse(_):
    raise RuntimeError("can't create new thread at interpreter shutdown")

def unknown(*_, **__):
    raise socket.gaierror("no such name")

threading.Thread.start = refuse
print(Client([sys.argv[1]]).pay(id=new_id(), debit="ann", credit="shop", amount=1)["status"])
socket.getaddrinfo = unknown
try:
    Client([sys.argv[1]], timeout=1).account.get(id="ann")
except LedgerError as error:
    print(error)
"""


@case(60)
async def a_host_name_is_looked_up_directly(run):
    async with december(run) as node:
        done = await asyncio.to_thread(
            subprocess.run, [sys.executable, "-B", "-c", PROGRAM,
                             node.address.replace("127.0.0.1", "localhost")],
            env={"PYTHONPATH": f"{TREE}/sdk/python"}, capture_output=True, text=True, timeout=50)
        assert done.returncode == 0 and done.stdout.startswith("posted\n"), done.stderr
        assert "cannot resolve localhost: no such name" in done.stdout, done
