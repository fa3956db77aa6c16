"""The command line names the real cause when it has a stale key or the wrong port."""
import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import patient
from command_line import pay_tool
from exit_statuses import REFUSED, UNREACHABLE
from harness import case
from health import shown

REAL_TIMEOUTS = True


def home_with_stale_key(cluster):
    file = Path(cluster.dir, "stale/.config/payledger/key")
    file.parent.mkdir(parents=True)
    file.write_text(f"plk1_{'A' * 43}\n")
    file.chmod(0o600)
    return {"HOME": f"{cluster.dir}/stale"}


async def lose_quorum(cluster):
    cluster.kill(2, 3)
    await shown(cluster, 1, "the outage", lambda status: not status["payments_accepted"])


@case(90)
async def a_stale_key_file_hides_no_diagnosis(run):
    cluster = await run.started(nodes=3)
    env = home_with_stale_key(cluster)
    await lose_quorum(cluster)
    await shown(cluster, 1, "two absent nodes", lambda status: status["up"] == 1)
    for node in 1, None:
        done = pay_tool(cluster, "status", node=node, env=env, status=REFUSED)
        assert done.stdout.startswith("Payments have stopped. 1 of 3 nodes is up"), done
    done = pay_tool(cluster, "status", "--json", "--timeout", "3000", env=env, status=REFUSED)
    assert json.loads(done.stdout)["up"] == 1

    # No other command goes without the key, which might be valid and have limits.
    before = (await cluster.metrics(1))["payledger_requests_without_key_total"]
    done = pay_tool(cluster, "currency", "create", "EUR", "2", "--timeout", "4000", env=env,
                    status=UNREACHABLE)
    assert "not possible now (no_leader)" in done.stderr, done
    assert "no node responded" not in done.stderr, done
    assert (await cluster.metrics(1))["payledger_requests_without_key_total"] == before


@case(90)
async def a_stale_key_file_gets_no_status_from_a_closed_cluster(run):
    cluster = await run.started(nodes=3)
    env = home_with_stale_key(cluster)
    pay_tool(cluster, "access", "close", node=1)
    pay_tool(cluster, "currency", "list", node=1)
    cluster.kill(2, 3)
    done = pay_tool(cluster, "status", "--timeout", "3000", env=env, status=UNREACHABLE)
    assert "not possible now (login_required)" in done.stderr and not done.stdout, done
    assert "API key" in done.stderr, done


@case(60)
async def the_advice_for_a_wrong_port_fits_the_mistake(run):
    plain, secure = await run.started(nodes=1), await run.started(nodes=1, tls=True)
    ca, other = (f"{cluster.pki}/ca.pem" for cluster in (plain, secure))
    client, peer, tls = (f"127.0.0.1:{port}" for port in (
        plain.nodes[1].client_port, plain.nodes[1].peer_port, secure.nodes[1].client_port))

    def ends_with(advice, *words, **env):
        return advice, pool.submit(plain.tool, "currency", "list", "--node", *words, "--timeout",
                                   str(int(patient(1000))), check=False, env=env)

    pool = ThreadPoolExecutor(8)
    runs = (
        ends_with("peer port, use its client port)", peer),
        ends_with("peer port, use its client port)", peer, "--ca", ca),
        ends_with("use an http or ws URL)", f"https://{client}", SSL_CERT_FILE=ca),
        ends_with("use an http or ws URL, and omit --ca)", f"https://{client}", "--ca", ca),
        ends_with("unset PAYLEDGER_CA)", client, PAYLEDGER_CA=ca),
        ends_with("TLS, omit --ca)", client, "--ca", ca),
        ends_with("pass --ca FILE)", tls),
        ends_with("the other side's certificate is from an unknown CA", peer, "--ca", other))
    pool.shutdown()
    for advice, future in runs:
        done = future.result()
        assert done.returncode == UNREACHABLE and done.stderr.endswith(advice + "\n"), done
