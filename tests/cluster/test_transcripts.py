"""What a program saw of the last release, it sees of this build, except for the listed breaks."""
import importlib
import json
import os
import shlex
import sys

from harness import TREE, case
from releases import TENTH

TRANSCRIPTS = os.path.join(TREE, "tests", "releases", "transcripts")
sys.path.append(TRANSCRIPTS)
transcript = importlib.import_module("transcript")


def without_nulls(value):
    if isinstance(value, list):
        return list(map(without_nulls, value))
    if isinstance(value, dict):
        return {name: without_nulls(one) for name, one in value.items() if one is not None}
    return value


def setting(**fields):
    """Updates a request: it gets these fields, and loses all that are null."""
    def update(step):
        request = json.loads(step["rpc"]) if isinstance(step["rpc"], str) else step["rpc"]
        return {"rpc": {**request, "params": without_nulls({**request["params"], **fields})}}
    return update


def adding(options):
    return lambda step: {**step, "run": step["run"] + shlex.split(options)}


def renamed(command):
    return lambda step: {**step, "run": ["payledger", command, *step["run"][2:]]}


ID = "00000000-0000-4000-8000-0000000000"
NULLS = ("amount amounts hold_seconds use_expiring up_to conditions valid_until total min state "
         "frozen counts_forced closed_before accounts until max")
REFUND, CAPTURE = "use refund-amount or refund-all", "use capture-amount or capture-all"
# The steps that now fail, by the start of their names. Each has a text of its error, and the
# update after which it returns what the release did. The changelog lists exactly these breaks.
BREAKS = {
    **{f"omissions: null {name}": (f"{name}: must not be null", setting())
       for name in NULLS.split()},
    "omissions: no role": ("a role is required", setting(role="pay")),
    "example 32 user.create": ("a role is required", setting(role="pay")),
    "omissions: no per": ("a limit needs its period", setting(per="payment")),
    "omissions: per without max": ("per needs max", setting(per=None)),
    "omissions: no need": ("number of approvals", setting(need=1)),
    "omissions: future seq": ("point_not_reached", None),
    "omissions: proxy without a key": ("401", None),
    "payledger account get alice --at 1798761600": ("point_not_reached", None),
    "payledger user create app --accounts": ("--role is required", adding("--role pay")),
    "payledger mandate create ann": ("--max is required", adding("--max unlimited")),
    **{f"payledger {words}": ("--per is required", adding("--per payment"))
       for words in ("mandate create app", "rule create g", "rule create big --debit cash")},
    "payledger rule create h": ("--need is required", adding("--need 1")),
    "payledger hold ": ("use reserve", renamed("reserve")),
    "payledger raise ": ("use reserve-more", renamed("reserve-more")),
    f"payledger capture {ID}c1": (CAPTURE, renamed("capture-all")),
    f"payledger capture {ID}d5": (CAPTURE, renamed("capture-amount")),
    **{f"payledger refund {name}": (REFUND, renamed("refund-all"))
       for name in ("first", f"{ID}d5")},
    **{f"payledger refund {ID}{end}": (REFUND, renamed("refund-amount")) for end in ("a2", "d3")},
    **{f"flags of payledger {command}": ("'status': 2", None)
       for command in ("refund", "capture", "hold", "raise")},
    "methods": ("'role': '<any>'", None),
}
NOW_REQUIRED = [".rule.create.per", ".user.create.role"]


def break_of(name):
    """A name that is a key of BREAKS matches only itself."""
    starts = [one for one in BREAKS if name.startswith(one) and not one.startswith("flags")]
    return name if name in BREAKS else max(starts, key=len, default=None)


@case(120)
async def only_the_listed_calls_of_the_last_release_differ(run):
    with open(os.path.join(TRANSCRIPTS, f"{TENTH}.jsonl"), encoding="utf-8") as file:
        steps = list(map(json.loads, file))
    player, broken, faults = transcript.Player(run.build), set(), []
    try:
        for step in steps:
            got = await player.play(step)
            found = dict(transcript.differences(step["expect"], got))
            if found and (name := break_of(step["name"])):
                broken.add(name)
                error, update = BREAKS[name]
                assert error in f"{got} {player.errors}", (step["name"], got, player.errors)
                assert name != "methods" or sorted(found) == NOW_REQUIRED, found
                found = dict(transcript.differences(
                    step["expect"], await player.play(update(step)))) if update else {}
            faults += [f"{step['name']}: {where} {text}" for where, text in found.items()]
    finally:
        player.close()
    assert not faults, "\n".join(faults)
    assert broken == set(BREAKS), f"no longer different: {set(BREAKS) - broken}"


@case()
async def only_additions_pass(_run):
    def paths(old, new):
        return [path for path, _ in transcript.differences(old, new)]
    old = {"a": [{"b": 1}], "c": "<integer>", "d": {"<each>": {"e": "<string>"}}}
    new = {"a": [{"b": 1, "more": 2}], "c": 7, "d": [{"e": ""}, {"e": "x"}], "more": 3}
    assert not paths(old, new)
    assert paths(old, {"a": [{"b": True}], "c": 7.0, "d": [{}]}) == [".a[].b", ".c", ".d[].e"]
    assert paths(old, {**new, "a": [], "c": "7", "d": None}) == [".a", ".c", ".d"]
