"""What something costs payments, as the median of the ratios of pairs of rounds with and without
it. A shared machine's speed changes more within seconds than these things cost. So for rates and
processor time twin clusters run both rounds at once, each with half of the machine; latencies,
which a twin would spoil, are taken in turn."""

import concurrent.futures
import contextlib
import functools
import itertools
import selectors
import socket
import threading

from . import figures, payledger, plan
from .context import BATCH, OPEN, SINGLE
from .speed import Outcome
from .workspace import Failed

SUBSCRIBERS = 100
SUBSCRIBERS_RATE_MIN = 0.95
READERS = 1000
READERS_P99_MAX = 1.5
KEY_TIME_MAX = 1.03
READ_BYTES = 1 << 18
FIGURES = {
    "rate": ("{:,.0f}/s", lambda one: one["payments_per_s"]),
    "nodes' time": ("{:.1f} us", lambda one: 1e6 * one["cores"] / one["payments_per_s"]),
    "log": ("{:.1f} bytes", lambda one: one["log_bytes_per_payment"]),
    "p99": ("{:.1f} ms", lambda one: one["latency_us"]["p99"] / 1000),
}


def at_once(runs):
    with concurrent.futures.ThreadPoolExecutor(len(runs)) as pool:
        return dict(zip(runs, pool.map(lambda run: run(), runs)))


def in_turn(runs):
    return {run: run() for run in runs}


def pairs(context, how, before, after, names):
    """A sentence, and {name: ratio} of these FIGURES; before and after each run one round."""
    found = [how(plan.order((before, after), number)) for number in range(context.rounds)]
    words, ratios = [], {}
    for name in names:
        form, figure = FIGURES[name]
        each = [figure(pair[after]) / figure(pair[before]) for pair in found]
        old, new = (form.format(figures.median([figure(pair[run]) for pair in found]))
                    for run in (before, after))
        ratios[name] = figures.median(each)
        words.append(f"{name} {old} to {new} ({ratios[name]:.2f} x, pairs {min(each):.2f} to "
                     f"{max(each):.2f})")
    return ", ".join(words), ratios


@contextlib.contextmanager
def started(system):
    with contextlib.closing(system):
        system.start()
        system.open(SINGLE.accounts)
        yield system


def followed(system, queries, load, rates):
    """A round while a stream of events is read for each query, from all nodes in turn. The events
    a second that they got together are appended to `rates`."""
    ports = [node.client_port for node in system.cluster.nodes.values()]
    over = threading.Event()
    counts = {"events": 0, "ended": 0}

    def take():
        while not over.wait(0.02):
            for key, _ in selector.select(0):
                data = key.fileobj.recv(READ_BYTES)
                counts["events"] += data.count(b"}\n")
                if not data:
                    counts["ended"] += 1
                    selector.unregister(key.fileobj)

    with contextlib.ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        for number, query in enumerate(queries):
            stream = stack.enter_context(
                socket.create_connection(("127.0.0.1", ports[number % len(ports)])))
            stream.sendall(f"GET /v1/events?{query} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            selector.register(stream, selectors.EVENT_READ)
        reader = threading.Thread(target=take)
        reader.start()
        stack.callback(reader.join)
        stack.callback(over.set)
        result = system.run(load)
    if counts["ended"] > 0 or counts["events"] == 0:
        raise Failed(f"{counts['ended']} streams ended, {counts['events']} events came")
    rates.append(counts["events"] / (load.seconds + load.warmup))
    return result


def feed_pairs(context, how, plain, system, queries, load, names):
    rates = []
    text, ratios = pairs(context, how, lambda: plain.run(load),
                         lambda: followed(system, queries, load, rates), names)
    return f"{text}; they got {figures.median(rates):,.0f} events/s", ratios


def twin(context):
    return started(payledger.Payledger(context.space, context.build, label="payledger-twin"))


def subscribers(context):
    queries = [f"accounts=bench-{number:07}" for number in range(SUBSCRIBERS)]
    with twin(context) as plain, started(context.own()) as system:
        text, ratios = feed_pairs(context, at_once, plain, system, queries, context.timed(SINGLE),
                                  ("rate", "nodes' time"))
    return Outcome(text, ratios["rate"] >= SUBSCRIBERS_RATE_MIN, ratios)


def past(context):
    with started(context.own()) as system:
        load = context.timed(OPEN, rate=int(context.peak(system) / 8))
        text, ratios = feed_pairs(context, in_turn, system, system,
                                  [f"from={seq}" for seq in range(READERS)], load, ("p99",))
    return Outcome(f"at {load.rate:,}/s: {text}", ratios["p99"] <= READERS_P99_MAX, ratios)


def key(context):
    """The user sees only his accounts, so answers are veiled, too. The twins swap parts after each
    round: what differs between them besides the key is then once for it, and once against it."""
    def payer(system):
        words = system.tool("user", "create", "bench", "--role", "pay", "--accounts",
                            "bank,bench-*").split()
        return {"PAYLEDGER_BENCH_KEY": next(word for word in words if word.startswith("plk1_"))}

    with twin(context) as one, started(context.own()) as other:
        keys = {system: payer(system) for system in (one, other)}
        plain, keyed = itertools.cycle((one, other)), itertools.cycle((other, one))

        def by_key(load):
            system = next(keyed)
            return system.run(load, env=keys[system])

        found = {load.payments: pairs(context, at_once, lambda load=load: next(plain).run(load),
                                      functools.partial(by_key, load), ("nodes' time", "log"))
                 for load in (context.timed(SINGLE), context.timed(BATCH))}
    return Outcome("; ".join(f"{count:,} a request: {text}" for count, (text, _) in found.items()),
                   all(ratios["nodes' time"] <= KEY_TIME_MAX for _, ratios in found.values()))
