"""What a program saw of each release, it sees of this build: see tests/releases/transcripts/."""
import importlib
import os
import sys

from harness import TREE, case

TRANSCRIPTS = os.path.join(TREE, "tests", "releases", "transcripts")
sys.path.append(TRANSCRIPTS)
transcript = importlib.import_module("transcript")

# Where beb403e3 contradicts ce315c18. docs/operations/upgrade-format-3.md lists each difference.
# An entry covers the paths that begin with it. Add none for a difference of a later build.
SUPERSEDED = (
    "example 19 payment.batch: .result.results[].error.data.recorded",
    "example 29 ledger.info: .result.payments",  # aborted batch items are not counted
    "batch: atomic: .result.results[].error.data.recorded",
    "pay: amount 2^112: .result",
    "POST: notification: ",
    "duplicate key: .id",
    "too deep: .id",
    "payledger batch a.csv --name may --json: .stdout",
    "payledger batch a.csv --name may --chunk 1 --json: .stdout",
    "payledger batch b.jsonl --atomic --json: .stdout",
    "payledger batch short.csv --name june: .status",
)


async def check(run, commit, superseded=()):
    found = await transcript.replay(run.build, os.path.join(TRANSCRIPTS, f"{commit}.jsonl"))
    broken = [f"{where} {text}" for where, text in found.items()
              if not where.startswith(superseded)]
    assert not broken, "\n".join(broken)
    unused = [one for one in superseded if not any(where.startswith(one) for where in found)]
    assert not unused, f"no longer different: {unused}"


@case(120)
async def ce315c18(run):
    await check(run, "ce315c18", SUPERSEDED)


@case(120)
async def beb403e3(run):
    await check(run, "beb403e3")


@case(120)
async def release_75058d70(run):
    await check(run, "75058d70")


@case(120)
async def release_c8ce1963(run):
    await check(run, "c8ce1963")


@case(120)
async def release_4afd7926(run):
    await check(run, "4afd7926")


@case(120)
async def release_39622711(run):
    await check(run, "39622711")


@case(120)
async def release_57ecea50(run):
    await check(run, "57ecea50")


@case(120)
async def release_b9dde93b(run):
    await check(run, "b9dde93b")


@case(120)
async def release_5e21c8a8(run):
    await check(run, "5e21c8a8")


@case(120)
async def release_c0f4f108(run):
    await check(run, "c0f4f108")


@case()
async def only_additions_pass(_run):
    def paths(old, new):
        return [path for path, _ in transcript.differences(old, new)]
    old = {"a": [{"b": 1}], "c": "<integer>", "d": {"<each>": {"e": "<string>"}}}
    new = {"a": [{"b": 1, "more": 2}], "c": 7, "d": [{"e": ""}, {"e": "x"}], "more": 3}
    assert not paths(old, new)
    assert paths(old, {"a": [{"b": True}], "c": 7.0, "d": [{}]}) == [".a[].b", ".c", ".d[].e"]
    assert paths(old, {**new, "a": [], "c": "7", "d": None}) == [".a", ".c", ".d"]
