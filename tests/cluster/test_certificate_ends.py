"""A reload takes only certificates that peers accept, and every end of a chain is reported."""
import re
import shutil
from pathlib import Path

from book import Book
from command_line import pay_tool
from harness import case
from health import all_spare, problems, reload, shown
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


@case(90)
async def a_certificate_that_begins_later_stops_a_reload_but_no_start(run):
    cluster = await run.started(nodes=1)
    issue(cluster, "node1", "ca", 90, NODE.format(1), 1 / 24)
    await both_reject(cluster, "not yet valid")
    status = await shown(cluster, 1, "the file", lambda now: problems(now, "config_invalid"), 40)
    assert "could not start" not in problems(status, "config_invalid")[1], status
    assert re.search("a reload would fail: .*not yet valid", cluster.log_text(1))
    assert "the next start would fail" not in cluster.log_text(1)
    await cluster.terminate(1)
    cluster.start()
    await cluster.wait_leader()
    await Book.make(await run.client(cluster))


@case(60)
async def a_fault_that_stops_a_start_is_reported_before_one_of_the_chain(run):
    cluster = await run.started(nodes=1)
    issue(cluster, "node1", "ca", 90, NODE.format(2), 1 / 24)
    await shown(cluster, 1, "the file", lambda now: problems(now, "config_invalid"), 40)
    assert re.search("the next start would fail: .*certificate of node 2", cluster.log_text(1))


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


def issue_for_a_day(cluster, name, issuer, hours_left):
    extensions = NODE.format(name[-1]) if name.startswith("node") else CA
    issue(cluster, name, issuer, hours_left / 24, extensions, hours_left / 24 - 1)


async def judged(cluster, asked, wanted):
    """Waits until exactly these nodes have the problem, each with a severity and some words."""
    def matches(status):
        found = {one["node"]: f'{one["severity"]}: {one["text"]}' for one in status["problems"]
                 if one["code"] == "certificate_ends" and not one["over"]}
        return found.keys() == wanted.keys() and all(
            re.match(wanted[node], found[node]) for node in found)
    await shown(cluster, asked, wanted, matches, 20)


@case(90)
async def a_short_certificate_is_healthy_until_its_renewal_is_overdue(run):
    cluster = run.cluster(nodes=3)
    cluster.format()
    for number, hours_left in (1, 23.9), (2, 7.6), (3, 5):
        issue_for_a_day(cluster, f"node{number}", "ca", hours_left)
    cluster.start()
    await cluster.wait_leader()
    for asked in cluster.nodes:
        await judged(cluster, asked, {3: "notice: node 3's certificate expires in"})
    await all_spare(cluster)
    pay_tool(cluster, "status")  # payledger-upgrade waits for this exit status
    assert "certificate expires" not in cluster.log_text(1).replace("node 3's certificate", "")
    issue_for_a_day(cluster, "node2", "ca", 2)
    await reload(cluster, 2)
    await judged(cluster, 1, {2: "error: node 2's certificate expires in", 3: "notice"})


@case(90)
async def a_short_certificate_hides_no_other_in_its_chain(run):
    cluster = run.cluster(nodes=3)
    cluster.format()
    issue(cluster, "ca", "ca", 20, CA)
    issue_for_a_day(cluster, "fresh", "ca", 22)
    issue(cluster, "ending", "ca", 5, CA)
    for number, issuer, hours_left in (1, "fresh", 23), (2, "ending", 5), (3, "fresh", 1):
        issue_for_a_day(cluster, f"node{number}", issuer, hours_left)
        append(cluster, f"node{number}.pem", Path(cluster.pki, f"{issuer}.pem").read_text())
    cluster.start()
    await judged(cluster, await cluster.wait_leader(), {
        1: "notice: node 1's CA's certificate expires in (19|20) d.*replace the CA",
        2: "error: node 2's CA's certificate expires in [45] d",
        3: "error: node 3's certificate expires in"})
