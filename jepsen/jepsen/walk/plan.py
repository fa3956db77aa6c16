"""What a seed decides before the first step."""

import dataclasses
import random

STEPS = 14
MACHINES = 5
HOSTS = 2 * MACHINES  # each node has two addresses, so that a successor can get another one
# By the seed modulo 8, so that any eight walks in a row plan each scenario.
SCENARIOS = {0: "drop_and_revive", 1: "split", 5: "drop_and_proceed", 7: "roll_back"}
SCENARIO_STEPS = 3  # a walk with a scenario skips so many steps, to take about as long


@dataclasses.dataclass
class Plan:
    seed: int
    nodes: int  # at the start
    old: list[int]  # nodes that begin on the previous release
    round_trip_ms: int
    leaves_at: int | None  # the step from which one node stays away
    snapshot_s: int
    trailing: int
    wrong_clocks: list[int]  # the nodes whose clocks may be moved
    scenario: str | None
    scenario_at: int  # its earliest step


def draw(seed: int) -> Plan:
    rng = random.Random(seed)
    nodes = rng.choice((1, 3, 3, 5))
    numbers = range(1, max(nodes, 3) + 1)
    is_mixed = rng.random() < 0.2 and nodes > 1
    rng.random()  # this draw and the unused one below keep the plans of walk-seeds.txt
    old = sorted(rng.sample(numbers, rng.randrange(1, nodes))) if is_mixed else []
    round_trip_ms = rng.choice((0, 0, 10, 40))
    leaves_at = rng.randrange(STEPS // 2, STEPS) if rng.random() < 0.4 else None
    rng.randrange(2)
    plan = Plan(
        seed, nodes, old, round_trip_ms, leaves_at, snapshot_s=rng.choice((1, 1, 2, 5)),
        trailing=rng.choice((1, 4, 8)), wrong_clocks=rng.sample(numbers, len(numbers) // 2),
        scenario=SCENARIOS.get(seed % 8), scenario_at=SCENARIO_STEPS + rng.randrange(3))
    if plan.scenario:  # it waits for snapshots
        plan.snapshot_s = min(plan.snapshot_s, 2)
    return plan
