"""Reads and damages the files of a node's Raft log."""
import pathlib
import struct

from book import Book, posted
from client import payment
from cluster import wait_until
from releases import case_cluster

SECTOR = 512
DISK_STATUS = 74
RAFT_CHANGE = 3


def raft_dir(cluster, number):
    return pathlib.Path(cluster.data_dir(number), "raft")


def closed_segments(cluster, number):
    return sorted(raft_dir(cluster, number).glob("0*"))


def open_segment(cluster, number):
    """The open segment that is being written."""
    return min(raft_dir(cluster, number).glob("open-*"), key=lambda path: int(path.name[5:]))


def newest_snapshot(cluster, number):
    return max(raft_dir(cluster, number).glob("snapshot-*[0-9]"),
               key=lambda path: int(path.name.split("-")[2]))


def batches(path):
    """[(offset of the header, of the data, of the end)] of a segment."""
    data, at, found = path.read_bytes(), 8, []
    while at + 16 <= len(data) and (count := struct.unpack_from("<Q", data, at + 8)[0]):
        body = at + 16 + 16 * count
        end = body + sum(struct.unpack_from("<I", data, at + 28 + 16 * i)[0] for i in range(count))
        found.append((at, body, end))
        at = end
    return found


def overwrite(path, at, data):
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(data)


def flip(path, at):
    overwrite(path, at, bytes([path.read_bytes()[at] ^ 4]))


def checksum(data):
    value = 0
    for byte in data:
        value ^= byte << 24
        for _ in range(8):
            value = (value << 1 ^ (0x04c11db7 if value >> 31 else 0)) & 0xffffffff
    return value


def reseal(path, at, body, end):
    """Gives a changed batch the checksum of its new data."""
    overwrite(path, at + 4, struct.pack("<I", checksum(path.read_bytes()[body:end])))


def tear(cluster, number):
    """Leaves what a power cut during a write can leave: data behind an unwritten sector."""
    path = open_segment(cluster, number)
    overwrite(path, batches(path)[-1][2] + 2 * SECTOR, b"torn")


def drop_changes(cluster, number, count):
    """Drops the log's writes from its `count`-th last membership change on."""
    segment = open_segment(cluster, number)
    data, writes = segment.read_bytes(), batches(segment)
    changes = [at for at, body, _ in writes
               if (RAFT_CHANGE,) in struct.iter_unpack("<8xB7x", data[at + 16:body])]
    overwrite(segment, changes[-count], bytes(writes[-1][2] - changes[-count]))


class Ledger:
    """A cluster with one account that gets every payment."""

    def __init__(self, run, cluster, book, account):
        self.run, self.cluster, self.book, self.account = run, cluster, book, account
        self.paid = 0

    @classmethod
    def of_case(cls, run, name, nodes, **options):
        """A stopped one that an earlier release wrote: see tests/releases/data/make-case."""
        cluster, facts = case_cluster(run, name, nodes, **options)
        ledger = cls(run, cluster, Book(facts["currency"], facts["bank"]), facts["account"])
        ledger.paid = facts["paid"]
        return ledger

    @classmethod
    async def start(cls, run, payments=10, first_build=None, **options):
        """Node 1 runs `first_build`, so the ledger gets a feature level that this build has."""
        cluster = run.cluster(**options)
        cluster.format()
        cluster.start(1, build=first_build)
        cluster.start()
        client = await run.client(cluster, await cluster.wait_leader())
        book = await Book.make(client)
        ledger = cls(run, cluster, book, await book.customer(client))
        await ledger.pay(payments)
        await cluster.wait_equal()
        return ledger

    async def pay(self, count=1, pad=0):
        client = await self.run.client(self.cluster, await self.cluster.wait_leader())
        more = {"metadata": {"pad": "x" * pad}} if pad else {}
        for _ in range(count):
            await client.settled("payment.create", payment(self.book.bank, self.account, 1, **more))
            self.paid += 1

    async def stop(self, *numbers):
        for number in numbers or self.cluster.running():
            assert (await self.cluster.terminate(number, 8))[0] == 0

    async def logged(self, number, text, count=1, seconds=20):
        async def there():
            return self.cluster.log_text(number).count(text) >= count
        await wait_until(f"node {number} to log '{text}'", seconds, there)

    async def check(self):
        """Payments run, none is lost, and no node has given up its vote."""
        await self.pay()
        client = await self.run.client(self.cluster, await self.cluster.wait_leader())
        assert await posted(client, self.account) == self.paid
        await self.cluster.wait_equal()
        for number, node in self.cluster.nodes.items():
            assert not node.process or "rejoin" not in self.cluster.log_text(number), number
