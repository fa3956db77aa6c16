"""Journals of another ledger, a mock peer that sends them, and checks after a state transfer."""
import asyncio
import contextlib
import dataclasses
import hashlib
import os
import pathlib
import signal
import ssl
import struct
from collections.abc import AsyncIterator

from book import Book, check_cluster, posted
from client import payment
from cluster import Cluster, wait_until
from harness import Run
from kill_procedures import folder
from kill_sweep import DOWN, PEER, VICTIM, Scene
from peer_port import COPY, hello
from preload import preloaded

REQUEST_BYTES = 153
AGREED = b"\x08"
LEFTOVERS = ("replay", "needs-state", "ledger.new", "ledger.download", "damaged")


def sealed(data: bytes) -> bytes:
    return data + hashlib.sha256(data).digest()


@dataclasses.dataclass
class Journal:
    """All records of a one-node cluster, as one backup file."""

    file: bytes
    level: int
    ledger: pathlib.Path

    def as_from(self, cluster: Cluster) -> bytes:
        """The file with the id of this cluster."""
        cluster_id = (folder(cluster) / "identity").read_bytes()[16:48]
        return sealed(self.file[:16] + cluster_id + self.file[48:-32])

    def response(self, file: bytes, level: int | None = None) -> bytes:
        seq, = struct.unpack_from("<Q", self.file, 56)
        position = struct.pack("<QQQqI", 10**6, 1, seq, 1, level or self.level) + self.file[-64:-32]
        return AGREED + position + struct.pack("<I", len(file)) + file


async def other_journal(run: Run) -> Journal:
    """It has the account `mallory`, and fewer records than the clusters of kill_procedures."""
    cluster = await run.started(nodes=1)
    client = await run.client(cluster, 1)
    book = await Book.make(client)
    await client.call("account.open", {"id": "mallory", "currency": book.currency})
    await client.call("payment.create", payment(book.bank, "mallory", 1000))
    level = (await cluster.status(1))["level"]
    cluster.daemon("backup", "--config", cluster.config, "--node", "1", "--to", "backup",
                   check=True)
    assert (await cluster.terminate(1))[0] == 0
    file, = pathlib.Path(cluster.dir, "backup").glob("*.ledger")
    return Journal(file.read_bytes(), level, folder(cluster, 1) / "ledger")


@contextlib.asynccontextmanager
async def mock_sender(cluster: Cluster, number: int, response: bytes) -> AsyncIterator[list[bytes]]:
    """Listens in place of a stopped node, and gives every request for the journal this response.
    Yields the list of those requests."""
    requests: list[bytes] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(asyncio.IncompleteReadError, ConnectionError, ssl.SSLError):
            said = await reader.readexactly(64)
            writer.write(hello(cluster, number, struct.unpack_from("<Q", said, 40)[0], said[6]))
            if said[6] == COPY and await reader.readexactly(4) == b"PCYA":
                requests.append(await reader.readexactly(REQUEST_BYTES - 4))
                writer.write(response)
                await reader.read()
        writer.close()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    key = os.path.join(cluster.pki, f"node{number}")
    tls.load_cert_chain(key + ".pem", key + ".key")
    server = await asyncio.start_server(serve, "127.0.0.1", cluster.nodes[number].peer_port,
                                        ssl=tls)
    try:
        yield requests
    finally:
        server.close()


def killed_after(run: Run, cluster: Cluster, number: int, operation: str) -> dict[str, str]:
    """The environment in which a node is killed after this file operation."""
    trace = pathlib.Path(cluster.dir, "trace")
    trace.unlink(missing_ok=True)  # operations are counted in it
    return {"LD_PRELOAD": preloaded(run, cluster, "tests/cluster/kill_after.c"),
            "PAYLEDGER_TEST_TRACE": str(trace),
            "PAYLEDGER_TEST_UNDER": os.path.realpath(folder(cluster, number)),
            "PAYLEDGER_TEST_KILL_AFTER": operation, "PAYLEDGER_TEST_KILL_COUNT": "1"}


async def kill_in_transfer(run: Run, cluster: Cluster, operation: str) -> None:
    """Starts all nodes, and kills the victim after this file operation."""
    cluster.start(PEER, DOWN)
    cluster.start(VICTIM, env=killed_after(run, cluster, VICTIM, operation))
    assert await cluster.wait_exit(VICTIM, 40) == -signal.SIGKILL


async def victim_logs(cluster: Cluster, text: str, after: int = 0) -> None:
    async def found() -> bool:
        return text in cluster.log_text(VICTIM)[after:]
    await wait_until(f"node {VICTIM} to log '{text}'", 40, found)


def leftovers(cluster: Cluster, number: int = VICTIM) -> list[str]:
    own = folder(cluster, number)
    in_ledger = {path.name for path in (own / "ledger").iterdir()} - {"data.mdb", "lock.mdb"}
    return [name for name in LEFTOVERS if (own / name).exists()] + sorted(in_ledger)


async def check_transferred(run: Run, scene: Scene) -> None:
    """Starts all nodes. The victim must have every payment, and no file of the transfer."""
    cluster = scene.cluster
    cluster.start()
    await cluster.wait_leader(40)
    await cluster.wait_equal(40)
    client = await run.client(cluster, VICTIM)
    assert await posted(client, scene.credit) == len(scene.ids)
    assert not leftovers(cluster)
    await check_cluster(cluster)
