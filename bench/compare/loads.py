"""The named loads of `bench/run loads`, `network`, `postgres` and `tigerbeetle`."""

import dataclasses
from collections.abc import Callable

from . import drivers, workspace
from .drivers import Result
from .payledger import Payledger
from .workload import Workload

LEADER = ("--to", "leader")
FOLLOWERS = ("--to", "followers")
READS = ("--mix", "0:1")
STALE = (*READS, "--stale")
MIXED = ("--mix", "1:9")
MILLION = 1_000_000


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    what: str
    group: str  # each group starts on new clusters
    workload: Workload
    driver: Callable[[Payledger, Workload], Result] | None = None  # None: the system's own
    # The other side of its pairs is the same cluster without the driver.
    against_itself: bool = False
    # Without --against, the other side of its pairs is another cluster without the driver.
    against_plain: bool = False
    plain_driver: Callable[[Payledger, Workload], Result] | None = None  # of that other cluster
    round_trip_ms: float = 0  # between any two nodes; the same for a whole group
    flush_ms: int = 0  # added to every flush; the same for a whole group
    once_s: int = 0  # one round of so many seconds, instead of several short ones
    after: Workload | None = None  # runs once before its first round


def pool(clients: int, more: tuple[str, ...] = ()) -> Workload:
    return Workload(clients=clients, more=more)


def arrivals(rate: int, more: tuple[str, ...] = ()) -> Workload:
    return Workload(clients=64, in_flight=16, rate=rate, more=more)


def distant(round_trip_ms: int, name: str, what: str, workload: Workload) -> Load:
    return Load(f"{name}-{round_trip_ms}", f"{round_trip_ms} ms: {what}", f"{round_trip_ms} ms",
                workload, round_trip_ms=round_trip_ms)


FULL = Workload(clients=4, payments=8189, more=LEADER)
ORDERS = Workload(clients=4, payments=1000, accounts=MILLION, ids="random", shape="order",
                  more=LEADER)


def payers(name: str, accounts: int, warm_up_s: int) -> Load:
    """The warm-up creates most counters, and fills the change logs."""
    workload = dataclasses.replace(FULL, accounts=accounts)
    return Load(name, f"`full` with an API key, under rules, {accounts:,} payers", name, workload,
                drivers.under_limits, against_plain=True,
                after=dataclasses.replace(workload, seconds=warm_up_s))


def payees(name: str, accounts: int, warm_up_s: int) -> Load:
    """The same with a balance rule, against a cluster without that rule."""
    return dataclasses.replace(payers(name, accounts, warm_up_s), driver=drivers.under_balance_rule,
                               what=f"`limits` and a balance rule, {accounts:,} payers",
                               plain_driver=drivers.under_limits)


READ_LOADS = (
    Load("read", "1 client reads balances", "reads", pool(1, LEADER + READS)),
    Load("read-8", "8 clients read balances", "reads", pool(8, READS)),
    Load("read-64", "64 clients read balances", "reads", pool(64, READS)),
    Load("mixed-8", "reads of 8 clients, nine to a payment", "reads", pool(8, MIXED)),
)

LOADS = (
    *READ_LOADS,
    Load("alone", "1 client", "single", pool(1, LEADER)),
    Load("pool-2", "2 clients", "single", pool(2, LEADER)),
    Load("pool-8", "8 clients", "single", pool(8)),
    Load("pool-64", "64 clients", "single", pool(64)),
    Load("http-8", "8 clients over HTTP", "single", pool(8), drivers.http),
    Load("http-64", "64 clients over HTTP", "single", pool(64), drivers.http),
    Load("pay-list", "a list right after each payment", "single", pool(1), drivers.pay_then_list),
    Load("polled", "8 clients beside a polling reader", "single", pool(8), drivers.polled,
         against_itself=True),
    Load("open-1k", "1,000 arrivals/s", "single", arrivals(1000)),
    Load("open-10k", "10,000 arrivals/s", "single", arrivals(10_000)),
    Load("open-20k", "20,000 arrivals/s", "single", arrivals(20_000)),
    Load("full", "4 clients, batches of 8,189", "batches", FULL),
    Load("random", "4 clients, batches of 8,189, random ids", "batches",
         dataclasses.replace(FULL, ids="random")),
    payers("limits", FULL.accounts, 2),
    payers("limits-200k", 200_000, 15),
    payers("limits-1m", MILLION, 60),
    payees("balance", FULL.accounts, 2),
    payees("balance-200k", 200_000, 15),
    payees("balance-1m", MILLION, 60),
    Load("used", "`full` after 8 s of orders, random ids", "used", FULL,
         after=dataclasses.replace(ORDERS, accounts=FULL.accounts, seconds=8)),
    # It comes first in its group, and fills the account cache for the other two.
    Load("million", "`full` on 1,000,000 accounts", "large",
         dataclasses.replace(FULL, accounts=MILLION)),
    Load("orders", "4 clients, batches of 1,000 orders", "large", ORDERS),
    Load("shop", "5,000 orders arrive per second", "large",
         dataclasses.replace(arrivals(5000), accounts=MILLION, ids="random", shape="order")),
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
    *READ_LOADS,
    Load("stale", "1 client reads stale balances", "reads", pool(1, LEADER + STALE)),
    Load("stale-8", "8 clients read stale balances", "reads", pool(8, STALE)),
    Load("stale-64", "64 clients read stale balances", "reads", pool(64, STALE)),
)

BESIDE_TIGERBEETLE = (
    Load("alone", "1 client", "small", pool(1, LEADER)),
    Load("batch", "4 clients, batches of 1,000", "small", dataclasses.replace(FULL, payments=1000)),
    Load("full", "4 clients, batches of 8,189", "small", FULL),
    Load("million", "the same on 1,000,000 accounts", "large",
         dataclasses.replace(FULL, accounts=MILLION)),
)

NETWORK = (
    distant(30, "pay", "1,000 payments/s at the leader", arrivals(1000, LEADER)),
    distant(30, "forward", "the same at followers", arrivals(1000, FOLLOWERS)),
    distant(30, "read", "1,000 reads/s at the leader", arrivals(1000, LEADER + READS)),
    distant(30, "forward-read", "the same at followers", arrivals(1000, FOLLOWERS + READS)),
    distant(30, "mixed", "reads at followers, nine to a payment",
            arrivals(1000, FOLLOWERS + MIXED)),
    distant(30, "pool", "64 clients", pool(64, LEADER)),
    distant(30, "batch", "16 clients, batches of 1,000",
            Workload(clients=16, payments=1000, more=LEADER)),
    Load("death-30", "30 ms: pause after killing the leader", "30 ms", pool(1),
         drivers.leader_deaths, round_trip_ms=30, once_s=5),
    distant(2, "pay", "1,000 payments/s at the leader", arrivals(1000, LEADER)),
    distant(2, "read", "1,000 reads/s at the leader", arrivals(1000, LEADER + READS)),
    Load("flush-2", "2 ms flush: 1,000 payments/s at the leader", "flush", arrivals(1000, LEADER),
         flush_ms=2),
    Load("quiet", "40 orders/s for 90 s", "loopback",
         Workload(clients=4, in_flight=16, rate=40, ids="random", shape="order", more=LEADER),
         once_s=90),
    Load("death", "pause after killing the leader", "loopback", pool(1), drivers.leader_deaths,
         once_s=5),
)

KINDS = {"loads": LOADS, "network": NETWORK, "postgres": BESIDE_POSTGRES,
         "tigerbeetle": BESIDE_TIGERBEETLE}


def chosen(known: tuple[Load, ...], names: list[str]) -> list[Load]:
    """The named loads in the order of the table; all of them without a name."""
    all_names = [load.name for load in known]
    for name in names:
        if name not in all_names:
            raise workspace.Failed(f"there is no load {name}: choose from {', '.join(all_names)}")
    return [load for load in known if load.name in names or not names]
