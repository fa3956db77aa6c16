"""A node is killed after each file operation that shortens its log."""
from harness import case
from kill_procedures import PROCEDURES
from kill_sweep import sweep

REAL_TIMEOUTS = True


@case(300)
async def snapshot(run):
    await sweep(run, PROCEDURES["snapshot"])


@case(300)
async def truncation(run):
    await sweep(run, PROCEDURES["truncation"])


@case(300)
async def log_repair(run):
    await sweep(run, PROCEDURES["log repair"])
