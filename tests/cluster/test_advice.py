"""A newcomer's typical mistakes are answered with advice."""
import json
import subprocess

from client import new_id, payment
from harness import case

USAGE = 2
DAEMON_USAGE = 64


def error_of(cluster, method, params, member="params"):
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, member: params})
    text = cluster.http(1, "POST", "/v1", body, {"Content-Type": "application/json"})[2]
    error = json.loads(text)["error"]
    return error["data"]["code"], error["message"]


def usage_error(cluster, *words):
    done = cluster.tool(*words, check=False)
    assert (done.returncode, done.stdout) == (USAGE, ""), done
    return done.stderr


@case()
async def mistyped_methods_and_fields(run):
    cluster = await run.common(nodes=1)
    for typed, meant in (("payments.create", "payment.create"), ("acuont.get", "account.get"),
                         ("Payment_get", "payment.get")):
        assert error_of(cluster, typed, {}) == \
            ("method_not_found", f"unknown method; did you mean '{meant}'?")
    for typed in ("transfer", "", "payment.create" * 100):
        assert "rpc.discover lists" in error_of(cluster, typed, {})[1]
    assert error_of(cluster, "payment.create", {"id": new_id(), "amuont": "1"}) == \
        ("unknown_field", "amuont: unknown field; did you mean 'amount'?")
    assert error_of(cluster, "payment.create", {"colour": 1})[1] == \
        "colour: unknown field; put your own data in `metadata`"
    for params in ({"from": "a"}, {"to": "b"}, {"id": new_id(), "legs": [{"from": "a"}]}):
        assert error_of(cluster, "payment.create", params)[1].endswith("to that in `credit`")
    status, _, text = cluster.http(1, "POST", "/", "{}")
    assert status == 405 and b"/v1" in text, text
    assert "metadata" not in usage_error(cluster, "pay", "--from", "a")
    assert "did you mean 'params'?" in error_of(cluster, "account.get", {}, member="param")[1]
    assert "go in `params`" in error_of(cluster, "account.get", "shop", member="account")[1]


@case()
async def mistyped_commands_and_options(run):
    cluster = run.cluster()
    for words, meant in ((("staus",), "status"), (("refunds", "order-1"), "payment get"),
                         (("key", "list"), "user list"), (("approval", "list"), "waiting"),
                         (("accounts", "list"), "account list"), (("help", "histroy"), "history"),
                         (("pay", "--refrence=1"), "--reference"), (("totals", "--jsn"), "--json")):
        assert f"did you mean '{meant}'?" in usage_error(cluster, *words)
    for words in (("account", "make"), ("acount", "open")):
        assert "payledger account open" in usage_error(cluster, *words)
    assert "cluster upgrade" not in usage_error(cluster, "cluster", "status")
    assert "all commands of this group:\n  payledger key" in usage_error(cluster, "key", "rotate")
    for words in ("frobnicate", "node revoke", "key and", "pki revok", "eraes", "access create",
                  "account delete", "account dilate", "user remove", "refund-al", "refnd",
                  "approved", "rejected", "reset", "released", "reverse", "account clone"):
        assert "did you mean" not in usage_error(cluster, *words.split()), words
    for tried, meant in (("key revoke", "key end"), ("account create", "account open"),
                         ("user add", "user create"), ("account show", "account get"),
                         ("rule delete", "rule end"), ("cluster add", "cluster add")):
        assert usage_error(cluster, *tried.split()).startswith(f"payledger {meant}: "), tried
        assert cluster.tool("help", *tried.split()).stdout.startswith(f"payledger {meant} ")
    for words in (("completion", "\x1b[2J"), ("help", "\x1b[2J"), ("--\x1b[2J",)):
        assert "?[2J" in usage_error(cluster, *words)
    done = cluster.tool("completion", "bash", env={"PAYLEDGER_NODES": "http://"})
    assert "_payledger_table" in done.stdout, done
    with open("/dev/full", "wb") as full:
        done = subprocess.run([run.binary("payledger"), "help", "--man"], stdout=full,
                              stderr=subprocess.PIPE, check=False)
    assert done.returncode == 2 and b"cannot write" in done.stderr, done
    for words, meant in ((("strat",), "start"), (("backup", "--confg", "x"), "--config"),
                         (("imprt",), "import"), (("import", "--form=x"), "--from"),
                         (("missing", "--nod", "x"), "--node"), (("dev", "--lisen"), "--listen")):
        done = cluster.daemon(*words)
        assert done.returncode == DAEMON_USAGE and f"did you mean '{meant}'?" in done.stderr, done


@case()
async def negative_amounts_and_ids_that_are_no_uuids(run):
    cluster = await run.common(nodes=1)
    for amount, code in (("-5", "amount_invalid"), (-5, "amount_not_string")):
        got, text = error_of(cluster, "payment.create", {**payment("a", "b", 1), "amount": amount})
        assert got == code and "negative: swap debit and credit" in text, (got, text)
    code, text = error_of(cluster, "payment.create", {**payment("a", "b", 1), "id": "order-17"})
    assert code == "id_invalid" and "UUID" in text and "`reference`" in text, (code, text)
    pay = ("pay", "--node", f"127.0.0.1:{cluster.nodes[1].client_port}", "a", "b")
    assert "swap the accounts" in usage_error(cluster, *pay, "-5.00 EUR")
    assert "goes in --reference" in usage_error(cluster, *pay, "5.00 EUR", "--id", "order-17")


@case()
async def a_request_in_a_file_is_rejected_with_its_cause(run):
    cluster = await run.common(nodes=1)
    large = '{"method": "payment.batch", "params": {"items": [' + "{}," * 2_000_000 + "{}]}}"
    for line, cause in ((large, "a request can have at most 4 MiB"),
                        ('{"method": "ledger.info", "params": {,}}', "(at byte 37)"),
                        ('{"method": "ledger.info"}', "line 1 is not a request")):
        done = cluster.tool("call", "--file", "-", "--node", cluster.url(1), stdin=line + "\n",
                            check=False)
        assert done.returncode == USAGE and cause in done.stderr, done.stderr


@case()
async def rest_paths(run):
    cluster = await run.common(nodes=1)
    for verb, path in (("GET", "/v1/accounts/x"), ("POST", "/payments")):
        status, _, text = cluster.http(1, verb, path)
        assert status == 404 and b"not REST: POST to /v1" in text, (status, text)
    example = json.loads(text.splitlines()[1])
    assert error_of(cluster, example["method"], {**example["params"], "id": new_id()})[0] == \
        "not_found"


@case()
async def a_missing_api_key(run):
    cluster = await run.started(nodes=1)
    node = ("--node", f"127.0.0.1:{cluster.nodes[1].client_port}")
    cluster.tool("access", "close", *node)
    code, text = error_of(cluster, "ledger.info", {})
    assert code == "login_required" and "Authorization: Bearer KEY" in text, (code, text)
    done = cluster.tool("totals", *node, check=False, env={"HOME": cluster.data_dir(1)})
    assert done.returncode == 1 and "set PAYLEDGER_KEY" in done.stderr, done


@case()
async def help_is_grouped_by_topic(run):
    text = run.cluster().tool("help").stdout
    assert text.split("\n\n")[1].startswith("payments:\n  payledger pay "), text
    assert max(map(len, text.splitlines())) <= 120, text
