"""What the tests of earlier releases share: their programs, a history that uses every command and
refusal of a release, and the answers that a ledger with this history must give for ever."""
import asyncio
import json
import os
import pathlib
import subprocess
import sys
import tarfile

from client import leg, legs_payment, payment
from harness import TREE, Skip

FIRST, SECOND, THIRD, FOURTH = "ce315c18", "beb403e3", "75058d70", "c8ce1963"
FIFTH, SIXTH, SEVENTH, EIGHTH = "4afd7926", "39622711", "57ecea50", "b9dde93b"
NINTH, TENTH = "5e21c8a8", "c0f4f108"
DATA, TRY_AGAIN, CONFIG = 65, 75, 78  # exit statuses
ARCHIVES = pathlib.Path(TREE, "tests", "releases", "data")
CASES = ARCHIVES / "cases"
LIBRARIES = pathlib.Path(TREE, "tests", "releases", "libraries")
PENDING_MADE_S = 4131302400  # 2100-12-01, so that the archived pending payment has not expired
# The first release accepted amounts below 2^126. Later ones accept new amounts below 2^112.
HUGE = 2 ** 124
# A decomposed letter, the same letter composed, an emoji selector, a tab, and a trailing space.
ODD_REFERENCES = ["cafe\u0301", "caf\u00e9", "\u2764\ufe0f", "a\tb", "padded "]


def release_build(commit):
    build = os.path.join(TREE, "build", "releases", commit)
    if not os.access(os.path.join(build, "payledgerd"), os.X_OK):
        raise Skip(f"there is no build/releases/{commit}: scripts/build-release {commit}")
    return build


def unpacked(run, commit, nodes, **options):
    """A cluster without data directories, the directory with the archive's files, its answers."""
    cluster = run.cluster(nodes=nodes, **options)
    cluster.make_pki()
    cluster.write_config()
    old = pathlib.Path(cluster.dir, "old")
    with tarfile.open(ARCHIVES / f"{commit}.tar.xz") as tar:
        tar.extractall(old)
    return cluster, old, json.loads((old / "answers.json").read_text())


def in_place(run, commit, **options):
    """Three stopped nodes with the directories of a release after the first, and its answers."""
    cluster, old, answers = unpacked(run, commit, 3, **options)
    (old / "data").rename(pathlib.Path(cluster.dir, "data"))
    for number in cluster.nodes:
        cluster.vouch(number, check=True)
    return cluster, answers


def extract_case(name, directory):
    """Unpacks an archive of tests/releases/data/make-case, and returns its facts."""
    with tarfile.open(CASES / f"{name}.tar.xz") as tar:
        tar.extractall(directory)
    return json.loads(pathlib.Path(directory, "facts.json").read_text())


def case_cluster(run, name, nodes, **options):
    """A stopped cluster with the files of such an archive, and its facts."""
    cluster = run.cluster(nodes=nodes, **options)
    cluster.make_pki()
    cluster.write_config()
    facts = extract_case(name, cluster.dir)
    for number in cluster.nodes:
        if os.path.exists(cluster.data_dir(number)):
            cluster.vouch(number, check=True)
    return cluster, facts


def daemon(cluster, verb, *more, node=1, status=0):
    done = cluster.daemon(verb, "--config", cluster.config, "--node", str(node), *map(str, more))
    assert done.returncode == status, f"{verb}: {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def take_over(cluster, source, **options):
    return daemon(cluster, "restore", "--from", source, "--accept-loss", **options)


def pay(*arguments, **more):
    return "payment.create", payment(*arguments, **more)


def batch(mode, *items):
    return "payment.batch", {"mode": mode, "items": list(items)}


def account(name, currency, **more):
    return "account.open", {"id": name, "currency": currency, **more}


def common_history(tag):
    """Requests that every release accepts. Two histories with different tags can share a ledger."""
    eur, usd = f"EUR{tag}", f"USD{tag}"
    bank, alice, shop, cash, dollars = (f"{name}:{tag}" for name in
                                        ("bank", "alice", "shop", "cash", "dollars"))
    posted, refused = payment(bank, alice, 10000), payment(alice, shop, 10 ** 9)
    return [
        ("currency.create", {"code": eur, "scale": 2}),
        ("currency.create", {"code": usd, "scale": 0}),
        account(bank, eur, overdraft="unlimited"), account(alice, eur),
        account(shop, eur, overdraft="500"), account(cash, eur, normal="debit"),
        account(dollars, usd, overdraft="unlimited"),
        ("payment.create", posted), ("payment.create", refused),
        pay(cash, alice, 70), pay(alice, cash, 71), pay(shop, alice, 500), pay(shop, alice, 1),
        pay(alice, shop, 1999, currency=eur, reference=f"invoice {tag}",
            effective_at="2020-02-29T12:00:00.5Z", valid_until="2200-01-01T00:00:00Z",
            metadata={"note": "caf\u00e9", "list": [1, 2.5, None], "deep": {"a": {}}}),
        pay(alice, shop, 5, reference=f"invoice {tag}"),
        pay(alice, shop, 5, valid_until="2001-01-01T00:00:00Z", reference=f"late {tag}"),
        pay(alice, "nobody", 5), pay("nobody", alice, 5), pay(alice, alice, 5),
        pay(alice, dollars, 5), pay(alice, shop, 5, currency=usd),
        pay(alice, shop, 5, currency="NONE"),
        ("payment.create", legs_payment(leg(alice, shop, 9000), leg(bank, alice, 8000),
                                        leg(shop, bank, 30, currency=eur))),
        ("payment.create", legs_payment(leg(bank, shop, 1), leg(alice, shop, 10 ** 6))),
        ("payment.create", legs_payment(*[leg(bank, shop, i + 1) for i in range(64)])),
        batch("independent", *[payment(bank, shop, i + 1) for i in range(20)],
              payment(alice, "nobody", 1)),
        batch("atomic", payment(bank, alice, 10 ** 5), payment(alice, shop, 10 ** 5)),
        # The third item lacks funds only because of the second.
        batch("atomic", payment(bank, alice, 7), payment(alice, shop, 7000),
              payment(alice, shop, 7000), payment(bank, shop, 1, reference=f"free {tag}")),
        batch("atomic", payment(bank, shop, 1, reference=f"twice {tag}"),
              payment(bank, shop, 2, reference=f"twice {tag}")),
        batch("atomic", payment(bank, shop, 3), refused),
        batch("atomic", posted, payment(bank, shop, 4)),
    ]


def first_history(tag):
    """Also what only the first release accepted."""
    code, mint, vault, credit = f"BIG{tag}", f"mint:{tag}", f"vault:{tag}", f"credit:{tag}"
    return [
        *common_history(tag),
        ("currency.create", {"code": code, "scale": 18}),
        account(mint, code, overdraft="unlimited"), account(vault, code),
        account(credit, code, overdraft=str(2 ** 126 - 1)),
        pay(mint, vault, HUGE, reference=f"huge {tag}"), pay(credit, vault, HUGE + 1),
        pay(vault, mint, 2 * HUGE - 5), pay(vault, mint, 7),
        # The gross total of the currency would reach 2^126, although no balance would.
        pay(mint, vault, 4), pay(mint, vault, 2 ** 126 - 1),
        ("payment.create", legs_payment(leg(mint, vault, 1), leg(mint, "nobody", 2 ** 125))),
        batch("atomic", payment(mint, vault, 2), payment(mint, vault, 2),
              payment(mint, vault, HUGE)),
        *[pay(f"bank:{tag}", f"shop:{tag}", 1, reference=tag + text) for text in ODD_REFERENCES],
    ]


def pending_history(fingerprint):
    """Under release 0.5.0 the last request waits for the approver with this key, and holds 500 of
    an empty expiring account."""
    return [
        ("currency.create", {"code": "EUR", "scale": 2}),
        *[account(name, "EUR") for name in ("acme", "revenue", "unused")],
        account("acme:pack", "EUR", main="acme", pays="*", expires_at="2101-01-01T00:00:00Z",
                expires_to="unused"),
        ("user.create", {"id": "anna", "role": "read", "fingerprint": fingerprint}),
        ("rule.create", {"id": "big", "debit": "acme", "currency": "EUR", "max": "1000",
                         "per": "payment", "approvers": ["anna"], "within_seconds": 60 * 86400}),
        ("payment.create", legs_payment(leg("acme", "acme:pack", 2000),
                                        leg("acme:pack", "revenue", 500),
                                        force=True, reference="chain"))]


async def send_all(client, requests):
    """Sends the requests without waiting in between, so that they take only milliseconds."""
    replies = await asyncio.gather(*[await client.send(*request) for request in requests])
    for request, reply in zip(requests, replies):
        assert "result" in reply or reply["error"]["data"]["recorded"], (request, reply)
    return replies


def payments_of(requests):
    for method, params in requests:
        if method == "payment.create":
            yield params
        elif method == "payment.batch":
            yield from params["items"]


def questions_about(requests):
    """Every read, and a retry of every request that has an id. None of them changes the ledger."""
    retried = ("currency.create", "account.open", "payment.create", "payment.batch")
    asked = [request for request in requests if request[0] in retried]
    asked += [("payment.get", {"id": params["id"]}) for params in payments_of(requests)]
    for method, params in requests:
        if method == "account.open":
            asked += [("account.get", {"id": params["id"]}),
                      ("payment.list", {"account": params["id"], "limit": 1000})]
    return [*asked, ("currency.list", {}), ("account.list", {"limit": 1000}),
            ("ledger.totals", {}), ("ledger.info", {})]


def lasting(method, reply):
    """The reply without the term and time of the state that was read, which move on."""
    part = reply.get("result") or reply["error"]["data"]
    is_record = method in ("payment.get", "payment.create", "account.open", "currency.create")
    if not is_record or part.get("recorded") is False:
        for name in ("term", "time", "digest", "cluster_id"):
            part.pop(name, None)
    return {name: reply[name] for name in ("result", "error") if name in reply}


async def answers_to(client, questions):
    return [[method, params, lasting(method, await client.reply(method, params))]
            for method, params in questions]


async def outcomes(client, requests):
    """Sends the requests. Returns the answers about them that later payments do not change."""
    await send_all(client, requests)
    questions = [question for question in questions_about(requests)
                 if question[0] in ("payment.create", "payment.get")]
    return [(method, params, reply) for method, params, reply in await answers_to(client, questions)
            if "result" in reply or reply["error"]["data"]["recorded"]]


def difference(new, old, path=""):
    """Where the new answer does not say all that the old one said. It may say more, and word its
    messages differently."""
    if isinstance(old, dict) and isinstance(new, dict):
        found = (difference(new.get(name), old[name], f"{path}.{name}")
                 for name in old if name != "message")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        found = (difference(*pair, f"{path}[{i}]") for i, pair in enumerate(zip(new, old)))
    else:
        return None if new == old else f"{path} is {new!r:.300}, and was {old!r:.300}"
    return next(filter(None, found), None)


async def check_answers(client, answers):
    assert len(answers) > 50
    wrong = []
    for method, params, old in answers:
        new = await client.reply(method, params)
        if found := difference(new, old):
            wrong.append(f"{method} {params!r:.200}: {found}: {new!r:.300}")
    assert not wrong, f"{len(wrong)} of {len(answers)} answers differ:\n" + "\n".join(wrong[:5])
    await check_effective_balances(client)


async def check_effective_balances(client):
    """The balances by effective time equal the sums of the stored payments."""
    pages = [await client.call("event.list", {"types": ["payment.posted"], "limit": 1000})]
    while not pages[-1]["end"]:
        pages.append(await client.call("event.list", {
            "types": ["payment.posted"], "limit": 1000, "cursor": pages[-1]["cursor"]}))
    events = [event for page in pages for event in page["events"]]
    for before, any_money in (("2020-02-29T12:00:00", False), ("2020-02-29T12:15:00", True),
                              ("2200-01-01T00:00:00", True)):
        legs = [one for event in events if event.get("effective_at", event["time"]) < before
                for one in event["legs"]]
        assert bool(legs) == any_money, before
        listed = await client.call("account.list", {"effective_before": before + "Z",
                                                    "at": pages[-1]["seq"], "limit": 1000})
        for one in listed["accounts"]:
            net = sum(int(part["amount"]) * ((part["credit"] == one["id"])
                                             - (part["debit"] == one["id"])) for part in legs)
            assert int(one["posted"]) == (net if one["normal"] == "credit" else -net), (before, one)


async def check_odd_references(client):
    """What the second release answered at level 1."""
    final = {"number": -32602, "retryable": False, "recorded": False}
    for text in set(ODD_REFERENCES) - {"caf\u00e9"}:
        odd, plain = payment("bank:A", "shop:A", 1, reference=text), payment("bank:A", "shop:A", 1)
        await client.refused("payment.create", odd, "field_invalid", param="reference", **final)
        await client.refused(*batch("atomic", plain, odd), "field_invalid",
                             param="items[1].reference", **final)
        rejected, posted = (await client.call(*batch("independent", odd, plain)))["results"]
        assert rejected["error"]["data"] == {
            "code": "field_invalid", "param": "items[0].reference", "retryable": False,
            "recorded": False}, rejected
        assert posted["result"]["replayed"] is False, posted
        method, params = batch("independent", plain, odd)
        brief = await client.call(method, {**params, "results": "refused"})
        assert [row["index"] for row in brief["refused"]] == [1] and brief["posted"] == 1, brief
        await client.refused("payment.get", {"id": odd["id"]}, "not_found")


def library_interfaces(checkout):
    """{name: {"has": [...], "needs": [...]}} of all libraries: see tests/releases/libraries/."""
    subprocess.run([os.path.join(TREE, "sdk", "prepare")], check=True)
    found = {}
    for language, *program, script in (("python", sys.executable, "describe.py"),
                                       ("typescript", "node", "describe.mjs"),
                                       ("go", "go", "run", "describe.go"),
                                       ("java", sys.executable, "describe_java.py")):
        done = subprocess.run(
            [*program, LIBRARIES / script, os.path.join(checkout, "sdk", language)],
            env=dict(os.environ, GOCACHE=os.path.join(TREE, "build", "go-cache")),
            stdout=subprocess.PIPE, check=True)
        found.update({f"{language} {name}": facts
                      for name, facts in json.loads(done.stdout).items()})
    return found
