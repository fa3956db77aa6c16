"""Failover to a standby whose directories were restored by different releases."""
import asyncio
import os

from book import Book, check_cluster, posted
from client import payment
from cluster import DATA_STATUS, wait_until
from harness import case
from releases import SECOND, THIRD, release_build


def program(run, commit):
    """The build directory of a release, or of the current code for None."""
    return release_build(commit) if commit else run.build


class Standby:
    """A one-node ledger at level 1, its backup, and three machines that restore it."""

    def __init__(self, run):
        self.run = run
        self.source = run.cluster(nodes=1)
        self.backup = os.path.join(self.source.dir, "backup")
        self.cluster = run.cluster(nodes=3)
        self.cluster.make_pki()
        self.cluster.write_config()
        self.paid = 0
        self.client = self.book = self.account = None

    @classmethod
    async def restored_by(cls, run, *commits):
        standby = cls(run)
        standby.source.build = release_build(SECOND)
        standby.source.format()
        await standby.extend_backup()
        for number, commit in enumerate(commits, 1):
            standby.restore(number, commit)
        return standby

    async def extend_backup(self):
        self.source.start()
        client = await self.run.client(self.source, await self.source.wait_leader())
        if self.book is None:
            self.book = await Book.make(client)
            self.account = await self.book.customer(client)
        await self.pay(client)
        await self.source.terminate(1)
        self.source.daemon("backup", "--config", self.source.config, "--node", "1", "--to",
                           self.backup, check=True)

    def restore(self, number, commit, *options):
        self.cluster.build = program(self.run, commit)
        self.cluster.daemon("restore", "--config", self.cluster.config, "--node", str(number),
                            "--from", self.backup, *options, check=True)
        self.cluster.build = self.run.build

    async def start(self, commits, leader):
        """commits: {node number: the release that runs it}."""
        for number, commit in commits.items():
            self.cluster.start(number, build=program(self.run, commit))
        await self.cluster.wait_leader()

        async def leads():
            await asyncio.to_thread(self.cluster.post, leader, "cluster.lead", {"node": leader})
            return await self.cluster.leader() == leader
        await wait_until(f"node {leader} to lead", 20, leads, 0.2)
        self.client = await self.run.client(self.cluster, await self.cluster.wait_leader())

    async def pay(self, client):
        await client.settled("payment.create", payment(self.book.bank, self.account, 1))
        self.paid += 1

    async def check_works_at(self, level):
        await self.pay(self.client)
        await self.cluster.wait_equal()
        for number in self.cluster.nodes:
            client = await self.run.client(self.cluster, number)
            await self.pay(client)
            assert await posted(client, self.account) == self.paid
            assert (await self.cluster.metrics(number))["payledger_level"] == level
        assert await self.cluster.metric_sum("payledger_copies_served_total") == 0
        await check_cluster(self.cluster)


@case(60)
async def directories_of_three_releases_form_one_cluster(run):
    for leader, level in ((1, 1), (2, 2)):
        standby = await Standby.restored_by(run, SECOND, THIRD, None)
        await standby.start(dict.fromkeys((1, 2, 3)), leader)
        await standby.check_works_at(level)


@case(60)
async def the_first_command_may_raise_the_level(run):
    standby = await Standby.restored_by(run, SECOND, THIRD, SECOND)
    await standby.start(dict.fromkeys((1, 2, 3)), 1)
    await standby.client.call("cluster.upgrade", {"to": 2})
    await standby.check_works_at(2)


@case(60)
async def the_leader_takes_the_level_of_an_older_program(run):
    """Node 3 cannot change its level. It starts after the election."""
    for restorer, older, level in ((None, SECOND, 1), (None, THIRD, 2), (SECOND, THIRD, 2)):
        standby = await Standby.restored_by(run, restorer, restorer, older)
        await standby.start({1: None, 2: None}, 1)
        standby.cluster.start(3, build=program(run, older))

        async def adopted(cluster=standby.cluster, level=level):
            return (await cluster.metrics(1))["payledger_level"] == level
        await wait_until("the leader to change its level", 10, adopted)
        await standby.cluster.wait_leader()
        await standby.check_works_at(level)


@case(60)
async def an_upgraded_standby_keeps_its_level(run):
    standby = await Standby.restored_by(run, SECOND, SECOND, SECOND)
    await standby.extend_backup()
    commits = {1: None, 2: None, 3: SECOND}
    for number, commit in commits.items():
        standby.restore(number, commit, "--continue")
    await standby.start({1: None, 2: None}, 1)
    await standby.pay(standby.client)
    await standby.start(commits, 1)
    await standby.check_works_at(1)


@case(60)
async def a_cluster_that_failed_under_the_last_release_comes_back(run):
    standby = await Standby.restored_by(run, THIRD, SECOND, SECOND)
    await standby.start(dict.fromkeys((1, 2, 3), THIRD), 1)
    await standby.pay(standby.client)
    for number in (2, 3):
        assert await standby.cluster.wait_exit(number, 10) == DATA_STATUS
    await standby.start({2: None, 3: None}, 2)
    await standby.check_works_at(2)
