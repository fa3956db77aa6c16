"""Runs the payledger command against a test cluster."""
import json
import os

from book import fresh, fresh_currency
from exit_statuses import DONE

HEAD = "debit,credit,amount,currency"


def pay_tool(cluster, *arguments, node=None, status=DONE, **options):
    """Runs payledger against all nodes (or one) and checks its exit status."""
    numbers = [node] if node else list(cluster.nodes)
    addresses = ",".join(f"127.0.0.1:{cluster.nodes[number].client_port}" for number in numbers)
    env = {"PAYLEDGER_NODES": addresses, **options.pop("env", {})}
    done = cluster.tool(*arguments, check=False, env=env, **options)
    assert done.returncode == status, (arguments, done.returncode, done.stdout, done.stderr)
    return done


class Cli:
    """payledger against some nodes of a cluster, with a currency and two accounts of its own."""

    def __init__(self, cluster, nodes=(1,)):
        self.cluster = cluster
        self.options = []
        for number in nodes:
            self.options += ["--node", f"127.0.0.1:{cluster.nodes[number].client_port}"]
        self.currency = fresh_currency()
        self.bank, self.alice = fresh("bank-"), fresh("alice-")

    def run(self, *words, status=DONE):
        done = self.cluster.tool(*words, *self.options, check=False)
        assert done.returncode == status, \
            f"{' '.join(words)}: status {done.returncode}, wanted {status}: " \
            f"{done.stdout}{done.stderr}"
        return done

    def json(self, *words):
        return json.loads(self.run(*words, "--json").stdout)

    def setup(self, scale=2):
        self.run("currency", "create", self.currency, str(scale))
        self.run("account", "open", self.bank, self.currency, "--overdraft", "unlimited")
        self.run("account", "open", self.alice, self.currency)
        return self

    def posted(self, account):
        return int(self.json("account", "get", account)["posted"])


def town(cluster):
    pay_tool(cluster, "currency", "create", "EUR", "2")
    pay_tool(cluster, "account", "open", "bank", "EUR", "--normal", "debit")
    for account in ("carol", "customer:7", "shop:1"):
        pay_tool(cluster, "account", "open", account, "EUR")
        pay_tool(cluster, "pay", "bank", account, "500.00 EUR")


class Batch(Cli):
    """A file of payments under a name of its own, edited between its runs."""

    def __init__(self, cluster, **options):
        super().__init__(cluster, **options)
        self.name = fresh("batch-")
        self.path = os.path.join(cluster.dir, self.name)

    def write(self, *lines, head=HEAD):
        with open(self.path, "w", encoding="utf-8") as file:
            file.write("".join(line + "\n" for line in ((head,) if head else ()) + lines))

    def send(self, *options, status=DONE):
        """Runs it; returns how many were posted, posted before, refused, refused before."""
        done = self.run("batch", self.path, "--name", self.name, *options, "--json", status=status)
        answer = json.loads(done.stdout)
        assert answer["unknown"] == answer["unsent"] == 0, done.stdout
        return tuple(answer[name] for name in
                     ("posted", "posted_before", "refused", "refused_before"))

    def row(self, amount, debit=None, credit=None, tail=""):
        return f"{debit or self.bank},{credit or self.alice},{amount},{self.currency}{tail}"
