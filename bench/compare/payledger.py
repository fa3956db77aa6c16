"""This cluster: three nodes on loopback with TLS between them and flushes on, driven by its own
`payledger bench`."""

import asyncio
import contextlib
import json
import os
import signal
import sys
import time

from . import figures, workload, workspace

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "cluster"))

import cluster as clusters  # noqa: E402: the path comes first

MAP_MB = 65536
READY_S = 60
BENCH_WRONG = 1  # the exit status of `payledger bench` when a check failed
SECONDS_MORE = 120  # of a round, beyond its own time and a share of its accounts
FILL_S_MAX = 3600
FILL_STEP_S = 20
WORKERS_MIN = 2  # gateway threads; more than there are cores cost more than they bring
VERIFIED_IDS = 2000  # asked for after each round; the totals are always compared


def free_ports(count: int) -> list[int]:
    return clusters.free_ports(count)


def wait_until(what: str, seconds: float, condition: object) -> None:
    """Polls an asynchronous condition."""
    asyncio.run(clusters.wait_until(what, seconds, condition))


def helpers(build):
    """The paths of the relay and of the slow disk: in this build, or else in build/release."""
    for folder in (build, os.path.join(ROOT, "build", "release")):
        paths = [os.path.join(folder, "bench", name) for name in ("relay", "libslow_disk.so")]
        if all(map(os.path.exists, paths)):
            return paths
    raise workspace.Failed("a helper program is missing: run scripts/build release relay slow_disk")


class Configured(clusters.Cluster):
    """A cluster as scripts/cluster makes it, in the run's directory."""

    def config_text(self):
        return super().config_text().replace(
            "workers = 2", f"workers = {max(WORKERS_MIN, os.cpu_count() or 1)}").replace(
            "map_mb = 2048", f"map_mb = {MAP_MB}")


class Payledger:
    name = "payledger"
    title = "payledger"

    def __init__(self, space, build, tls=False, raft="", node_lines=None, label="payledger",
                 client=None, top="", nodes=3):
        self.space = space
        self.build = build
        self.client = client or build  # the build whose `payledger` generates the load
        self.cluster = Configured(build, tls=tls, raft=raft, node_lines=node_lines, name="bench",
                                  top=top, nodes=nodes, base=space.folder(label))
        self.tls = tls
        self.opened = 0  # accounts, by this program
        self.only = None  # nodes that clients use; all of them where None
        self.paused = False
        self.relay = None
        self.env = {}  # of the nodes

    # ---- life --------------------------------------------------------------------------------

    def slow_down(self, round_trip_ms: float, flush_ms: int) -> None:
        """Before the start: delays the peer links, and makes every flush take longer."""
        relay, shim = helpers(self.client)
        if flush_ms:
            self.env = {"LD_PRELOAD": shim, "SLOW_DISK_MS": str(flush_ms), "SLOW_DISK_ASYNC": "1"}
        if round_trip_ms:
            nodes = self.cluster.nodes.values()
            ports = []
            for node, inner in zip(nodes, free_ports(len(nodes))):
                self.cluster.node_lines[node.number] = f'peer_listen = "127.0.0.1:{inner}"'
                ports += [str(node.peer_port), str(inner)]
            self.relay = self.space.spawn("relay", relay, str(int(round_trip_ms * 500)), *ports)

    def start(self) -> None:
        self.cluster.format()
        self.cluster.start(env=self.env)
        self.ready()

    def ready(self) -> int:
        """Waits for a leader; returns its number."""
        return asyncio.run(self.cluster.wait_leader(READY_S))

    def roots(self) -> list[int]:
        return [node.process.pid for node in self.cluster.nodes.values() if node.alive()]

    def pause(self) -> None:
        self.paused = True
        workspace.pause(self.roots())

    def resume(self) -> None:
        if self.paused:
            workspace.resume(self.roots())
            self.paused = False
            self.ready()

    def close(self) -> None:
        for number in self.cluster.nodes:
            self.cluster.signal(number, signal.SIGCONT)
        self.cluster.close()
        if self.relay is not None:
            self.space.stop(self.relay)

    # ---- asking ------------------------------------------------------------------------------

    def addresses(self):
        return ",".join(f"127.0.0.1:{self.cluster.nodes[number].client_port}"
                        for number in self.only or self.cluster.nodes)

    def tool(self, *arguments, timeout_s=600, env=None):
        tls = ["--ca", os.path.join(self.cluster.pki, "ca.pem")] if self.tls else []
        return self.space.call(os.path.join(self.client, "payledger"), *arguments, *tls,
                               "--node", self.addresses(), timeout_s=timeout_s, env=env,
                               wrong=BENCH_WRONG)

    def metrics(self, number: int) -> dict[str, float]:
        return asyncio.run(self.cluster.metrics(number))

    def stored(self) -> int:
        """Payments in the ledger."""
        leader = self.ready()
        return int(self.cluster.post(leader, "ledger.info")["result"]["payments"])

    def disk_bytes(self, number: int, part: str = "ledger") -> int:
        """What a node's files take on the disk."""
        total = 0
        for folder, _, names in os.walk(os.path.join(self.cluster.data_dir(number), part)):
            for name in names:
                with contextlib.suppress(OSError):
                    total += os.stat(os.path.join(folder, name)).st_blocks * 512
        return total

    def written_bytes(self):
        """What was written to the nodes' block device so far, divided among them; 0 without one.
        A process's own count is too high where the page cache has large folios."""
        device = os.stat(self.cluster.dir).st_dev
        path = f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat"
        with contextlib.suppress(OSError), open(path, encoding="ascii") as file:
            return int(file.read().split()[6]) * 512 / len(self.cluster.nodes)
        return 0

    # ---- load --------------------------------------------------------------------------------

    def arguments(self, load):
        wanted = {"--connections": load.clients, "--in-flight": load.in_flight,
                  "--payments": load.payments, "--accounts": load.accounts,
                  "--seconds": load.seconds, "--warmup": load.warmup, "--ids": load.ids,
                  "--distribution": load.distribution, "--verify": VERIFIED_IDS}
        if load.shape != "plain":
            wanted["--shape"] = load.shape
        if load.rate:
            wanted["--rate"] = load.rate
        return ["bench", "--json", *(str(word) for pair in wanted.items() for word in pair),
                *load.more]

    def open(self, accounts: int) -> None:
        """Opens accounts that do not exist yet; a round of one second does it."""
        if self.opened < accounts:
            self.run(workload.Workload(clients=8, in_flight=16, accounts=accounts, seconds=1,
                                       warmup=0))
            self.opened = accounts

    def fill(self, payments, accounts, seconds_max=FILL_S_MAX):
        """Pays in batches until so many payments are stored or the time is over. Returns how
        many are stored."""
        self.open(accounts)
        end = time.monotonic() + seconds_max
        stored = self.stored()
        rate = 50_000
        while stored < payments and time.monotonic() < end:
            seconds = min(FILL_STEP_S, (payments - stored) / rate, end - time.monotonic())
            seconds = max(1, int(seconds))
            done = self.run(workload.Workload(clients=4, in_flight=4, payments=1000,
                                              accounts=accounts, seconds=seconds, warmup=0))
            rate = max(1000, done["payments_per_s"])
            stored = self.stored()
        return stored

    def run(self, load, timeout_s=None, env=None) -> dict:
        before = self.written_bytes()
        out = self.tool(*self.arguments(load), env=env,
                        timeout_s=timeout_s or load.seconds + load.warmup + SECONDS_MORE +
                        load.accounts // 1000)
        self.opened = max(self.opened, load.accounts)
        result = read_report(out)
        result["written_bytes_per_payment"] = figures.ratio(self.written_bytes() - before or None,
                                                            result["posted_in_all"])
        return result


def read_report(text):
    """What `payledger bench --json` printed, in the form of workload.result."""
    report = json.loads(text.strip().splitlines()[-1])
    measured = report["measured"]
    nodes = [node for node in report["nodes"] if node["known"]]
    leader = next((node for node in nodes if node["leader"]), {})
    of_reads = measured.get("reads", 0) > measured["posted"]
    return workload.result(
        report["reads_per_s" if of_reads else "payments_per_s"],
        report["read_latency_us" if of_reads else "latency_us"],
        right=report["checks"]["passed"], posted_in_all=report.get("run", measured)["posted"],
        posted=measured["posted"], refused=measured["refused"],
        overloaded=measured["overloaded"], unknown=measured["unknown"],
        load_cores=report["generator"]["cpu_cores"], load_busy=report["generator"]["busy"],
        cores=sum(node["cpu_cores"] for node in nodes),
        memory_bytes=max((node["memory_bytes"] for node in nodes), default=None),
        payments_per_entry=leader.get("payments_per_entry"),
        log_bytes_per_payment=leader.get("log_bytes_per_payment"),
        without_latency=report.get("without_latency_requests", 0),
        seconds=report["settings"]["duration_s"], series=report["series"],
        started_at=report["started_at"],
        settings=report["settings"])
