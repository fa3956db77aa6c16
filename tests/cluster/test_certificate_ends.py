"""A reload takes only certificates that peers accept, and every end of a chain is reported."""
import shutil
from pathlib import Path

from book import Book
from harness import case
from health import problems, reload, shown
from own_ca import CA, NODE, append, both_reject, issue, tested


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
                           ("serverAuth", "ca", 90, node + "\nextendedKeyUsage = clientAuth"),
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
