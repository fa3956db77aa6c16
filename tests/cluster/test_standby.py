"""Failover to a standby whose directories were restored by different releases."""
import os
import pathlib

from book import check_cluster, posted
from client import payment
from harness import case
from releases import SECOND, TENTH, THIRD, case_cluster, daemon, release_build


class Standby:
    """Three machines that have restored the backup of a ledger at level 1."""

    def __init__(self, run, *sources):
        """sources: for each node, a directory of the archive, or None for a restore now."""
        self.run = run
        self.cluster, self.facts = case_cluster(run, "standby", 3)
        self.paid = self.facts["paid"]
        self.client = None
        pathlib.Path(self.cluster.dir, "data").mkdir()
        for number, source in enumerate(sources, 1):
            if source:
                os.rename(f"{self.cluster.dir}/{source}/node{number}",
                          self.cluster.data_dir(number))
                self.cluster.vouch(number, check=True)
            else:
                daemon(self.cluster, "restore", "--from", "backup", node=number)

    async def start(self, leader, *numbers):
        self.cluster.start(*numbers)
        await self.cluster.lead(leader)
        self.client = await self.run.client(self.cluster, leader)

    async def pay(self, client):
        await client.settled("payment.create",
                             payment(self.facts["bank"], self.facts["account"], 1))
        self.paid += 1

    async def check_works_at(self, level):
        await self.pay(self.client)
        await self.cluster.wait_equal()
        for number in self.cluster.nodes:
            client = await self.run.client(self.cluster, number)
            await self.pay(client)
            assert await posted(client, self.facts["account"]) == self.paid
            assert (await self.cluster.metrics(number))["payledger_level"] == level
        assert await self.cluster.metric_sum("payledger_copies_served_total") == 0
        await check_cluster(self.cluster)


@case(60)
async def directories_of_three_releases_form_one_cluster(run):
    for leader, level in ((1, 1), (2, 2)):
        standby = Standby(run, SECOND, THIRD, None)
        await standby.start(leader)
        await standby.check_works_at(level)


@case(60)
async def the_first_command_may_raise_the_level(run):
    standby = Standby(run, SECOND, THIRD, SECOND)
    await standby.start(1)
    await standby.client.call("cluster.upgrade", {"to": 2})
    await standby.check_works_at(2)


@case(60)
async def an_upgraded_standby_keeps_its_level(run):
    """Node 3 has only come as far as the last release, and starts after the first payment."""
    standby = Standby(run, SECOND, SECOND, SECOND)
    cluster = standby.cluster
    for number, cluster.build in ((3, release_build(TENTH)), (1, run.build), (2, run.build)):
        daemon(cluster, "restore", "--from", "longer", "--continue", node=number)
    standby.paid += 1
    await standby.start(1, 1, 2)
    await standby.pay(standby.client)
    cluster.start(3, build=release_build(TENTH))
    await standby.start(1)
    await standby.check_works_at(1)


@case(60)
async def a_cluster_that_failed_under_the_third_release_comes_back(run):
    standby = Standby(run, "failed", "failed", "failed")
    standby.paid += 1
    await standby.start(2)
    await standby.check_works_at(2)
