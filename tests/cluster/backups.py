"""Takes backups and prepares empty clusters to restore them into."""
import asyncio
import os
import re

from cluster import wait_until


class Backup:
    """A directory of backups beside a cluster."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.dir = os.path.join(cluster.dir, "backup")

    def add(self, number, **options):
        """Returns (seq, digest) that the backup leads to."""
        options.setdefault("check", True)
        done = self.cluster.daemon("backup", "--config", self.cluster.config, "--node", str(number),
                                   "--to", self.dir, **options)
        return where(done.stdout) if done.returncode == 0 else done

    async def reach(self, number, seq):
        """A node writes its ledger's file some times a second: until it has this seq."""
        async def there():
            end = await asyncio.to_thread(self.add, number)
            return end if end[0] >= seq else None
        return await wait_until(f"seq {seq} in the backup", 10, there)

    def check(self, *options):
        return self.cluster.daemon("check", "--from", self.dir, *options)

    def restore(self, cluster, *options, numbers=None):
        """Makes nodes of another cluster; returns (seq, digest), the same of all."""
        ends = set()
        for number in numbers or cluster.nodes:
            done = cluster.daemon("restore", "--config", cluster.config, "--node", str(number),
                                  "--from", self.dir, *options, check=True)
            ends.add(where(done.stdout))
        end, = ends
        return end


def where(text):
    found = re.search(r"seq (\d+).*digest ([0-9a-f]{64})", text)
    assert found, text
    return int(found.group(1)), found.group(2)


def prepared(run, **options):
    """Another cluster, without data."""
    cluster = run.cluster(**options)
    cluster.make_pki()
    cluster.write_config()
    return cluster
