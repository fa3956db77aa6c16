"""payledger-upgrade on real nodes of release 0.6.3. test_package.py runs it under systemd."""
import asyncio
import contextlib
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from book import Book, Stream, check_stream
from cluster import free_ports, wait_until
from harness import HERE, TREE, case
from health import problems, shown
from releases import CONFIG, TENTH, TRY_AGAIN, daemon, extract_case, release_build
from surroundings import UNIT

FINAL_STATUSES = re.search(r"^RestartPreventExitStatus=(.*)", UNIT.read_text(), re.MULTILINE)[1]


class Command:
    """One run of payledger-upgrade."""

    def __init__(self, log, arguments, **options):
        self.log = log
        with log.open("w") as file:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *arguments], stdin=subprocess.DEVNULL,
                stdout=file, stderr=file, start_new_session=True, **options)

    async def says(self, text):
        async def said():
            assert text in self.log.read_text(), self.log.read_text()
            return True
        await wait_until(repr(text), 90, said)

    async def ends(self, status=0, text="and is ready"):
        async def ended():
            assert self.process.poll() is not None, self.log.read_text()
            return True
        await wait_until("the command's end", 120, ended)
        said = self.log.read_text()
        assert self.process.returncode == status and text in said, (self.process.returncode, said)

    def kill(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class Machines:
    """Plays systemd on the machines of a cluster, after the installation of the new release."""

    def __init__(self, run, cluster):
        self.cluster, self.top = cluster, Path(cluster.dir)
        self.commands = []
        self.jobs = []  # each started node, with the nodes that ran when its job arrived
        self.broken = False  # the new release does not start
        cluster.build = run.build
        (self.top / "bin").mkdir()
        for path in (run.binary("payledger"), run.binary("payledgerd"), f"{HERE}/fake_systemctl",
                     f"{TREE}/scripts/packaging/payledger-upgrade"):
            (self.top / "bin" / Path(path).name.removeprefix("fake_")).symlink_to(path)
        for number, node in cluster.nodes.items():
            (self.top / f"unit{number}").mkdir()
            self.set(number, LoadState="loaded", User="", ExecMainStatus=0,
                     RestartPreventExitStatus=FINAL_STATUSES,
                     MainPID=node.process.pid if node.process else 0,
                     ActiveState="active" if node.alive() else "failed")
        self.tasks = [asyncio.create_task(self.serve(number)) for number in cluster.nodes]

    def set(self, number, **properties):
        for name, value in properties.items():
            (self.top / "property").write_text(str(value))
            (self.top / "property").rename(self.top / f"unit{number}" / name)

    async def serve(self, number):
        job = self.top / f"unit{number}/job"
        while True:
            while not job.exists() or not job.read_text():
                await asyncio.sleep(0.05)
            if job.read_text() == "start\n" and self.cluster.nodes[number].alive():
                job.unlink()  # it was requested during a restart, which has ended since
                continue
            self.jobs.append((number, self.cluster.running()))
            self.set(number, ActiveState="deactivating")
            await self.cluster.terminate(number, 20)
            await asyncio.sleep(1.5)  # a slow start, during which no other node may stop
            if not self.broken:
                self.cluster.start(number)
            self.set(number, MainPID=self.cluster.nodes[number].process.pid,
                     ActiveState="failed" if self.broken else "active")
            job.unlink()

    def upgrade(self, number, *options, **environment):
        self.commands.append(Command(
            self.top / f"upgrade{len(self.commands)}.out",
            ["payledger-upgrade", "--config", self.cluster.config, "--node", str(number), "--unit",
             f"unit{number}", *options], cwd=self.top,
            env={**{name: text for name, text in os.environ.items() if name != "PAYLEDGER_KEY"},
                 "PATH": f"{self.top}/bin:{os.defpath}", "HOME": str(self.top / "bin"),
                 "RUNTIME_DIRECTORY": str(self.top), **environment}))
        return self.commands[-1]

    def close(self):
        for task in self.tasks:
            task.cancel()
        for command in self.commands:
            command.kill()


async def old_cluster(run, **options):
    cluster = run.cluster(**options)
    cluster.build = release_build(TENTH)
    cluster.format()
    cluster.start()
    await cluster.wait_leader()
    return cluster


@case(240, sanitized=False)
async def all_machines_run_it_at_once_and_are_interrupted(run):
    cluster = await old_cluster(run, nodes=run.rounds(3, 5))
    everyone = list(cluster.nodes)
    client = await run.client(cluster)
    book = await Book.make(client)
    accounts = [await book.customer(client, overdraft="unlimited") for _ in range(2)]
    stream = Stream(cluster, book, accounts, rate=5)
    stream.start()
    with contextlib.closing(Machines(run, cluster)) as machines:
        commands = [machines.upgrade(number) for number in everyone]
        await commands[2].says("goes first")
        await machines.upgrade(3).ends(TRY_AGAIN, "another run")

        async def second_restart():
            return len(machines.jobs) > 1
        await wait_until("the restart of node 2", 90, second_restart)
        for command in commands:
            command.kill()
        for command in [machines.upgrade(number) for number in everyone]:
            await command.ends()
        assert machines.jobs == [(number, everyone) for number in everyone], machines.jobs
    await stream.flowing(10)
    await stream.stop()
    await check_stream(cluster, await run.client(cluster), stream)
    for number in everyone:
        assert (await cluster.status(number))["version"] != "0.6.3"
        assert "switched to the rebuilt ledger" in cluster.log_text(number)


@case(240, sanitized=False)
async def no_node_stops_while_another_is_down(run):
    cluster = await old_cluster(run, tls=True, top='# node 1 { client = "127.0.0.1:1" }')
    node = ["--node", f"127.0.0.1:{cluster.nodes[1].client_port}", "--ca", f"{cluster.pki}/ca.pem"]
    cluster.tool("access", "close", *node)
    created = cluster.tool("user", "create", "upgrade", "--role", "operate", *node)
    cluster.key = re.search(r"plk1_\S+", created.stdout)[0]
    key = {"PAYLEDGER_KEY": cluster.key}
    cluster.kill(3)
    await cluster.wait_leader()
    with contextlib.closing(Machines(run, cluster)) as machines:
        await machines.upgrade(1).ends(CONFIG, "set PAYLEDGER_KEY")
        await machines.upgrade(2, "--address", node[1], **key).ends(CONFIG, "leads to node 1")
        await machines.upgrade(1, "--config", "none", **key).ends(CONFIG, "test failed")
        await machines.upgrade(2, "--alone", "--wait", "2", **key).ends(TRY_AGAIN, "gave up")
        waiting = machines.upgrade(1, "--no-rebuild", **key)
        await waiting.says("not all nodes are up")
        assert not machines.jobs

        await machines.upgrade(3, **key).ends()
        machines.broken = True
        await waiting.ends(1, "did not restart")
        await machines.upgrade(2, "--wait", "2", **key).ends(TRY_AGAIN, "gave up")
        assert machines.jobs == [(3, [1, 2]), (1, [1, 2, 3])], machines.jobs


@case(120, sanitized=False)
async def no_node_stops_while_the_others_cannot_reach_each_other(run):
    cluster = run.cluster()
    cluster.build = release_build(TENTH)
    ports = {number: cluster.nodes[number].peer_port for number in (2, 3)}
    complete = cluster.write_config(path=f"{cluster.dir}/complete.conf")
    for number, port in ports.items():  # only node 1 knows where these two listen
        cluster.node_lines[number] = f'peer_listen = "127.0.0.1:{port}"'
        cluster.nodes[number].peer_port = free_ports(1)[0]
    cluster.format()
    cluster.start(1, config=complete)
    cluster.start()

    async def leads():
        await asyncio.to_thread(cluster.post, 1, "cluster.lead", {"node": 1})
        status = await cluster.status(1)
        return status["leader"] == 1 and all(row["reachable"] for row in status["nodes"])
    await wait_until("node 1 to lead both others", 30, leads, 0.2)
    with contextlib.closing(Machines(run, cluster)) as machines:
        await machines.upgrade(1, "--no-rebuild", "--wait", "10").ends(TRY_AGAIN, "not all nodes")
        assert not machines.jobs


def posing_as(cluster, version):
    """A copy of release 0.6.3 that reports another version. It has the handshake of 0.6.0."""
    build = Path(cluster.dir, version)
    build.mkdir()
    program = Path(shutil.copy(f"{release_build(TENTH)}/payledgerd", build))
    program.write_bytes(program.read_bytes().replace(b"0.6.3", version.encode()))
    return build


@case(120, sanitized=False)
async def no_node_is_restarted_or_started_beside_an_older_release(run):
    refusal = ("node 3 runs 0.6.2, so node {} was left as it is. Upgrade all nodes to 0.6.3 first, "
               "or stop all nodes and upgrade them together")
    cluster = await old_cluster(run, nodes=3)
    older = posing_as(cluster, "0.6.2")
    cluster.kill(3)
    with contextlib.closing(Machines(run, cluster)) as machines:
        waiting = machines.upgrade(1, "--no-rebuild")
        await waiting.says("not all nodes are up")
        cluster.start(3, build=older)
        machines.set(3, MainPID=cluster.nodes[3].process.pid, ActiveState="active")
        await waiting.ends(CONFIG, refusal.format(1))
        await cluster.wait_leader()
        for number, *options in ((1,), (1, "--alone"), (3,)):
            await machines.upgrade(number, *options).ends(CONFIG, refusal.format(number))
            assert not Path(cluster.data_dir(number), "ledger.next").exists()
        await cluster.terminate(2, 20)
        machines.set(2, ActiveState="inactive")
        await machines.upgrade(2).ends(CONFIG, refusal.format(2))
        assert not machines.jobs

        for number in (1, 3):
            await cluster.terminate(number, 20)
            machines.set(number, ActiveState="inactive")
        for command in [machines.upgrade(number) for number in cluster.nodes]:
            await command.ends()


@case(120, sanitized=False)
async def a_node_that_has_never_run_is_not_started(run):
    """A warm standby would become a second cluster."""
    cluster = await old_cluster(run, nodes=1)
    await Book.make(await run.client(cluster))
    daemon(cluster, "backup", "--to", "backup")
    await cluster.terminate(1, 20)
    shutil.move(cluster.data_dir(1), f"{cluster.dir}/survivor")
    with contextlib.closing(Machines(run, cluster)) as machines:
        machines.set(1, ActiveState="inactive")
        await machines.upgrade(1).ends(CONFIG, "has never run")
        extract_case("never_run", cluster.dir)
        for unused in sorted(Path(cluster.dir, "unused").iterdir()):
            shutil.rmtree(cluster.data_dir(1), ignore_errors=True)
            unused.rename(cluster.data_dir(1))
            cluster.vouch(1, check=True)
            await machines.upgrade(1).ends(CONFIG, "has never run")
        for cluster.build in release_build(TENTH), run.build:
            for command in (["format"], ["restore", "--from", "survivor", "--accept-loss"],
                            ["restore", "--from", "backup"]):
                shutil.rmtree(cluster.data_dir(1), ignore_errors=True)
                daemon(cluster, *command)
                await machines.upgrade(1).ends(CONFIG, "has never run")
                await machines.upgrade(1, "--alone").ends(CONFIG, "has never run")
        assert not machines.jobs
        daemon(cluster, "restore", "--from", "backup", "--continue")

        cluster.start(1)
        await cluster.wait_leader()
        await cluster.terminate(1, 20)
        await machines.upgrade(1).ends()


@case(120, sanitized=False)
async def a_node_whose_exit_status_forbids_a_restart_is_not_started(run):
    cluster = await old_cluster(run, nodes=1)
    cluster.kill(1)
    with contextlib.closing(Machines(run, cluster)) as machines:
        machines.set(1, RestartPreventExitStatus=f"{FINAL_STATUSES} 99")
        for status in [*FINAL_STATUSES.split(), 99]:
            machines.set(1, ExecMainStatus=status)
            await machines.upgrade(1).ends(1, f"exited with status {status}")
        machines.set(1, RestartPreventExitStatus="")  # a unit of the operator's own
        for status in FINAL_STATUSES.split():
            machines.set(1, ExecMainStatus=status)
            await machines.upgrade(1).ends(1, f"exited with status {status}")
        assert not machines.jobs
        machines.set(1, ExecMainStatus=6)  # SIGABRT, and a part of 64
        await machines.upgrade(1).ends()


@case(240, long_only=True, sanitized=False)
async def a_preserved_ledger_blocks_neither_the_upgrade_nor_the_last_release(run):
    cluster = await old_cluster(run, nodes=3)
    old_client = f"{cluster.build}/payledger"
    for number in cluster.nodes:
        Path(cluster.data_dir(number), "ledger.kept-7").mkdir()
    with contextlib.closing(Machines(run, cluster)) as machines:
        for number in cluster.nodes:
            await machines.upgrade(number).ends()
            for asked, node in cluster.nodes.items():
                await shown(cluster, asked, "the notices", lambda status: (
                    len(problems(status, "ledger_preserved")) == 3
                    and status["spare"] == 1
                    and all(one["severity"] == "notice" for one in status["problems"])))
                for client in (old_client, "payledger"):
                    said = cluster.program(client, "status", "--node",
                                           f"127.0.0.1:{node.client_port}", check=True).stdout
                    assert said.startswith("Payments run; any one node may fail.\n"), said
                    assert "payledgerd missing" in said, said
