"""`top -H` tells a node's threads apart, and the process keeps its name."""
from pathlib import Path

from cluster import wait_until
from harness import case


@case()
async def each_busy_thread_has_the_name_of_its_job(run):
    process = Path(f"/proc/{(await run.common()).nodes[1].process.pid}")

    async def named():
        try:
            names = [one.read_text().strip() for one in process.glob("task/*/comm")]
        except (FileNotFoundError, ProcessLookupError):
            return False  # a temporary thread has ended
        return names.count("worker") == 2 and {"ledger", "scrub", "log", "pool"} <= set(names)
    await wait_until("the names", 10, named)
    assert (process / "comm").read_text() == "payledgerd\n"
