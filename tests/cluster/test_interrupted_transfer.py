"""A node is killed after each file operation that replaces its ledger."""
from harness import case
from kill_procedures import PROCEDURES
from kill_sweep import sweep

REAL_TIMEOUTS = True


@case(300)
async def transfer(run):
    await sweep(run, PROCEDURES["transfer"])


@case(300)
async def transfer_over_a_long_log(run):
    await sweep(run, PROCEDURES["transfer over a long log"])


@case(300)
async def conversion(run):
    await sweep(run, PROCEDURES["conversion"])


@case(300)
async def conversion_without_rename_exchange(run):
    await sweep(run, PROCEDURES["conversion in steps"])


@case(300)
async def switch_to_a_rebuilt_ledger(run):
    await sweep(run, PROCEDURES["switch"])


@case(300)
async def switch_without_rename_exchange(run):
    await sweep(run, PROCEDURES["switch in steps"])


@case(300)
async def repair_of_a_corrupt_ledger(run):
    await sweep(run, PROCEDURES["repair"])


@case(300)
async def repair_without_rename_exchange(run):
    await sweep(run, PROCEDURES["repair in steps"])
