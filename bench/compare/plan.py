"""The sizes of the operations measurements, and the order of alternating rounds."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Settings:
    size: str
    rounds: int
    seconds: int
    warmup: int
    payments: int  # stored for backup and restore
    fill_s: int  # storing ends there, however much is stored
    idle: int  # connections that do nothing
    trace_s: int  # of half_rate
    holds: int  # open ones; a tenth of them end at once


FULL = Settings(size="full", rounds=3, seconds=10, warmup=2, payments=10_000_000,
                fill_s=1800, idle=10_000, trace_s=300, holds=1_000_000)
SIZES = {
    "full": FULL,
    "medium": dataclasses.replace(FULL, size="medium", seconds=5, warmup=1, fill_s=480),
    "quick": Settings(size="quick", rounds=1, seconds=3, warmup=1, payments=200_000,
                      fill_s=120, idle=1_000, trace_s=10, holds=100_000),
}


def order(runs, number):
    """The order of round `number`: A B C, B C A, C A B, so that each comes first in turn."""
    runs = list(runs)
    shift = number % len(runs) if runs else 0
    return runs[shift:] + runs[:shift]
