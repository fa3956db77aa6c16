"""The two functions that payledgerd replaces for libraft. Both depend on how the program is linked,
and a node without them is only slower."""
import re
from pathlib import Path

from book import Book
from cluster import wait_until
from harness import Skip, case, require_program
from subprocesses import output


@case(sanitized=False)  # such a build links libraft dynamically
async def the_log_is_written_with_the_fast_checksum(run):
    """See cmake/static_raft.cmake."""
    listing = output(require_program("objdump", "binutils"), "--private-headers",
                     "--disassemble=uvSegmentBufferAppend", run.binary("payledgerd"))
    if "libraft.so" in listing:
        raise Skip("this build links libraft dynamically")
    called = set(re.findall(r"<(\w*byteCrc32)>", listing))
    assert called == {"__wrap_byteCrc32"}, called


@case()
async def the_end_of_a_segment_does_not_block_the_event_loop(run):
    """See consensus/log/aio.h. A snapshot ends the segment, and the event loop calls io_setup."""
    cluster = run.cluster(nodes=1, raft="snapshot_seconds = 1")
    cluster.format()
    trace = Path(cluster.dir, "trace")
    cluster.start(prefix=(require_program("strace", "strace"), "--daemonize", "--follow-forks",
                          "--trace=io_setup,io_destroy", f"--output={trace}"))
    await cluster.wait_leader()

    def threads(call):
        return re.findall(rf"^(\d+) +{call}\(", trace.read_text(), re.MULTILINE)
    at_start = len(threads("io_destroy"))
    client = await run.client(cluster)
    book = await Book.make(client)

    async def ended():
        await book.customer(client)
        return len(threads("io_destroy")) > at_start
    await wait_until("the end of a segment", 20, ended, 0.1)
    cluster.kill(1)
    assert set(threads("io_destroy")).isdisjoint(threads("io_setup")), trace.read_text()
