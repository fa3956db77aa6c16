"""A TCP proxy between nodes that can be slowed down, how a state transfer is caught half-way, or
that keeps connections open and passes nothing on, as proxies and firewalls do that forgot them.

`peer` in cluster.conf names the proxy, `peer_listen` the node behind it.
"""
import asyncio
import contextlib

from cluster import free_ports

CHUNK_BYTES = 16 * 1024


class Proxy:
    """Forwards to one port. bytes_per_s: None for as fast as it goes."""

    def __init__(self, listen_port, target_port):
        self.listen_port = listen_port
        self.target_port = target_port
        self.bytes_per_s = None
        self.forwarded = 0
        self.hangs = 0  # so many connections, the first ones, pass nothing on
        self.accepted = 0
        self.server = None
        self.tasks = set()

    async def start(self):
        self.server = await asyncio.start_server(self._accept, "127.0.0.1", self.listen_port)

    def hang(self):
        """For ever; connections to come pass."""
        self.hangs = self.accepted

    def reset(self):
        """Ends the open connections; new ones pass."""
        for task in list(self.tasks):
            task.cancel()

    async def _accept(self, reader, writer):
        self.accepted += 1
        number = self.accepted
        try:
            there_reader, there_writer = await asyncio.open_connection("127.0.0.1",
                                                                       self.target_port)
        except OSError:
            writer.transport.abort()
            return
        for source, sink in ((reader, there_writer), (there_reader, writer)):
            task = asyncio.ensure_future(self._pump(number, source, sink))
            self.tasks.add(task)
            task.add_done_callback(self.tasks.discard)

    async def _pump(self, number, reader, writer):
        with contextlib.suppress(OSError, asyncio.CancelledError):
            while data := await reader.read(CHUNK_BYTES):
                if number <= self.hangs:
                    continue
                self.forwarded += len(data)
                if self.bytes_per_s:
                    await asyncio.sleep(len(data) / self.bytes_per_s)
                writer.write(data)
                await writer.drain()
        writer.transport.abort()

    async def close(self):
        self.server.close()
        for task in list(self.tasks):
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)


class DistantProxy(Proxy):
    """Delays each direction by half a round trip, and a new connection by TCP's handshake."""

    def __init__(self, listen_port, target_port, trip_s):
        super().__init__(listen_port, target_port)
        self.trip_s = trip_s

    async def _accept(self, reader, writer):
        await asyncio.sleep(self.trip_s)
        await super()._accept(reader, writer)

    async def _pump(self, number, reader, writer):
        def deliver(data):
            if not writer.is_closing():
                writer.write(data)
        loop = asyncio.get_running_loop()
        with contextlib.suppress(OSError, asyncio.CancelledError):
            while data := await reader.read(CHUNK_BYTES):
                loop.call_later(self.trip_s / 2, deliver, data)
            await asyncio.sleep(self.trip_s / 2)
        writer.close()


@contextlib.asynccontextmanager
async def proxied(run, **options):
    """A running cluster, and {(from, to): the proxy through which one node dials another}."""
    cluster = run.cluster(**options)
    cluster.format()
    proxies = {}
    try:
        for one in cluster.nodes:
            text = cluster.config_text()
            others = [node for node in cluster.nodes.values() if node.number != one]
            for node in others:
                port, = free_ports(1)
                proxies[one, node.number] = Proxy(port, node.peer_port)
                await proxies[one, node.number].start()
                text = text.replace(f'peer = "127.0.0.1:{node.peer_port}"',
                                    f'peer = "127.0.0.1:{port}"')
            cluster.start(one, config=cluster.write_config(text, f"{cluster.dir}/{one}.conf"))
        await cluster.wait_leader()
        yield cluster, proxies
    finally:
        for proxy in proxies.values():
            await proxy.close()
