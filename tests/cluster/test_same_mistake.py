"""A wrong file or library on every machine is named, and does not stop a running cluster."""
import itertools
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

from book import Book
from client import leg, legs_payment, new_id, payment
from cluster import wait_until
from command_line import pay_tool
from exit_statuses import CONFIG_STATUS
from harness import case
from health import problems, reload, shown
from own_ca import CA, NODE, append, both_reject, issue, tested
from preload import lmdb_is_old, preloaded

MISMATCH = "the key does not match the certificate"
CURVE = "EC -pkeyopt ec_paramgen_curve:"
KEY_TYPES = {"p256": CURVE + "P-256", "p384": CURVE + "P-384", "p521": CURVE + "P-521",
             "rsa": "RSA", "pss": "RSA-PSS", "ed25519": "ED25519", "ed448": "ED448"}
PKCS12 = "openssl pkcs12 -export -inkey {0}.key -in {0}.pem -passout pass:secret"
PKCS7 = "openssl crl2pkcs7 -nocrl -certfile {0}.pem"
# The file's suffix, the command that prints a wrong form of it, and the cause.
FORMS = (("key", "openssl pkey -in {0}.key -aes256 -passout pass:secret", "has a passphrase"),
         ("key", "openssl ec -in {0}.key -aes256 -passout pass:secret", "has a passphrase"),
         ("key", "true", "is empty"),
         ("key", "echo", "is empty"),
         ("key", "openssl pkey -in {0}.key -outform DER", "in DER"),
         ("key", PKCS12, "in PKCS#12"),
         ("key", "head -c 100 {0}.key", "no complete private key"),
         ("key", "openssl pkey -in {0}.key -pubout", "no complete private key"),
         ("pem", "true", "is empty"),
         ("pem", "openssl x509 -in {0}.pem -outform DER", "in DER"),
         ("pem", PKCS12, "in PKCS#12"),
         ("pem", PKCS7, "in PKCS#7"),
         ("pem", PKCS7 + " -outform DER", "in PKCS#7"),
         ("pem", f"sh -c '{PKCS7} | sed s/PKCS7/CERTIFICATE/'", "in PKCS#7"),
         ("pem", "head -c 300 {0}.pem", "missing or incomplete"))


def output(cluster, command):
    return subprocess.run(shlex.split(command), cwd=cluster.pki, capture_output=True,
                          check=True).stdout


def copy(cluster, source, target):
    shutil.copy(Path(cluster.pki, source), Path(cluster.pki, target))


def make_pair(cluster, name, algorithm, node=1):
    output(cluster, f"openssl genpkey -out {name}.key -algorithm {algorithm}")
    issue(cluster, name, "ca", 90, NODE.format(node))


def cannot_start(cluster, reason):
    for verb in ("test", "start"):
        done = cluster.daemon(verb, "--config", cluster.config, "--node", "1")
        assert done.returncode == CONFIG_STATUS and reason in done.stderr, done


async def logged(cluster, number, text, after=0):
    async def found():
        return text in cluster.log_text(number)[after:]
    await wait_until(text, 20, found)


async def pays_after_failed_reloads(run, cluster, reason, good):
    """A node with good files makes new connections, and each other node must accept them."""
    for number in cluster.nodes:
        before = len(cluster.log_text(number))
        cluster.signal(number, signal.SIGHUP)
        await logged(cluster, number, "reload failed", before)
        assert reason in cluster.log_text(number)[before:]
    shutil.copytree(good, cluster.pki, dirs_exist_ok=True)
    cluster.kill(number := await cluster.wait_leader())
    cluster.start(number)
    await cluster.wait_leader()
    await shown(cluster, number, "all links",
                lambda now: all(one["reachable"] for one in now["nodes"]))
    client = await run.client(cluster, number)
    await (await Book.make(client)).customer(client, 5)


@case(120)
async def each_pairing_of_key_types(run):
    cluster = run.cluster(nodes=3)
    cluster.format(1)
    copy(cluster, "node1.key", "another.key")
    for name, algorithm in KEY_TYPES.items():
        make_pair(cluster, name, algorithm)
    for certificate, key in itertools.product(KEY_TYPES, [*KEY_TYPES, "another"]):
        copy(cluster, f"{certificate}.pem", "node1.pem")
        copy(cluster, f"{key}.key", "node1.key")
        if certificate == key:  # a system's own configuration may rule out a type
            tested(cluster, check=True, env={"OPENSSL_CONF": "/dev/null"})
        else:
            cannot_start(cluster, MISMATCH)
    make_pair(cluster, "node1", CURVE + "secp256k1")
    done = tested(cluster)
    assert done.returncode == CONFIG_STATUS and "suits the key" in done.stderr, done


@case(120)
async def half_copied_pairs_stop_no_node(run):
    cluster = await run.started(nodes=3, tls=True)
    good = shutil.copytree(cluster.pki, Path(cluster.dir, "good"))
    for number, suffix in zip(cluster.nodes, ("pem", "key", "pem")):
        make_pair(cluster, f"rsa{number}", "RSA", number)
        copy(cluster, f"rsa{number}.{suffix}", f"node{number}.{suffix}")
    status = await shown(cluster, 1, "three reports",
                         lambda now: len(problems(now, "config_invalid")) == 3)
    assert status["payments_accepted"]
    assert all(MISMATCH in text for text in problems(status, "config_invalid").values()), status
    await pays_after_failed_reloads(run, cluster, MISMATCH, good)


@case(120)
async def each_form_of_a_file_is_named_with_a_remedy_that_works(run):
    cluster = run.cluster(nodes=1)
    cluster.format()
    for name, (suffix, command, reason) in itertools.product(("node1", "ca"), FORMS):
        file = Path(cluster.pki, f"{name}.{suffix}")
        good = file.read_bytes()
        file.write_bytes(output(cluster, command.format(name)))
        if file.name != "ca.key":
            cannot_start(cluster, reason)
        done = cluster.tool("pki", "renew", "--dir", cluster.pki, check=False)
        assert done.returncode > 0 and re.search(f"{file.name}: .*{reason}", done.stderr), done
        if remedy := re.search("`(.*)`", done.stderr):
            passphrase = "" if "PKCS#7" in reason else " -passin pass:secret"
            output(cluster, remedy[1].replace("FILE", file.name) + passphrase)
            good = Path(cluster.pki, "NEW").read_bytes()
        file.write_bytes(good)
        tested(cluster, check=True)


@case(120)
async def a_chain_that_includes_its_root_needs_it_in_the_ca_file(run):
    for days in (900, -1):
        cluster = run.cluster(nodes=3)
        cluster.format()
        issue(cluster, "ca", "ca", days, CA)
        issue(cluster, "other", "other", 900, CA)
        for number in cluster.nodes:
            issue(cluster, f"node{number}", "ca", 90, NODE.format(number))
            append(cluster, f"node{number}.pem", Path(cluster.pki, "ca.pem").read_text())
        cluster.start()
        await cluster.wait_leader()
        good = shutil.copytree(cluster.pki, Path(cluster.dir, "good"))
        copy(cluster, "other.pem", "ca.pem")
        await pays_after_failed_reloads(run, cluster, "fails verification", good)
        append(cluster, "ca.pem", Path(cluster.pki, "other.pem").read_text())
        await reload(cluster, *cluster.nodes)


@case(60)
async def a_system_without_tls_1_3_is_named_where_there_are_peers(run):
    three, one = run.cluster(nodes=3), run.cluster(nodes=1, tls=True)
    three.format(1)
    one.format()
    file = Path(three.dir, "openssl.cnf")
    env = {"OPENSSL_CONF": str(file)}
    for line, reason in (("SignatureAlgorithms = RSA-PSS+SHA256", "signature"),
                         ("Protocol = -TLSv1.3", "Protocol"),
                         ("MaxProtocol = TLSv1.2", "MaxProtocol")):
        file.write_text("openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n"
                        f"[c]\n{line}\n")
        done = tested(three, env=env)
        assert done.returncode == CONFIG_STATUS, done
        assert re.search(f"TLS 1.3.*{reason}.*openssl.cnf", done.stderr), done
    three.start(1, env=env)
    await logged(three, 1, "MaxProtocol")
    tested(one, env=env, check=True)
    one.start(env=env)
    await Book.make(await run.client(one, await one.wait_leader()))
    await reload(one, 1)


@case(60)
async def only_peers_need_client_use(run):
    cluster = run.cluster(nodes=3, tls=True)
    with_peers = cluster.config_text()
    del cluster.nodes[2], cluster.nodes[3]
    cluster.format()
    cluster.start()
    await cluster.wait_leader()
    issue(cluster, "node1", "ca", 90, NODE.format(1) + "\nextendedKeyUsage = serverAuth")
    tested(cluster, check=True)
    await reload(cluster, 1)
    cluster.write_config(with_peers)
    await both_reject(cluster, "clientAuth")
    issue(cluster, "node1", "ca", 90, NODE.format(1))
    await reload(cluster, 1)
    append(cluster, "node1.pem", Path(cluster.pki, "ca.pem").read_text() * 400)
    await both_reject(cluster, "excessive message size")  # although the verified chain is the same
    issue(cluster, "node1", "ca", 90, NODE.format(1) + "\nextendedKeyUsage = serverAuth")
    await both_reject(cluster, "clientAuth")


@case(60)
async def a_truncated_time_zone_closes_no_period(run):
    cluster, zone = await run.started(nodes=1), "America/New_York"
    pay_tool(cluster, "period", "zone", zone)
    file, env = Path(cluster.dir, "zones", zone), {"TZDIR": "zones"}
    file.parent.mkdir(parents=True)
    whole = Path("/usr/share/zoneinfo", zone).read_bytes()
    for content, line in itertools.product(
            (whole[:1000], whole[:-200] + b"\xff" * 64 + whole[-136:]),
            ("close 2024-06", f"close 2024-06 --tz {zone}", f"zone {zone}")):
        file.write_bytes(content)
        done = pay_tool(cluster, "period", *line.split(), status=2, env=env)
        assert f"{zone}: the time zone's file is truncated" in done.stderr
    assert not (await (await run.client(cluster)).call("period.get")).get("closed_before")
    file.write_bytes(whole)
    assert "-04:00" in pay_tool(cluster, "period", "close", "2024-06", env=env).stdout


@case(90, sanitized=False)
async def an_lmdb_that_cannot_split_large_pages_is_named(run):
    is_old, remedy = lmdb_is_old(), "upgrade LMDB to 0.9.30"
    cluster = run.cluster(nodes=1)
    cluster.format()
    env = {"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/large_pages.c")}
    assert (remedy in tested(cluster, env=env, check=True).stderr) == is_old
    cluster.start(env=env)
    client = await run.client(cluster, await cluster.wait_leader())
    assert (remedy in cluster.log_text(1)) == is_old
    assert (remedy in tested(cluster, check=True).stderr) == is_old  # from the file's page size
    book = await Book.make(client)
    shop = await book.customer(client)
    paid = [payment(book.bank, shop, 1) for _ in range(16)]
    paid += [legs_payment(*[leg(book.bank, shop, 1)] * 59) for _ in range(17)]
    for one in paid:
        await client.call("payment.create", one)
    refunds = [{"id": new_id(), "refund": one["id"]} for one in paid]
    last = refunds.pop(-2)
    for one in refunds:
        await client.call("payment.create", one)
    if not is_old:
        await client.call("payment.create", last)
        return
    cluster.nodes[1].expected_end = True
    (await client.send("payment.create", last)).cancel()
    await cluster.wait_exit(1, 30)
    assert re.search(f"table=followed.*{remedy}", cluster.log_text(1))
