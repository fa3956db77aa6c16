"""Runs a Python client for the conformance suite: one JSON command a line in, one answer out."""
import asyncio
import concurrent.futures
import datetime
import functools
import inspect
import json
import logging
import math
import os
import pickle
import re
import sys
import traceback

import payledger
from payledger import _flight, _survey

ASYNC = sys.argv[1] == "async"
ATTEMPT_SECONDS = _flight.ATTEMPT_SECONDS
SURVEY_SECONDS = _survey.SURVEY_SECONDS
# With PYTHONUNBUFFERED, sys.stdout drops the rest of a write that a stop signal cuts short.
output = open(sys.stdout.fileno(), "w", encoding="utf-8", closefd=False)
clients, tagged, retries, warnings = {}, {}, [], []


def spelled(name):
    return name + "_" * (name in ("from", "raise", "except"))


def revive(value):
    for tag, convert in (("$int", int), ("$float", float),
                         ("$time", datetime.datetime.fromisoformat)):
        if tag in value:
            return convert(value[tag])
    return value


def describe(error):
    shown = "".join(traceback.format_exception(type(error), error, error.__traceback__))
    found = {"error": type(error).__name__, "message": str(error)}
    if isinstance(error, payledger.LedgerError):
        shown += repr((error.cause, error.__context__, retries[-9:]))
        error = pickle.loads(pickle.dumps(error))
        found.update(code=error.code, data=error.data, id=error.id,
                     result=getattr(error, "result", None))
        if isinstance(error.cause, payledger.LedgerError):
            found["cause"] = describe(error.cause)
    return {**found, "leaks": bool(re.search(r"plk1_\w", shown))}


async def outcome(action, *arguments):
    try:
        value = action(*arguments)
        return {"value": await value if inspect.isawaitable(value) else value}
    except asyncio.CancelledError:
        return {"error": "Cancelled"}
    except Exception as error:
        return describe(error)


def perform(action, *arguments):
    return action(*arguments) if ASYNC else asyncio.to_thread(action, *arguments)


def invoke(client, call):
    params, timeout = call["params"], call.get("timeout")
    if call.get("raw"):
        return client.call(call["method"], params, timeout=timeout)
    method = functools.reduce(getattr, map(spelled, call["method"].split(".")), client)
    result = method(**{spelled(name): params[name] for name in params},
                    timeout=timeout)
    if call.get("mutate"):
        params["metadata"]["changed"] = True
    if "tag" in call:
        tagged.setdefault(call["tag"], []).append(asyncio.current_task())
    return result


class Commands:
    def open(client, options, own=None):
        kind = payledger.AsyncClient if ASYNC else payledger.Client
        clients[client] = kind.with_key(*own, **options) if own else kind(**options)
        retries.clear()
        return repr(clients[client]) + repr(vars(clients[client]))

    async def calls(client, calls, width):
        outcomes, queue = {}, iter(enumerate(calls))

        async def work():
            for at, call in queue:
                outcomes[at] = await outcome(perform, invoke, clients[client], call)
        await asyncio.gather(*(work() for _ in range(width)))
        return [outcomes[at] for at in range(len(calls))]

    async def iterate(client, call, pages, take):
        listing, items = invoke(clients[client], call), []
        listing = listing.pages() if pages else listing
        if not ASYNC:
            return await asyncio.to_thread(
                lambda: [item for _, item in zip(range(take or sys.maxsize), listing)])
        async for item in listing:
            items.append(item)
            if len(items) == take:
                break
        return items

    def scale(client, code):
        return perform(clients[client].scale, code)

    def cancel(tags):
        for tag in tags:
            for task in tagged.pop(tag):
                task.cancel()

    def close(client):
        return perform(clients[client].close)

    def stretch(factor):
        _flight.ATTEMPT_SECONDS = ATTEMPT_SECONDS * factor
        _survey.SURVEY_SECONDS = SURVEY_SECONDS

    def pretend(client, now, trips):
        """Stops the clock of the client's steering, and replaces the measured round trips."""
        def choose(readings):
            for reading, trip in zip(readings, trips):
                reading.trip = trip / 1000 if reading.trip < math.inf else math.inf
            return type(route)._choose(route, readings)
        route = clients[client]._route
        route.clock, route._choose, _survey.SURVEY_SECONDS = lambda: now, choose, 60

    def measuring(client):
        clients[client]._route.collect()
        return bool(clients[client]._route.survey)

    def measured(client):
        return clients[client]._route.measured_at > -math.inf

    def retries(client):
        return len(retries)

    def warnings():
        return [warnings.pop(0) for _ in list(warnings)]

    async def apply(name, inputs):
        return [await outcome(getattr(payledger, name), *one) for one in inputs]


async def answer(number, op, **arguments):
    found = await outcome(lambda: getattr(Commands, op)(**arguments))
    print(payledger.dumps({"number": number, **found}), file=output, flush=True)


async def main():
    handler = logging.Handler()
    handler.emit = lambda record: (
        warnings if record.levelno >= logging.WARNING else retries).append(record.getMessage())
    logging.getLogger("payledger").addHandler(handler)
    logging.getLogger("payledger").setLevel(logging.INFO)
    asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(256))
    tasks = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        tasks.append(asyncio.create_task(answer(**json.loads(line, object_hook=revive))))
    os._exit(0)


asyncio.run(main())
