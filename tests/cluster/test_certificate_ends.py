"""A reload takes only certificates that peers accept, and every end of a chain is reported."""
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from book import Book
from cluster import wait_until
from exit_statuses import CONFIG_STATUS
from harness import case
from health import problems, reload, shown

DAY_S = 86400
CA = "basicConstraints = critical,CA:TRUE\nkeyUsage = keyCertSign"
NODE = "subjectAltName = URI:urn:payledger:node:{},DNS:localhost,IP:127.0.0.1"


def issue(cluster, name, issuer, days, extensions, start_days=-100):
    """Writes NAME.pem, which ends so many days from now, and returns that date. A key is kept."""
    def openssl(*words):
        subprocess.run(["openssl", *map(str, words)], cwd=folder, capture_output=True, check=True)

    start, end = (time.gmtime(time.time() + one * DAY_S) for one in (start_days, days))
    own, signer = Path(cluster.pki, name), Path(cluster.pki, issuer)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "index").touch()
        Path(folder, "config").write_text(
            "[own]\ndatabase = index\nserial = serial\npolicy = any\nx509_extensions = more\n"
            f"[any]\ncommonName = supplied\n[more]\n{extensions}\n")
        if not Path(f"{own}.key").exists():
            openssl("ecparam", "-name", "prime256v1", "-genkey", "-out", f"{own}.key")
        openssl("req", "-new", "-key", f"{own}.key", "-subj", f"/CN={name}", "-out", "request")
        openssl("ca", "-batch", "-config", "config", "-name", "own", "-in", "request", "-notext",
                *(("-selfsign",) if name == issuer else ("-cert", f"{signer}.pem")),
                "-keyfile", f"{signer}.key", "-md", "sha256", "-create_serial", "-outdir", ".",
                "-startdate", time.strftime("%y%m%d%H%M%SZ", start),
                "-enddate", time.strftime("%y%m%d%H%M%SZ", end), "-out", f"{own}.pem")
    return time.strftime("%Y-%m-%d", end)


def append(cluster, name, text):
    with Path(cluster.pki, name).open("a", encoding="ascii") as file:
        file.write(text)


def tested(cluster):
    return cluster.daemon("test", "--config", cluster.config, "--node", "1")


async def both_reject(cluster, reason):
    done, before = tested(cluster), len(cluster.log_text(1))
    assert done.returncode == CONFIG_STATUS and reason in done.stderr, done
    cluster.signal(1, signal.SIGHUP)

    async def ended():
        text = cluster.log_text(1)[before:]
        return ("reload failed" in text or "reloaded" in text) and text
    text = await wait_until("the reload", 10, ended)
    assert "reload failed" in text and reason in text, text
    assert cluster.http(1, "GET", "/livez")[0] == 200  # this client verifies the certificate


@case(60)
async def a_reload_rejects_what_the_test_rejects(run):
    cluster, node = run.cluster(nodes=1, tls=True), NODE.format(1)
    cluster.format()
    issue(cluster, "ca", "ca", 900, CA)  # that of `pki init` allows no intermediate CA
    issue(cluster, "node1", "ca", 90, node)
    cluster.start()
    await cluster.wait_leader()
    good = Path(cluster.pki, "node1.pem").read_bytes()
    issue(cluster, "stranger", "stranger", 900, CA)
    issue(cluster, "middle", "ca", -1, CA)
    for reason, *terms in (("has expired", "ca", -1, node), ("not yet valid", "ca", 90, node, 2),
                           ("issuer", "stranger", 90, node),
                           ("clientAuth", "ca", 90, node + "\nextendedKeyUsage = serverAuth"),
                           ("issuer", "middle", 90, node)):
        issue(cluster, "node1", *terms)
        await both_reject(cluster, reason)
    append(cluster, "node1.pem", Path(cluster.pki, "middle.pem").read_text())
    await both_reject(cluster, "has expired (that of a CA")
    Path(cluster.pki, "node1.pem").write_bytes(good)
    shutil.copy(Path(cluster.pki, "stranger.pem"), Path(cluster.pki, "ca.pem"))
    await both_reject(cluster, "issuer")


@case(60)
async def the_earliest_end_of_the_chain_is_reported(run):
    cluster = await run.started(nodes=1)

    async def reported(end):
        await reload(cluster, 1)
        assert f"valid until {end}" in tested(cluster).stdout
        await shown(cluster, 1, end, lambda now: now["nodes"][0]["certificate_ends"][:10] == end)

    for days in ((900, 800, 700), (900, 20, 700), (10, 800, 700)):
        ends = [issue(cluster, "ca", "ca", days[0], CA),
                issue(cluster, "middle", "ca", days[1], CA),
                issue(cluster, "node1", "middle", days[2], NODE.format(1))]
        append(cluster, "node1.pem", Path(cluster.pki, "middle.pem").read_text())
        await reported(min(ends))
    await shown(cluster, 1, "the remedy",
                lambda now: "replace the CA" in problems(now, "certificate_ends").get(1, ""))
    old = Path(cluster.pki, "ca.pem").read_text()
    issue(cluster, "ca", "ca", 900, CA)  # the same key, for longer
    Path(cluster.pki, "ca.pem").write_text(old + Path(cluster.pki, "ca.pem").read_text())
    await reported(ends[2])


@case(90)
async def an_expired_ca_is_replaced_by_reloads(run):
    cluster = run.cluster()
    cluster.format()
    issue(cluster, "ca", "ca", -1, CA)
    assert "when its CA ends" in cluster.tool("pki", "renew", "--dir", cluster.pki).stderr
    cluster.start()
    await cluster.wait_leader()
    new = Path(cluster.dir, "new")
    cluster.tool("pki", "init", "--dir", "new")
    append(cluster, "ca.pem", (new / "ca.pem").read_text())
    await reload(cluster, *cluster.nodes)
    for pattern in ("node*", "ca.*"):
        for file in new.glob(pattern):
            shutil.copy(file, cluster.pki)
        await reload(cluster, *cluster.nodes)
    assert not cluster.tool("pki", "renew", "--dir", cluster.pki).stderr
    assert tested(cluster).returncode == 0
    cluster.kill(follower := await cluster.follower())
    cluster.start(follower)
    await cluster.wait_leader()
    await Book.make(await run.client(cluster, follower))
