"""A command is killed after each of its file operations, and is then repeated."""
from harness import case
from kill_procedures import PROCEDURES
from kill_sweep import sweep

REAL_TIMEOUTS = True


@case(300)
async def moved(run):
    await sweep(run, PROCEDURES["moved"])


@case(300)
async def backup(run):
    await sweep(run, PROCEDURES["backup"])


@case(300)
async def restore(run):
    await sweep(run, PROCEDURES["restore"])


@case(300)
async def restore_with_loss(run):
    await sweep(run, PROCEDURES["restore --accept-loss"])


@case(300)
async def restore_of_a_standby(run):
    await sweep(run, PROCEDURES["restore --continue"])


@case(300)
async def rebuild(run):
    await sweep(run, PROCEDURES["rebuild"])
