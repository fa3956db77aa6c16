"""Status calls a cluster safe only on evidence: links, certificates, settings and backups."""
import asyncio
import os
import pathlib
import shutil
import subprocess

from book import Book
from harness import TREE, case
from health import all_spare, problems, reload, shown
from proxy import proxied
from releases import TENTH, release_build


async def miss_the_reloads(run, build):
    cluster = run.cluster(nodes=3)
    cluster.format(1, 2)
    cluster.program(os.path.join(build, "payledgerd"), "format", "--config", cluster.config,
                    "--node", "3", check=True)
    cluster.start(3, build=build)
    cluster.start()
    await cluster.wait_leader()
    await all_spare(cluster)
    old, new = pathlib.Path(cluster.pki), pathlib.Path(cluster.dir, "new")
    cluster.tool("pki", "init", "--dir", str(new))
    (old / "ca.pem").write_text((old / "ca.pem").read_text() + (new / "ca.pem").read_text())
    for path in new.glob("node*"):
        shutil.copy(path, old)
    await reload(cluster, 1, 2)
    status = await shown(cluster, 1, "the rejected certificate",
                         lambda status: "node 3" in problems(status, "link_faulty").get(1, ""))
    assert status["spare"] == 0 and "a certificate is rejected" in status["summary"], status
    await reload(cluster, 3)
    await all_spare(cluster)
    return cluster


@case(90)
async def a_node_that_misses_the_reloads_for_a_new_ca_is_no_spare(run):
    cluster = await miss_the_reloads(run, os.path.abspath(run.build))
    shutil.copy(f"{cluster.dir}/new/ca.pem", cluster.pki)
    pathlib.Path(cluster.pki, "revoked").write_text("ab" * 32 + "\n")
    await reload(cluster, 1, 2)
    await shown(cluster, 1, "the trust in the old CA", lambda status:
                "CAs, the revoked keys" in problems(status, "settings_differ").get(3, ""))


@case(90)
async def the_same_holds_for_a_node_of_the_last_release(run):
    await miss_the_reloads(run, release_build(TENTH))


async def restart_pod(cluster, number):
    """Runs the restart script for Kubernetes, with these nodes as ready pods."""
    pods = pathlib.Path(cluster.dir)
    shutil.copy(f"{TREE}/tests/cluster/fake_kubectl", pods / "kubectl")
    (pods / "evicted").write_text("")
    for node in cluster.nodes.values():
        (pods / f"payledger-{node.number}").write_text("ready")
        (pods / f"port-payledger-{node.number}").write_text(str(node.client_port))
    done = await asyncio.to_thread(
        subprocess.run, [f"{TREE}/deploy/kubernetes/restart", str(number)], cwd=pods, text=True,
        capture_output=True, env={"PATH": f"{pods}:{os.path.abspath(cluster.build)}:{os.defpath}",
                                  "HOME": cluster.dir, "EVICTION_S": "0"})
    assert (done.returncode == 0) == bool((pods / "evicted").read_text()), done
    return done


@case(90, real_timeouts=True)
async def the_link_between_two_followers_counts(run):
    async with proxied(run, nodes=3) as (cluster, proxies):
        await cluster.lead(1)
        await all_spare(cluster)
        proxies[2, 3].server.close()  # as a firewall that passes only established connections
        await reload(cluster, 2)
        await shown(cluster, 1, "the failed trial", lambda status: status["spare"] == 0
                    and "Node 2 could not reconnect to node 3" in status["summary"])
        needed, affected = await restart_pod(cluster, 1), await restart_pod(cluster, 2)
        assert needed.returncode == 1 and "reconnect to node 3" in needed.stderr, needed
        assert (affected.returncode, affected.stderr) == (0, ""), affected
        await proxies[2, 3].start()
        await all_spare(cluster)
        proxies[2, 3].hangs = proxies[3, 2].hangs = float("inf")
        await shown(cluster, 1, "the cut link", lambda status: status["spare"] == 0
                    and "Node 2 cannot reach node 3" in status["summary"])
        for number in cluster.nodes:
            assert "rejected" not in cluster.log_text(number), "a trial must be silent"


@case(60)
async def different_settings_are_a_notice(run):
    cluster = run.cluster(nodes=3)
    cluster.format()
    text = "confirm_results = false\n" + cluster.config_text().replace("_ms = 25", "_ms = 30")
    cluster.start(2, config=cluster.write_config(text, f"{cluster.dir}/2.conf"))
    cluster.start()
    await cluster.wait_leader()
    status = await shown(cluster, 1, "the difference",
                         lambda status: list(problems(status, "settings_differ")) == [2])
    assert "in confirm_results, heartbeat_ms:" in problems(status, "settings_differ")[2]
    assert all(one["severity"] == "notice" for one in status["problems"]
               if one["code"] == "settings_differ")


@case(90)
async def backups_are_recorded_and_a_vanished_one_is_reported(run):
    cluster = await run.started(nodes=3)
    client = await run.client(cluster, 1)
    book = await Book.make(client)

    def back_up(path):
        return cluster.daemon("backup", "--config", cluster.config, "--node", "1",
                              "--to", str(path), check=True)

    def printed():
        return cluster.tool("status", "--node", cluster.url(2), check=False).stdout
    assert "newest backup: none recorded" in printed()
    volume = pathlib.Path(cluster.dir, "volume")
    first = back_up(volume / "ledger")
    assert first.stderr == ""
    backup = (await shown(cluster, 2, "the backup", lambda status: "backup" in status))["backup"]
    assert backup["node"] == 1 and f"seq {backup['seq']}," in first.stdout, backup
    assert backup["age_seconds"] < 90 and f"old, up to seq {backup['seq']}, of node 1" in printed()
    assert back_up("elsewhere").stderr == ""

    unmounted = volume.rename(f"{volume}.unmounted")
    await book.customer(client, 5)
    for _ in range(2):
        assert "has vanished" in back_up("./volume//ledger/").stderr
    await shown(cluster, 2, "the loss", lambda status: 1 in problems(status, "backup_vanished"))
    assert f"vanished from {volume}/ledger" in cluster.log_text(1)

    shutil.rmtree(volume)
    unmounted.rename(volume)
    assert back_up(volume / "ledger").stderr == ""
    await shown(cluster, 2, "the return", lambda status: not problems(status, "backup_vanished")
                and status["backup"]["seq"] > backup["seq"])


@case(90)
async def a_backup_run_that_fails_reports_the_loss_too(run):
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    volume, mount = pathlib.Path(cluster.dir, "volume"), pathlib.Path(cluster.dir, "mount")
    volume.mkdir()
    mount.symlink_to(volume)

    async def back_up(exit_status):
        done = cluster.daemon("backup", "--config", cluster.config, "--node", "1",
                              "--to", "mount/ledger")
        lost = exit_status != 0
        assert (done.returncode, "has vanished" in done.stderr) == (exit_status, lost), done
        await shown(cluster, 1, "the run's result", lambda status: ("backup" in status) != lost
                    and bool(problems(status, "backup_vanished")) == lost)
    await back_up(0)
    unmounted = volume.rename(f"{volume}.unmounted")
    await back_up(74)
    unmounted.rename(volume)
    await book.customer(client, 5)
    await back_up(0)
    min(volume.glob("ledger/*.ledger")).unlink()  # as a job that deletes old files would
    await back_up(65)
