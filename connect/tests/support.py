"""Ledgers with a varied history, and ways to run the program."""
import asyncio
import contextlib
import csv
import io
import os
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from cluster import Cluster, patient
from payledger import Client, OutcomeUnknown, Refused, new_id, new_key
from payledger.testing import start_ledger
from payledger_connect import cli

TOP = Path(__file__).resolve().parents[2]
PROGRAM = TOP / "connect/payledger-connect"
BUILD = os.path.dirname(os.environ["PAYLEDGERD"])
AMOUNT_MAX = 2 ** 112 - 1
ODD_TEXTS = ["=1+1", 'a;=2;"@3', "x\n2100-01-01 forged\n    shop  1 EUR", "a | b ; tag:c",
             "＝1;＋2;－3;＠4",
             "\x1b[2J\u009b\u202e", "</Ustrd>&amp;]]>\uffff", "* (é😀\\N\t'); DROP TABLE events"]
ODD_ACCOUNTS = ["-1", "a::b:", ":", "shop:sub"]
METADATA = {"amount": 5, "big": Decimal("1e999999"), "text": "\\u0000 \\ud800 😀\n\t",
            "exact": Decimal("0.1000000000000000000000001")}


def wait_until(what, condition, seconds=60):
    deadline = time.monotonic() + patient(seconds)
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.02)
    return result


def open_books(client):
    client.currency.create(code="EUR", scale=2)
    client.account.open(id="bank", currency="EUR", normal="debit", overdraft="unlimited")
    for name in ("ann", "shop"):
        client.account.open(id=name, currency="EUR")


def pay(client, debit="bank", credit="ann", amount=100, **fields):
    return client.pay(id=new_id(), debit=debit, credit=credit, amount=amount, **fields)


def add_user(client, name, role, accounts):
    key, fingerprint = new_key()
    client.user.create(id=name, role=role, accounts=accounts, fingerprint=fingerprint)
    return key


def add_history(client, url):
    """Every kind of payment, in January and February 2100. Returns the key of a restricted user."""
    def create(**fields):
        return client.call("payment.create", {"id": new_id(), **fields})["id"]

    def leg(debit, credit, amount, **fields):
        return {"debit": debit, "credit": credit, "amount": amount, **fields}

    client.cluster.clock(advance_to="2100-01-15T12:00:00Z")
    open_books(client)
    pay(client, amount=100000, reference="top-up", metadata=METADATA)
    for code, scale in (("W2", 18), ("JPY", 0), ("KWD", 3)):
        client.currency.create(code=code, scale=scale)
        client.account.open(id=f"bank:{code}", currency=code, normal="debit")
        client.account.open(id=f"ann:{code}", currency=code)
        pay(client, f"bank:{code}", f"ann:{code}", 1000)
    create(legs=[leg("bank:W2", "ann:W2", AMOUNT_MAX)] * 64)
    for name in ODD_ACCOUNTS:
        client.account.open(id=name, currency="EUR", overdraft="unlimited")
        pay(client, name, "shop", 7)
    client.cluster.clock(advance_to="2100-02-01T00:00:00Z")
    for text in ODD_TEXTS:
        pay(client, "ann", "shop", 1, reference=text)
    split = create(legs=[leg("ann", "shop", 500), leg("shop", "ann", 500), leg("ann", "-1", 30)])
    create(refund=split, amounts=[0, 0, 10])
    create(legs=[leg("ann", "shop", 5), leg("shop", "ann", 5)])
    client.account.open(id="empty", currency="EUR")
    create(legs=[leg("empty", "shop", 9, up_to=True), leg("ann", "shop", 9, up_to=True)])
    hold = create(legs=[leg("ann", "shop", 900), leg("ann", "-1", 100)], hold_seconds=600,
                  reference="order 1")
    create(capture=hold, amounts=[200, 0], keep=True)
    create(**{"raise": hold}, amounts=[50, 0])
    create(refund=create(capture=hold, amounts=[300, 40]), amount=34)
    create(release=create(**leg("ann", "shop", 3), hold_seconds=600))
    create(**leg("ann", "shop", 4), hold_seconds=1)
    with contextlib.suppress(Refused):
        pay(client, "empty", "shop", 1)
    with contextlib.suppress(Refused):
        client.call("payment.batch", {"mode": "atomic", "items": [
            {"id": new_id(), **leg(debit, "shop", 1)} for debit in ("ann", "empty")]})
    with Client(url, key=add_user(client, "boss", "read", ["ann"])) as boss:
        client.rule.create(id="large", debit="ann", currency="EUR", max=5000, per="payment",
                           approvers=["boss"])
        boss.payment.approve(id=create(**leg("ann", "shop", 6000), reference="approved"))
        create(**leg("ann", "shop", 7000))
    client.account.update(id="shop:sub", state="frozen")
    client.account.update(id="shop:sub", metadata={"n": 1})
    client.cluster.clock(advance_to="2100-03-02T00:00:00Z")
    return add_user(client, "viewer", "read", ["ann"])


def add_cards_and_credit(client):
    """Follows add_history with lowered holds, forced debits and credit that expires, in March."""
    def create(**fields):
        return client.call("payment.create", {"id": new_id(), **fields})["id"]

    client.account.open(id="cy", currency="EUR")
    pay(client, credit="cy", amount=1000, reference="cy")
    for name, day in (("cy:plan", 20), ("cy:pack", 25)):
        client.account.open(id=name, currency="EUR", main="cy", pays="shop", expires_to="empty",
                            expires_at=f"2100-03-{day}T00:00:00Z")
        pay(client, credit=name, amount=500, reference=name)
    client.account.update(id="cy:plan", expires_at="2100-03-10T00:00:00Z")
    spend = {"debit": "cy", "credit": "shop", "use_expiring": True}
    hold = create(**spend, amount=300, hold_seconds=600)
    create(lower=hold, amount=100)
    sale = create(capture=hold, amount=250, force=True)
    create(lower=create(**spend, amount=50, hold_seconds=86400 * 90), amount=20)
    client.cluster.clock(advance_to="2100-03-15T00:00:00Z")
    create(refund=sale, amount=40)
    create(**spend, amount=1700, force=True, reference="forced")
    payout = create(debit="shop", credit="bank", amount=100, hold_seconds=600, reference="late")
    create(lower=payout, amount=10)
    create(release=payout)
    create(capture=payout, amount=120, force=True)
    client.cluster.clock(advance_to="2100-04-02T00:00:00Z")
    wait_until("the expiries", lambda: client.account.get(id="empty")["posted"] == 260)


def unpack_release(folder, commit):
    """The path of the program of a release."""
    archive = subprocess.check_output(["git", "archive", commit, "connect", "sdk/python"], cwd=TOP)
    subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
    return folder / "connect/payledger-connect"


class Running:
    """The real program in the background. `patch` is Python code that shortens its limits."""

    def __init__(self, folder, arguments, nodes, key, patch, program):
        handle, self.path = tempfile.mkstemp(dir=folder)
        program = [program] if not patch else [
            sys.executable, "-c", f"import sys; sys.path = {sys.path!r}\n"
            f"from payledger_connect import cli, webhook\n{patch}\nsys.exit(cli.main())"]
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *program, *arguments], stderr=handle,
            stdout=subprocess.DEVNULL,
            env={**os.environ, "PAYLEDGER_NODES": nodes, **({"PAYLEDGER_KEY": key} if key else {})})
        os.close(handle)

    def log(self):
        return Path(self.path).read_text()

    def wait_log(self, text):
        wait_until(text, lambda: self.process.poll() is not None or text in self.log())
        assert text in self.log(), self.log()

    def wait(self):
        return self.process.wait(patient(60))

    def kill(self):
        self.process.kill()
        self.wait()

    def stop(self):
        self.process.terminate()
        assert self.wait() == 0, self.log()


class Case(unittest.TestCase):
    maxDiff = None

    @classmethod
    def share_ledger(cls):
        ledger = start_ledger()
        cls.addClassCleanup(ledger.stop)
        cls.client, cls.nodes = ledger.client, ledger.url

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def new_ledger(self):
        ledger = self.enterContext(start_ledger())
        self.client, self.nodes = ledger.client, ledger.url

    def new_cluster(self, nodes=3, prepare=Cluster.format, **options):
        cluster = Cluster(BUILD, nodes=nodes, stable_leader=True, **options)
        self.addCleanup(cluster.close)
        prepare(cluster)
        cluster.start()
        asyncio.run(cluster.wait_leader())
        self.nodes = ",".join(f"127.0.0.1:{node.client_port}" for node in cluster.nodes.values())
        ca = Path(cluster.pki, "ca.pem").read_text() if cluster.tls else None
        self.client = self.enterContext(Client(self.nodes, ca=ca, timeout=patient(60)))
        return cluster

    @contextlib.contextmanager
    def load(self, batch):
        """Sends batches of payments until the block ends."""
        def send():
            while not done.wait(0.05):
                with contextlib.suppress(OutcomeUnknown):
                    self.client.call("payment.batch", {"mode": "independent", "items": [
                        {"id": new_id(), "debit": "bank", "credit": ("ann", "shop")[n % 2],
                         "amount": n + 1} for n in range(batch)]})

        done, thread = threading.Event(), threading.Thread(target=send)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def start(self, *arguments, key="", patch="", program=PROGRAM):
        running = Running(self.folder, arguments, self.nodes, key, patch, program)
        self.addCleanup(running.kill)
        return running

    def connect(self, *arguments, status=0, key=""):
        """Runs a command that ends by itself. It runs in this process, which is much cheaper."""
        out, err = io.StringIO(), io.StringIO()
        variables = {"PAYLEDGER_KEY": key} if key else {}
        with mock.patch.dict(os.environ, variables, PAYLEDGER_NODES=self.nodes), \
                mock.patch("sys.argv", ["payledger-connect", *map(str, arguments)]), \
                mock.patch("signal.signal"), \
                contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
            self.assertEqual(cli.main(), status, err.getvalue() + out.getvalue())
        return SimpleNamespace(out=out.getvalue(), err=err.getvalue(),
                               rows=lambda: list(csv.DictReader(io.StringIO(out.getvalue()))))

    def rejected(self, cause, *arguments, status=2, key=""):
        done = self.connect(*arguments, status=status, key=key)
        self.assertIn(cause, done.err)
        self.assertEqual(done.out, "")
        return done.err
