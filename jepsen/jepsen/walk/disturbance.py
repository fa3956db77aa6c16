"""What keeps a node, its links, its clock or its disk from working until a later step."""

import dataclasses

from .machine import Machine
from .plan import MACHINES

ABSENCES = ("down", "off", "paused", "cut", "far", "full")  # "far": at a site that is cut off


@dataclasses.dataclass(eq=False)
class Disturbance:
    kind: str  # one of ABSENCES, "slow", "clock", or "revived" for a former machine
    node: Machine
    until: float  # the step that ends it
    links: tuple[tuple[int, int], ...] = ()
    amount: int = 0  # milliseconds of delay or clock offset, or free bytes


def between_hosts(link: tuple[int, int]) -> set[tuple[int, int]]:
    """A link between two nodes is disturbed at all their addresses."""
    return {(link[0] + source, link[1] + target)
            for source in (0, MACHINES) for target in (0, MACHINES)}
