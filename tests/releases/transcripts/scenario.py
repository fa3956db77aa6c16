"""The steps that are recorded of a release. A transcript keeps its own copy of them."""
import json
import os
import pathlib
import re
import shlex
import subprocess

JSON = {"Content-Type": "application/json"}
INFO = '{"jsonrpc":"2.0","id":1,"method":"ledger.info"}'
PAY = {"debit": "bank", "credit": "alice", "amount": "1"}
LEG = {"debit": "alice", "credit": "shop", "amount": "999999"}

# Changes to a valid payment.
PAYMENTS = {
    "plain": {}, "unknown field": {"colour": 1}, "bad id": {"id": "7"},
    "nil id": {"id": "00000000-0000-0000-0000-000000000000"}, "number": {"amount": 1},
    "zero": {"amount": "0"}, "leading zero": {"amount": "01"}, "negative": {"amount": "-1"},
    "amount 2^112 - 1": {"credit": "shop", "amount": str(2 ** 112 - 1)},
    "amount 2^126": {"amount": str(2 ** 126)}, "no account": {"credit": "nobody"},
    "bad account": {"credit": "a b"}, "same account": {"credit": "bank"},
    "other currency": {"currency": "USD"}, "no funds": LEG, "both forms": {"legs": [LEG]},
    "expired": {"valid_until": "2001-01-01T00:00:00Z"}, "bad time": {"valid_until": "today"},
    "late time": {"effective_at": "2261-12-31T23:59:59.5Z"},
    "time with bad offset": {"effective_at": "2026-01-01T00:00:00+24:00"},
    "metadata": {"metadata": {"a": [1.5, None, "\u00e9\t"]}}, "empty metadata": {"metadata": {}},
    "long metadata": {"metadata": {"a": "x" * 4096}}, "reference": {"reference": "order 7"},
    "reference again": {"reference": "order 7"}, "long reference": {"reference": "x" * 129},
}
REFERENCES = {"tab": "a\tb", "selector": "\u2764\ufe0f", "decomposed": "cafe\u0301",
              "trailing space": "c ", "line break": "d\ne"}
TEXTS = {"malformed": "{", "no version": '{"id":1,"method":"ledger.info"}', "empty array": "[]",
         "duplicate key": '{"jsonrpc":"2.0","id":1,"method":"ledger.info","params":{"a":1,"a":1}}',
         "too deep": '{"jsonrpc":"2.0","id":1,"method":"x","params":' + "[" * 20 + "]" * 20 + "}",
         "string id": '{"jsonrpc":"2.0","id":"a","method":"ledger.info"}'}
CALLS = [("no.such", {}), ("currency.create", {"code": "EUR", "scale": 3}),
         ("currency.create", {"code": "eur", "scale": 2}),
         ("account.open", {"id": "x", "currency": "XXX"}), ("account.open", {"id": "x"}),
         ("account.get", {"id": "nobody"}), ("account.get", {"id": "bank", "min_seq": 1}),
         ("account.get", {"id": "bank", "stale": True, "min_seq": 1}),
         ("account.list", {"limit": 1001}), ("account.list", {"cursor": "x"}),
         ("payment.list", {"account": "nobody"}),
         ("payment.batch", {"mode": "atomic", "items": []}),
         ("ledger.totals", {}), ("ledger.info", {})]

FILES = {
    "a.csv": "debit,credit,amount,currency,reference\nbank,alice,1.00,EUR,one\n"
             "shop,alice,900.00,EUR,two\n",
    "dated.csv": "debit,credit,amount,currency,effective_at\nbank,shop,2.00,EUR,01/02/2020\n",
    "b.jsonl": json.dumps({"id": "00000000-0000-4000-8000-0000000000b1", **PAY}) + "\n",
}
CONFIG = """cluster = "other"
data = "{name}"
workers = {0}  session_requests = {1}  request_timeout_ms = {2}  map_mb = {3}  disk_reserve_mb = {4}
origins = {{ "https://shop.example" }}  insecure_open = true  log = "warn"  {more}
node 1 {{ peer = "127.0.0.1:7101"  client = "127.0.0.1:2346"
         peer_listen = "127.0.0.1:7102"  client_listen = "127.0.0.1:2347" }}
tls {{ ca = "pki/ca.pem"  cert = "pki/node{{id}}.pem"  key = "pki/node{{id}}.key"  clients = true }}
raft {{ heartbeat_ms = {5}  election_timeout_ms = {6}  snapshot_mb = {7}  snapshot_trailing = {8}
       copy_hold_mb = {9}{raft} }}
"""
BOUNDS = {"least": (1, 1, 100, 16, 0, 5, 50, 1, 1, 64),
          "most": (64, 1024, 60000, 65536, 1048576, 10000, 600000, 1024, 1048576, 65536),
          "wrong": (0, 1, 100, 16, 0, 5, 50, 1, 1, 64)}

ID = "--id 00000000-0000-4000-8000-0000000000"
BENCH = "payledger bench --json --seconds 1 --accounts 4 --connections 1 --rate 50 --mix 1:1"
CREDIT = "--main card --pays shop --expires 2200-01-01 --expires-to bank"
COMMANDS = f"""
payledger currency create EUR 2 --json
payledger currency create USD 2 --json
payledger account open bank EUR --normal debit --overdraft unlimited --json
payledger account open alice EUR --json
payledger account open shop EUR --overdraft 5 --json
payledger pay bank alice 100 EUR {ID}a1 --reference first --metadata '{{"n":1}}' --json
payledger pay bank alice '100.00 EUR' {ID}a1 --reference first --metadata '{{"n":1}}' --json
payledger pay alice shop 19.99 EUR {ID}a2 --json
payledger pay alice shop 500.00 EUR {ID}a3 --json
payledger pay alice shop 0.001 EUR
payledger batch a.csv --name may --json
payledger batch a.csv --name may --chunk 1 --json
payledger batch a.csv
payledger batch b.jsonl --atomic --json
payledger currency list --json
payledger account get alice --stale --json
payledger account get nobody --json
payledger account list --limit 2 --json
payledger history shop --json
payledger totals --json
payledger call ledger.info --json
payledger status --json
payledger totals --node $CLOSED --timeout 200 --json
payledger no-such-command
payledger --version
payledger pki init --dir more --nodes 3 --host 2=ledger2.example
payledger pki init --dir more --nodes 3
payledgerd --version
payledgerd no-such-command
payledgerd start --config missing.conf --node 1
payledgerd start --config least.conf --node 1
payledgerd format --config least.conf --node 1
payledgerd format --config least.conf --node 1
payledgerd format --config most.conf --node 1
payledgerd format --config wrong.conf --node 1
"""
MORE_COMMANDS = f"""
payledger reserve alice shop 5.00 EUR --for 1h {ID}c1 --json
payledger holds --json
payledger capture-all 00000000-0000-4000-8000-0000000000c1 {ID}c2 --json
payledger refund-all first {ID}c3 --json
payledger refund-amount 00000000-0000-4000-8000-0000000000a2 1.00 EUR {ID}c4 --json
payledger payment get first --json
payledger account freeze shop --json
payledger account unfreeze shop --json
payledger statement shop --json
payledger statement shop --csv
payledger events --from 0 --limit 8
payledger user create app --role pay --accounts alice --json
payledger key create app --json
payledger user list --json
payledger mandate list --json
payledger rule list --json
payledger waiting --json
payledgerd test --config least.conf --node 1
payledgerd backup --config cluster.conf --node 1 --to backup
payledgerd check --from backup
{BENCH} --to leader --verify 10
payledger pay alice shop 1.00 EUR --dry-run --json
payledger pay alice shop 1.00 EUR --up-to --if-min alice=1.00 {ID}d1 --json
payledger pay alice shop 1.00 EUR --if-min alice=1000.00 {ID}d2 --json
payledger pay alice shop 2.00 EUR --split bank=10% {ID}d3 --json
payledger refund-amount 00000000-0000-4000-8000-0000000000d3 1.00 EUR {ID}d4 --json
payledger reserve alice shop 5.00 EUR --for 1h {ID}d5 --json
payledger reserve-more 00000000-0000-4000-8000-0000000000d5 1.00 EUR {ID}d6 --json
payledger capture-amount 00000000-0000-4000-8000-0000000000d5 1.00 EUR --keep {ID}d7 --json
payledger release 00000000-0000-4000-8000-0000000000d5 {ID}d8 --json
payledger account update shop --metadata '{{"tier":1}}' --json
payledger account list --prefix s --csv
payledger totals --prefix a --json
payledger batch a.csv --name july --dry-run --json
payledger cluster upgrade --json
payledger completion bash
payledgerd check --from backup --full
payledgerd restore --config most.conf --node 1 --from backup
payledgerd import --from missing.jsonl --to imported
payledger refund-all 00000000-0000-4000-8000-0000000000d5 --all-captures {ID}e1 --json
payledger pay alice shop 1.00 EUR --effective-at 2020-01-15 --reference dated {ID}e2 --json
payledger payment list --reference-prefix dat --json
payledger period close 2020-01 --json
payledger pay alice shop 1.00 EUR --effective-at 2020-01-16 {ID}e3 --json
payledger statement shop --month 2020-01 --effective --csv
payledger account list --at 2020-01-31 --effective --csv
payledger totals --prefix s --at 2020-01-31 --effective --json
payledger totals --at 2200-01-01 --final --json
payledger period reopen 2020-01 --json
payledger period window 3d --json
payledger period show --json
payledger account update alice --tier gold --json
payledger rule create cap --debit alice --max '9.00 EUR' --per total --tier gold --restores --json
payledger user update app --may freeze,tier --json
payledger erase --payment first --dry-run --json
payledger erase --payment first --yes --json
payledger payment get 00000000-0000-4000-8000-0000000000a1 --json
payledgerd rebuild --config cluster.conf --node 1
payledger period window off --json
payledger period zone +01:00 --json
payledger period future 30d --json
payledger call period.get --json
payledger pay bank shop 1.00 EUR --effective-at 15.02.2020 {ID}f1 --json
payledger pay bank shop 1.00 EUR --effective-at 2200-01-01 {ID}f2 --json
payledger pay bank shop 1.00 EUR --effective-at 01/02/2020 {ID}f3 --json
payledger trial-balance --month 2020-02 --json
payledger trial-balance --year 2020 --group s --csv
payledger account list --month 2020-02 --effective --csv
payledger batch dated.csv --name august --date-order dmy --json
payledger user update app --may period --json
payledger rule create day --debit shop --max '9.00 EUR' --per day --restores-unapproved --json
payledger erase --payment dated --related --dry-run --json
payledger period zone off --json
payledgerd proceed --config cluster.conf --node 1 --without 2
payledger account open card EUR --json
payledger account open card:bonus EUR {CREDIT} --json
payledger account update card:bonus --expires 2199-01-01 --json
payledger pay bank card:bonus 5.00 EUR {ID}91 --json
payledger rule create card --debit card --max '9.00 EUR' --per total --counts-forced --json
payledger rule update card --max '8.00 EUR' --json
payledger mandate create app --id app:card --debit card --max '1.00 EUR' --per payment --json
payledger mandate update app:card --max '2.00 EUR' --json
payledger user update app --may force_pay,expire --json
payledger pay card shop 1.00 EUR --use-expiring {ID}92 --json
payledger reserve card shop '3.00 EUR' --use-expiring --for 1h --reference fuel {ID}93 --json
payledger lower fuel '1.00 EUR' {ID}94 --json
payledger capture-amount fuel '6.00 EUR' --force {ID}95 --json
payledger pay card shop 2.00 EUR --force {ID}96 --json
payledger pay card:bonus shop 2.00 EUR --force {ID}97 --json
payledger payment get fuel --json
payledger account get card --json
payledger account list --main card --json
payledger period date-expiries on --json
payledger user update app --may rate --json
payledger reserve card shop '4.00 EUR' --force --for 1h --reference advice {ID}81 --json
payledger statement card --with-expiring --with-metadata --json
payledger period date-expiries off --json
payledgerd backup --config cluster.conf --node 1 --to backup --merge
payledgerd check --from backup --record-failure-only
"""
# Requests that lack a value, on a ledger of their own.
OMISSIONS_SETUP = f"""
payledger currency create EUR 2
payledger account open bank EUR --overdraft unlimited
payledger account open alice EUR
payledger user create ann --role read
payledger user create bob --role read
payledger pay bank alice '9.00 EUR' {ID}01
payledger reserve bank alice '9.00 EUR' {ID}02
payledger rule create big --debit bank --max '90.00 EUR' --per day
payledger mandate create bob --id bob:all --debit bank --max '90.00 EUR' --per day
"""
LIMIT = {"debit": "alice", "currency": "EUR", "max": "100"}
OMISSIONS = {
    "null amount": ("payment.create", {"refund": ID[5:] + "01", "amount": None}),
    "null amounts": ("payment.create", {"capture": ID[5:] + "02", "amounts": None}),
    **{f"null {name}": ("payment.create", {**PAY, name: None})
       for name in ("hold_seconds", "use_expiring", "up_to", "conditions", "valid_until")},
    "null total": ("payment.create", {**LEG, "credit": "bank", "up_to": True, "total": None}),
    "null min": ("payment.create",
                 {**PAY, "conditions": [{"account": "alice", "min": None, "max": "9999"}]}),
    "null reference": ("payment.create", {**PAY, "reference": None, "total": None}),
    "null state": ("account.update", {"id": "alice", "state": None, "tier": "gold"}),
    "null frozen": ("user.update", {"id": "ann", "frozen": None, "rate": 5}),
    "null counts_forced": ("rule.update", {"id": "big", "max": "9", "counts_forced": None}),
    "null closed_before": ("period.set", {"closed_before": None, "window_seconds": 60}),
    "null accounts": ("user.create", {"id": "cy", "role": "read", "accounts": None}),
    "null until": ("key.create", {"user": "ann", "fingerprint": "2" * 64, "until": None}),
    "null max": ("mandate.create", {"id": "a", "holder": "ann", "debit": "alice", "max": None}),
    "no role": ("user.create", {"id": "di"}),
    "no max": ("mandate.create", {"id": "b", "holder": "ann", "debit": "alice"}),
    "per without max": ("mandate.create",
                        {"id": "c", "holder": "ann", "debit": "alice", "per": "payment"}),
    "no per of a mandate": ("mandate.create", {"id": "d", "holder": "ann", **LIMIT}),
    "no per of a rule": ("rule.create", {"id": "e", **LIMIT}),
    "no need": ("rule.create", {"id": "f", **LIMIT, "per": "day", "approvers": ["ann", "bob"]}),
    "future seq": ("account.get", {"id": "alice", "at": 1798761600}),
}
OMITTING_COMMANDS = """
payledger mandate create ann --id ann:all --debit bank --json
payledger rule create g --debit alice --max '1.00 EUR' --json
payledger rule create h --debit alice --max '1.00 EUR' --per day --approvers ann,bob --json
payledger account get alice --at 1798761600 --json
"""


def uuid(number):
    return f"00000000-0000-4000-8000-{number:012}"


def call(name, method, params):
    return {"rpc": {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}, "name": name}


def commands(text):
    seen = []
    for line in filter(None, text.splitlines()):
        words = shlex.split(line)
        name = line.replace(BENCH, "payledger bench")
        step = {"run": words, "name": name + " (again)" * seen.count(line)}
        seen.append(line)
        forms = {"--json": "json", "--csv": "csv", "events": "json"}
        step.update({"stdout": form for word, form in forms.items() if word in words})
        yield {**step, "measures": True} if words[1] in ("bench", "status") else step


def preparations(text):
    """The commands with which a page sets up the accounts of its next request."""
    pattern = r"^\$ (?:for name in (.*); do )?(payledger .*) >/dev/null"
    for names, line in re.findall(pattern, text, re.M):
        for name in names.split() or [""]:
            yield from commands(line.replace("$name", name))


def documented(checkout):
    """The requests of the release's protocol page, which build on one another."""
    docs = pathlib.Path(checkout, "docs")
    methods = docs / "reference" / "methods"
    index = (methods / "README.md").read_text("utf-8")
    names = re.findall(r"^\d+\. \[.*\]\((.+)\)$", index, re.M)
    pages = [docs / "reference" / "protocol.md", *(methods / name for name in names)]
    parts = re.split(r"(?s)```json request\n(.*?)\n```",
                     "".join(page.read_text("utf-8") for page in pages))
    for number, (before, text) in enumerate(zip(parts[::2], parts[1::2]), 1):
        yield from preparations(before)
        method = re.search(r'"method": ?"([^"]*)"', text)
        name = method.group(1) if method else ""
        # Subscriptions and logins need a WebSocket, changes of members need more nodes.
        if not re.search(r"subscribe|session\.|discover|cluster\.(add|remove|lead)", name):
            yield {"rpc": text, "name": f"example {number} {name}",
                   "measures": name in ("cluster.status", "cluster.clock", "cluster.clients")}


def requests():
    yield from ({"rpc": text, "name": name} for name, text in TEXTS.items())
    yield from (call(f"{method} {json.dumps(params)}", method, params) for method, params in CALLS)
    changes = {**PAYMENTS, **{f"reference with {name}": {"reference": text}
                              for name, text in REFERENCES.items()}}
    for number, (name, change) in enumerate(changes.items(), 1000):
        step = call(f"pay: {name}", "payment.create", {"id": uuid(number), **PAY, **change})
        yield step
        if name in ("plain", "no funds", "late time") or "metadata" in name or "reference" in name:
            yield call(f"get: {name}", "payment.get", {"id": uuid(number)})
    for number, mode in enumerate(("independent", "atomic"), 1):
        items = [{"id": uuid(2000 + number), **PAY}, {"id": uuid(3000 + number), **LEG}]
        yield call(f"batch: {mode}", "payment.batch", {"mode": mode, "items": items})
    yield call("pay: amount 2^112", "payment.create",
               {"id": uuid(4000), **PAY, "amount": str(2 ** 112)})


def omissions():
    yield {"cluster": "new", "name": "cluster for the omissions"}
    yield from ({**step, "name": f"omissions: {step['name']}"}
                for step in commands(OMISSIONS_SETUP))
    for number, (name, (method, params)) in enumerate(OMISSIONS.items(), 5000):
        yield call(f"omissions: {name}", method,
                   {"id": uuid(number), **params} if method == "payment.create" else params)
    yield from commands(OMITTING_COMMANDS)
    yield {"http": "POST /v1", "name": "omissions: proxy without a key", "body": INFO,
           "headers": {**JSON, "X-Forwarded-For": "192.0.2.1"}}


def routes():
    paths = ["/", "/metrics", "/livez", "/readyz", "/v1", "/nowhere"]
    yield from ({"http": f"GET {path}", "name": f"GET {path}"} for path in paths)
    yield {"http": "PUT /v1", "name": "PUT"}
    posts = {"request": (INFO, JSON), "notification": (INFO.replace('"id":1,', ""), JSON),
             "content type": (INFO, {"Content-Type": "text/plain"}),
             "origin": (INFO, {**JSON, "Origin": "https://elsewhere.example"})}
    for name, (body, headers) in posts.items():
        yield {"http": "POST /v1", "name": f"POST: {name}", "body": body, "headers": headers}
    yield {"websocket": json.loads(INFO), "name": "WebSocket", "messages": 1}
    request = call("", "event.subscribe", {"from": 0})["rpc"]
    yield {"websocket": request, "name": "subscription", "messages": 1}


def flags(build):
    text = subprocess.run([os.path.join(build, "payledger"), "--help"], capture_output=True,
                          text=True, check=True).stdout
    # The names of the commands fill 16 columns.
    names = [line[12:28].split() for line in text.splitlines() if line.startswith("  payledger ")]
    for words in [["payledgerd"]] + [["payledger", *name] for name in names if name[0] != "help"]:
        yield {"flags": words, "name": "flags of " + " ".join(words)}


def steps(checkout, build):
    yield {"cluster": "new", "name": "cluster for the examples"}
    yield from documented(checkout)
    yield from omissions()
    yield {"cluster": "new", "name": "cluster for the commands"}
    more = (f'log_format = "json"  log_requests = 0  admin = "{"1" * 64}"  confirm_results = true'
            "  cached_accounts = 8  preferred_leader = 1")
    raft = "  snapshot_seconds = 60  peer_wait_seconds = 0"
    configs = {f"{name}.conf": CONFIG.format(*numbers, name=name, more=more, raft=raft)
               for name, numbers in BOUNDS.items()}
    for name, text in {**FILES, **configs}.items():
        yield {"write": name, "name": name, "text": text}
    yield from commands(COMMANDS)
    yield from routes()
    yield from requests()
    yield from commands(MORE_COMMANDS)
    yield {"metrics": "all", "name": "metrics"}
    yield {"methods": "all", "name": "methods"}
    yield from flags(build)
    yield {"stop": "SIGTERM", "name": "stop"}
    yield from commands("payledgerd check --config cluster.conf --node 1")
