"""One walk, as the first process of its own namespaces: SEED PROGRAMS STORE. It prints JSON."""

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path

from . import plan, strays
from .backups import Backups
from .checks import Failure
from .ending import Ending
from .events import Events
from .payer import Payer
from .runbooks import Operator
from .world import World

SCRATCH = Path("/run/walk")


async def walk(world: World) -> None:
    world.note(str(world.plan))
    await asyncio.gather(*(node.require("format") for node in world.nodes))
    payer = Payer(world)
    payer.quiet = True
    backups, operator = Backups(world, payer), Operator(world)

    async def steps() -> None:
        await payer.open_accounts()
        events = Events(world, payer, backups, operator)
        world.step = plan.SCENARIO_STEPS if world.plan.scenario else 0
        while world.step < plan.STEPS:
            await events.step()
        await Ending(world, payer, backups, operator).run()
    jobs = (world.watch(), world.watch_repairs(), world.join_new_disks(), payer.keep_paying(),
            backups.serve(), operator.watch(), strays.watch(world), steps())
    done, _ = await asyncio.wait([asyncio.create_task(job) for job in jobs],
                                 return_when=asyncio.FIRST_COMPLETED)
    for task in done:
        task.result()


def main(seed: str, programs: str, store: str) -> None:
    if os.getpid() != 1:
        sys.exit("use jepsen/run walk")
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    SCRATCH.mkdir()
    world = World(plan.draw(int(seed)), SCRATCH, Path(store), Path(programs))
    reason = None
    try:
        asyncio.run(walk(world))
    except Failure as failure:
        reason = str(failure)
        world.note(f"FAILED: {reason}")
    for node in world.machines + world.formers:
        node.kill()
    for node in world.machines + world.formers:
        node.end_all()
    world.network.switch.close()
    if reason:
        subprocess.run(["cp", "-a", "--sparse=always", SCRATCH, world.store / "data"], check=False)
    print(json.dumps({"reason": reason, "counts": world.counts, "cpu_s": sum(os.times()[:4])}))


main(*sys.argv[1:])
