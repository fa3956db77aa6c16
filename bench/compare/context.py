"""What the scenarios share: systems that are started once, and rounds that alternate."""

from . import figures, payledger, plan, rounds
from .workload import Workload

SINGLE = Workload(clients=64, in_flight=16)
# Room for what comes while an answer takes long: the open loop must not become a closed one.
OPEN = Workload(clients=64, in_flight=256)
ONE = Workload(clients=1, in_flight=1)
BATCH = Workload(clients=4, in_flight=4, payments=1000)


class Skipped(Exception):
    """A scenario that can not be measured here, and why."""


class Context:
    def __init__(self, space, build, settings):
        self.space = space
        self.build = build
        self.settings = settings
        self.rounds = settings.rounds
        self.seconds = settings.seconds
        self.warmup = settings.warmup
        self.systems = {}
        self.flushes = []
        self.busy = []

    # ---- systems -----------------------------------------------------------------------------

    def system(self, name):
        """A shared one, paused unless it is its turn."""
        if name not in self.systems:
            rounds.say(f"starting {name}")
            made = payledger.Payledger(self.space, self.build, tls=name == "payledger-tls",
                                       label=name)
            self.systems[name] = made
            made.start()
            made.pause()
        return self.systems[name]

    def own(self, **options) -> payledger.Payledger:
        """A cluster for one scenario only; the caller closes it."""
        return payledger.Payledger(self.space, self.build, label="payledger-own", **options)

    def close(self):
        while self.systems:
            self.systems.popitem()[1].close()

    def turn(self, name):
        """Only this one of the shared systems runs inside."""
        return rounds.turn(self.system(name))

    # ---- loads -------------------------------------------------------------------------------

    def timed(self, load, **changes):
        fields = {"seconds": self.seconds, "warmup": self.warmup, **changes}
        return Workload(**{**load.__dict__, **fields})

    def run(self, name, load):
        """One round of a shared system."""
        system = self.system(name)
        row = rounds.measure(self.space, system, load)
        return self.note(name, load, row)

    def note(self, name, load, row):
        self.flushes.append(row["flush_us"])
        self.busy.append(row["busy_share"])
        rounds.say(f"    {name}: {load.clients} x {load.in_flight} clients, {load.payments} "
                   f"payments, {load.distribution}: "
                   f"{figures.count_text(row['result']['payments_per_s'])}/s")
        return row["result"]

    def alternate(self, runs):
        """runs: {label: function that gives a result}, each once a round; medians by label."""
        results = {label: [] for label in runs}
        for number in range(self.rounds):
            for label in plan.order(runs, number):
                results[label].append(runs[label]())
        return {label: middle(found) for label, found in results.items()}

    def alternate_loads(self, loads):
        """loads: {label: (system, load)}"""
        return self.alternate({label: (lambda name=name, load=load: self.run(name, load))
                               for label, (name, load) in loads.items()})

    def peak(self, system):
        """The rate of 64 pipelined connections of a cluster of this program."""
        return system.run(self.timed(SINGLE))["payments_per_s"]

    def open_loop(self, system, rate, seconds, load=OPEN) -> dict:
        """A fixed arrival rate; with its series by seconds."""
        return system.run(self.timed(load, rate=max(1, int(rate)), seconds=seconds))


def middle(results):
    """The medians of what rounds gave."""
    names = set.intersection(*(set(result["latency_us"]) for result in results))
    made = {"payments_per_s": figures.median([result["payments_per_s"] for result in results]),
            "latency_us": {name: figures.median([result["latency_us"][name]
                                                 for result in results]) for name in names}}
    for name in ("log_bytes_per_payment", "cores", "load_cores", "overloaded"):
        made[name] = figures.median([result.get(name) for result in results])
    return made
