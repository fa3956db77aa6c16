"""A node is killed after each file operation that makes it a new member."""
from harness import case
from kill_procedures import PROCEDURES
from kill_sweep import sweep

REAL_TIMEOUTS = True


@case(300)
async def rejoin(run):
    await sweep(run, PROCEDURES["rejoin"])


@case(300)
async def join(run):
    await sweep(run, PROCEDURES["join"])
