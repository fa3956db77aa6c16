"""What something costs payments: rounds with and without it in turn, and the median of the pairs'
ratios, since the machine's speed changes more between two minutes than these things cost."""

import contextlib
import dataclasses
import selectors
import socket
import threading

from . import figures, payledger, plan, rounds
from .context import BATCH, OPEN, SINGLE, Skipped
from .speed import Outcome
from .workspace import Failed

SUBSCRIBERS = 100
SUBSCRIBERS_RATE_MIN = 0.95
READERS = 1000
READERS_P99_MAX = 1.5
KEY_TIME_MAX = 1.03
NOISE = 1.05
READ_BYTES = 1 << 18
FIGURES = {
    "rate": ("{:,.0f}/s", lambda one: one["payments_per_s"]),
    "nodes' time": ("{:.1f} us", lambda one: 1e6 * one["cores"] / one["payments_per_s"]),
    "log": ("{:.1f} bytes", lambda one: one["log_bytes_per_payment"]),
    "p99": ("{:.1f} ms", lambda one: one["latency_us"]["p99"] / 1000),
}


def pairs(context, before, after, names):
    """A sentence, and {name: ratio} of these FIGURES; before and after each run one round."""
    found = [{run: run() for run in plan.order((before, after), number)}
             for number in range(context.rounds)]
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


def feed_pairs(context, system, queries, load, names):
    rates = []
    text, ratios = pairs(context, lambda: system.run(load),
                         lambda: followed(system, queries, load, rates), names)
    return f"{text}; they got {figures.median(rates):,.0f} events/s", ratios


def subscribers(context):
    queries = [f"accounts=bench-{number:07}" for number in range(SUBSCRIBERS)]
    with started(context.own()) as system:
        text, ratios = feed_pairs(context, system, queries, context.timed(SINGLE),
                                  ("rate", "nodes' time"))
    return Outcome(text, ratios["rate"] >= SUBSCRIBERS_RATE_MIN, ratios)


def past(context):
    with started(context.own()) as system:
        load = context.timed(OPEN, rate=int(context.peak(system) / 8))
        text, ratios = feed_pairs(context, system, [f"from={seq}" for seq in range(READERS)], load,
                                  ("p99",))
    return Outcome(f"at {load.rate:,}/s: {text}", ratios["p99"] <= READERS_P99_MAX, ratios)


def key(context):
    with started(context.own()) as system:
        words = system.tool("user", "create", "bench", "--accounts", "bench-*,*").split()
        own = {"PAYLEDGER_KEY": next(word for word in words if word.startswith("plk1_"))}
        found = {load.payments: pairs(context, lambda load=load: system.run(load),
                                      lambda load=load: system.run(load, env=own),
                                      ("nodes' time", "log"))
                 for load in (context.timed(SINGLE), context.timed(BATCH))}
    return Outcome("; ".join(f"{count:,} a request: {text}" for count, (text, _) in found.items()),
                   all(ratios["nodes' time"] <= KEY_TIME_MAX for _, ratios in found.values()))


def against(context):
    if context.settings.against is None:
        raise Skipped("--against names the folder with the other version's programs")
    closed = ("rate", "nodes' time", "log")
    loads = {"one a request": (SINGLE, closed), "1,000 a request": (BATCH, closed),
             "8,190 a request": (dataclasses.replace(BATCH, in_flight=1, payments=8190), closed),
             **{f"{rate:,} arrive a second": (dataclasses.replace(OPEN, rate=rate), ("p99",))
                for rate in (10_000, 20_000, 30_000)}}
    other = payledger.Payledger(context.space, context.settings.against, label="payledger-other")

    def round_of(system, load):
        return lambda: rounds.measure(context.space, system, context.timed(load))["result"]

    with started(other) as old, started(context.own()) as new:
        old.pause()
        new.pause()
        found = {label: pairs(context, round_of(old, load), round_of(new, load), names)
                 for label, (load, names) in loads.items()}
    return Outcome("; ".join(f"{label}: {text}" for label, (text, _) in found.items()),
                   all(ratios.get("nodes' time", 1) <= NOISE for _, ratios in found.values()))
