"""The named loads of `bench/run loads` and `bench/run postgres`, with their targets."""

import dataclasses
from collections.abc import Callable

from . import drivers, workspace
from .drivers import Result
from .payledger import Payledger
from .workload import Workload

LEADER = ("--to", "leader")
MILLION = 1_000_000


@dataclasses.dataclass(frozen=True)
class Target:
    """A bound on a figure, or on its ratio to the other side of the pairs."""
    figure: str  # rate is a lower bound; p50, p99 (ms) and written (kB) are upper bounds
    bound: float
    is_ratio: bool = True


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    what: str
    group: str  # each group starts on new clusters
    workload: Workload
    targets: tuple[Target, ...] = ()
    driver: Callable[[Payledger, Workload], Result] | None = None  # None: the system's own
    # The other side of its pairs is the same cluster without the driver.
    against_itself: bool = False


def pool(clients: int, more: tuple[str, ...] = ()) -> Workload:
    return Workload(clients=clients, more=more)


def arrivals(rate: int) -> Workload:
    return Workload(clients=64, in_flight=16, rate=rate)


FULL = Workload(clients=4, payments=8189, more=LEADER)
ORDERS = Workload(clients=4, payments=1000, accounts=MILLION, ids="random", shape="order",
                  more=LEADER)
OPEN_TARGETS = (Target("p50", 0.7), Target("p99", 1))
NO_SLOWER = 0.95  # pairs of equal builds differ by about 5 %

LOADS = (
    Load("alone", "1 client", "single", pool(1, LEADER), (Target("rate", NO_SLOWER),)),
    Load("read", "1 client reads accounts", "single", pool(1, (*LEADER, "--mix", "0:1"))),
    Load("pool-2", "2 clients", "single", pool(2, LEADER), (Target("rate", 4.5),)),
    Load("pool-8", "8 clients", "single", pool(8), (Target("rate", 3),)),
    Load("http-8", "8 clients over HTTP", "single", pool(8), (Target("rate", 3),), drivers.http),
    Load("http-64", "64 clients over HTTP", "single", pool(64), (), drivers.http),
    Load("pay-list", "a list right after each payment", "single", pool(1),
         (Target("p99", 10, is_ratio=False),), drivers.pay_then_list),
    Load("polled", "8 clients beside a polling reader", "single", pool(8), (Target("rate", 0.9),),
         drivers.polled, against_itself=True),
    Load("open-1k", "1,000 arrivals/s", "single", arrivals(1000)),
    Load("open-10k", "10,000 arrivals/s", "single", arrivals(10_000), OPEN_TARGETS),
    Load("open-20k", "20,000 arrivals/s", "single", arrivals(20_000), OPEN_TARGETS),
    Load("full", "4 clients, batches of 8,189", "batches", FULL, (Target("rate", 1.5),)),
    Load("random", "`full` with random ids", "batches", dataclasses.replace(FULL, ids="random"),
         (Target("rate", 2.3),)),
    # It comes first in its group, and fills the account cache for the other two.
    Load("million", "`full` on 1,000,000 accounts", "large",
         dataclasses.replace(FULL, accounts=MILLION), (Target("rate", 2.2),)),
    Load("orders", "4 clients, batches of 1,000 orders", "large", ORDERS,
         (Target("rate", 2.5), Target("written", 1.5, is_ratio=False))),
    Load("shop", "5,000 orders arrive per second", "large",
         dataclasses.replace(arrivals(5000), accounts=MILLION, ids="random", shape="order"),
         (Target("p99", 0.1),)),
)

# Each client of either system has one request in flight.
BESIDE_POSTGRES = (
    Load("alone", "1 client", "all", pool(1, LEADER)),
    Load("pool-2", "2 clients", "all", pool(2, LEADER)),
    Load("pool-8", "8 clients", "all", pool(8)),
    Load("pool-64", "64 clients", "all", pool(64)),
    Load("hot-64", "64 clients, one account in every payment", "all",
         Workload(clients=64, distribution="hot")),
    Load("batch", "1 client, batches of 1,000", "all",
         Workload(clients=1, payments=1000, more=LEADER)),
    Load("orders", "4 clients, batches of 1,000 orders", "all", ORDERS),
    Load("order-8", "8 clients, single orders", "all",
         dataclasses.replace(ORDERS, clients=8, payments=1, more=())),
)


def chosen(known: tuple[Load, ...], names: list[str]) -> list[Load]:
    """The named loads in the order of the table; all of them without a name."""
    all_names = [load.name for load in known]
    for name in names:
        if name not in all_names:
            raise workspace.Failed(f"there is no load {name}: choose from {', '.join(all_names)}")
    return [load for load in known if load.name in names or not names]
