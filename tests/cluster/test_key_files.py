"""`access close` gives each cluster its own administrator key, and loses no saved key."""
import itertools
import re
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from api_keys import KEY_FILE, new_user, posted_code
from command_line import pay_tool
from exit_statuses import REFUSED
from harness import case
from preload import preloaded

OLD_KEY = "plk1_" + "A" * 43


def home_of(cluster, key=None):
    """The environment of a user, who may have a key file as release 0.6.3 wrote it."""
    file = Path(cluster.dir, "user", KEY_FILE)
    if key:
        file.parent.mkdir(parents=True)
        file.write_text(key + "\n")
        file.chmod(0o600)
    return {"HOME": f"{cluster.dir}/user"}


def saved(home):
    files = Path(home["HOME"], KEY_FILE).parent.iterdir()
    return {str(file): file.read_text().strip() for file in files}


def reported_key(done):
    return Path(re.search("your API key is in (.*): keep", done.stdout)[1]).read_text().strip()


async def assert_closed_with(cluster, key):
    assert await posted_code(cluster, 1, key) == (200, None)
    assert await posted_code(cluster, 1, None) == (401, "login_required")


@case(60)
async def clusters_with_one_name_and_address_get_different_keys(run):
    cluster = await run.started(nodes=1)
    home, keys = home_of(cluster), []
    for _ in range(3):
        done = pay_tool(cluster, "access", "close", env=home)
        assert reported_key(done) not in keys, done
        keys.append(reported_key(done))
        await assert_closed_with(cluster, keys[-1])
        files = saved(home)
        assert set(files.values()) == set(keys) and files[f"{home['HOME']}/{KEY_FILE}"] == keys[0]
        if keys[1:]:
            assert files[re.search(r"PAYLEDGER_KEY=\$\(cat '(.*)'\)", done.stderr)[1]] == keys[-1]
            said = pay_tool(cluster, "currency", "list", env=home, status=REFUSED).stderr
            assert "does not know the key" in said, said
        await replace(cluster)


async def replace(cluster):
    """Starts a new cluster in the place of the old one."""
    cluster.kill(1)
    shutil.rmtree(cluster.data_dir(1))
    cluster.daemon("format", "--config", cluster.config, "--node", "1", check=True)
    cluster.start()
    await cluster.wait_leader()


@case(60)
async def a_key_from_elsewhere_never_becomes_the_administrators(run):
    cluster = await run.started(nodes=1)
    home = home_of(cluster, OLD_KEY)
    done = pay_tool(cluster, "access", "close", env={"PAYLEDGER_KEY": OLD_KEY}, status=REFUSED)
    assert "Unset it" in done.stderr and await posted_code(cluster, 1, None) == (200, None), done
    await assert_closed_with(cluster, reported_key(pay_tool(cluster, "access", "close", env=home)))
    assert await posted_code(cluster, 1, OLD_KEY) == (401, "key_unknown")
    assert saved(home)[f"{home['HOME']}/{KEY_FILE}"] == OLD_KEY


@case(60)
async def a_saved_key_that_the_cluster_knows_closes_it(run):
    """As after a restore, or after `access open`."""
    cluster = await run.started(nodes=1)
    home = home_of(cluster, new_user(cluster, "boss", "--role", "admin"))
    before = saved(home)
    assert "administrators: boss\n" in pay_tool(cluster, "access", "close", env=home).stdout
    assert saved(home) == before


@case(120, sanitized=False)
async def a_run_that_is_killed_at_any_step_can_finish(run):
    cluster = await run.started(nodes=1)
    killer = preloaded(run, cluster, "tests/cluster/killed_at_io.c")
    for old_key in (None, OLD_KEY):
        for step in itertools.count(1):
            shutil.rmtree(Path(cluster.dir, "user"), ignore_errors=True)
            home = home_of(cluster, old_key)
            node = "--node", f"127.0.0.1:{cluster.nodes[1].client_port}"
            first = cluster.tool("access", "close", *node, check=False,
                                 env={**home, "LD_PRELOAD": killer, "PAYLEDGER_TEST_IO": str(step)})
            assert first.returncode in (0, -signal.SIGKILL), first
            again = cluster.tool("access", "close", *node, check=False, env=home)
            # A second cluster that is already closed needs its key, which the first run has named.
            named = re.search(r"cat '(.*)'", first.stderr)
            key = reported_key(again) if again.returncode == 0 else saved(home)[named[1]]
            await assert_closed_with(cluster, key)
            assert key != OLD_KEY and saved(home)[f"{home['HOME']}/{KEY_FILE}"] == (old_key or key)
            await replace(cluster)
            if first.returncode == 0:
                assert step > 6, step
                break


@case(60)
async def runs_at_once_lose_no_key(run):
    clusters = [await run.started(nodes=1) for _ in range(2)]
    home = home_of(clusters[0])

    def close(cluster):
        return cluster.tool("access", "close", "--node",
                            f"127.0.0.1:{cluster.nodes[1].client_port}", check=False, env=home)
    with ThreadPoolExecutor(8) as pool:
        runs = list(pool.map(close, clusters * 4))
    keys = [{reported_key(done) for done in runs[at::2] if done.returncode == 0} for at in (0, 1)]
    assert len(keys[0]) == len(keys[1]) == 1 and keys[0] != keys[1], runs
    assert set(saved(home).values()) == keys[0] | keys[1]
    for cluster, (key,) in zip(clusters, keys):
        await assert_closed_with(cluster, key)
