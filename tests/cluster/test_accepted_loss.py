"""What status, `proceed` and `backup` say about lost payments, and how the backup returns them."""
import pathlib
import re

from backups import Backup, where
from book import posted
from harness import case
from membership import join
from missing_tool import missing, send
from raft_files import Ledger
from state_transfer import Weight
from waits import proceed, reported_wait

REAL_TIMEOUTS = True


def files(backup):
    return {file.name: file.read_bytes() for file in pathlib.Path(backup.dir).glob("0*")}


@case(120)
async def the_loss_is_named_and_the_backup_keeps_its_payments(run):
    ledger = await Ledger.start(run, payments=3)
    cluster, backup = ledger.cluster, Backup(ledger.cluster)
    seq, _ = backup.add(1)
    time = re.search(r"(\d+-\d+-\d+T[\d:]+)", backup.check("--full").stdout)[1]
    await ledger.stop(1)
    await ledger.pay(30)
    backup.add(2)
    saved = files(backup)
    cluster.kill(2, 3)
    cluster.start(1)
    await ledger.logged(1, "serves clients", 2)
    join(cluster, 2)
    assert await reported_wait(cluster, 1, "vote_withheld", 3) == 1
    for text in ((await cluster.status(1))["summary"], proceed(cluster, 1, 3).stdout):
        named = re.search(rf"up to seq {seq} \(time (\S+)Z\) survive.*check --from", text)
        assert named and named[1] >= time, text
    assert where(backup.check().stdout)[0] == seq + 30
    client = await run.client(cluster, await cluster.wait_leader(40))
    assert await posted(client, ledger.account) == 3

    def is_rejected(status):
        done = backup.add(1, check=False)
        assert files(backup) == saved, files(backup).keys()
        assert done.returncode == status and "back up to a new directory" in done.stderr, done
        assert "lost payments" in done.stderr and "corrupt" not in done.stderr, done
    is_rejected(75)

    spare = cluster.write_config(cluster.config_text().replace("data/node{id}", "spare"),
                                 f"{cluster.dir}/spare.conf")
    cluster.daemon("restore", "--config", spare, "--node", "1", "--from", backup.dir, check=True)
    assert send(cluster, missing(cluster, "spare", 1, check=True).stdout) == (30, 0)
    assert await posted(client, ledger.account) == ledger.paid
    is_rejected(65)
    await Weight(ledger.book, ledger.account).add(client, 15)  # more than one backup file
    is_rejected(65)
    backup.dir += ".new"
    assert backup.add(1) == await cluster.wait_equal()
    assert len(files(backup)) > 1
