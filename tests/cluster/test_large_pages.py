"""With memory pages above 4 KiB, an LMDB before 0.9.30 gets no new cluster, only repairs."""
import shutil
from pathlib import Path

from backups import Backup
from command_line import pay_tool
from exit_statuses import CONFIG_STATUS
from harness import case
from preload import lmdb_is_old, preloaded

REMEDY = "upgrade LMDB to 0.9.30"


@case(90, sanitized=False)
async def format_refuses_an_old_lmdb_but_join_and_restore_warn(run):
    cluster, is_old = await run.started(), lmdb_is_old()
    env = {"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/large_pages.c")}
    backup, data = Backup(cluster), Path(cluster.data_dir(3))
    pay_tool(cluster, "currency", "create", "EUR", "2")
    cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to", backup.dir,
                   check=True)
    cluster.kill(3)
    for verb, *more in (("format",), ("join",), ("restore", "--from", backup.dir)):
        shutil.rmtree(data, ignore_errors=True)
        done = cluster.daemon(verb, "--config", cluster.config, "--node", "3", *more, env=env)
        refused = is_old and verb == "format"
        assert done.returncode == (CONFIG_STATUS if refused else 0), done
        assert (REMEDY in done.stderr, data.exists()) == (is_old, not refused), done
