"""Runs several walks at once, each in its own namespaces."""

import collections
import concurrent.futures
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .. import paths, sandbox, tools
from . import plan
from .machine import MUTANT_PRELOADS

OLD_RELEASE = "c0f4f108"  # 0.6.3
WALK_S_MAX = 900


def fixed_seeds() -> list[int]:
    lines = Path(paths.JEPSEN, "walk-seeds.txt").read_text().splitlines()
    return [int(word) for line in lines for word in line.partition("#")[0].split()]


def _programs(build: str, seeds: list[int]) -> str:
    """Copies the programs, so that a build in the meantime changes nothing."""
    directory = tempfile.mkdtemp(dir=sandbox.scratch())
    for name in ("payledgerd", "payledger"):
        shutil.copy2(Path(build, name), directory)
    if any(plan.draw(seed).old for seed in seeds):
        old = Path(paths.ROOT, "build", "releases", OLD_RELEASE, "payledgerd")
        if not old.exists():
            raise ValueError(f"there is no {old}; scripts/build-release {OLD_RELEASE} makes it")
        shutil.copy2(old, Path(directory, "payledgerd-old"))
    tools.program("jnet")
    for name in ("clockshim", "flushed", *MUTANT_PRELOADS):
        tools.preload(name)
    return directory


def _walk(seed: int, programs: str) -> dict[str, Any]:
    begin = time.monotonic()
    store = Path(paths.STORE, "walk", f"{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}-{seed}")
    store.mkdir(parents=True)
    try:
        done = subprocess.run(
            [*sandbox.UNSHARE, sys.executable, "-m", "jepsen.walk", str(seed), programs, store],
            cwd=paths.JEPSEN, capture_output=True, text=True, timeout=WALK_S_MAX, check=True)
        result: dict[str, Any] = json.loads(done.stdout)
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
        result = {"reason": f"harness-error: {error.stderr or error}", "counts": {}, "cpu_s": 0}
    seconds = time.monotonic() - begin
    result["line"] = f"walk {seed} ({seconds:.0f} s, {result['cpu_s']:.1f} s CPU): "
    if result["reason"]:
        result["line"] += f"FAILED {result['reason']}\n    kept in {os.path.relpath(store)}"
    else:
        result["line"] += "passed"
        shutil.rmtree(store)
    return result


def run(seeds: list[int], jobs: int, build: str, stop_at: str | None,
        say: Callable[[str], None]) -> list[bool]:
    """Returns whether each walk passed. None starts after a failure that contains `stop_at`."""
    programs = _programs(build, seeds)
    passed = []
    counts: collections.Counter[str] = collections.Counter()
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        walks = [pool.submit(_walk, seed, programs) for seed in seeds]
        for walk in concurrent.futures.as_completed(walks):
            result = walk.result()
            say(result["line"])
            passed.append(not result["reason"])
            counts.update(result["counts"])
            if result["reason"] and stop_at is not None and stop_at in result["reason"]:
                break
    finally:
        pool.shutdown(cancel_futures=True)
    say("seen: " + ", ".join(f"{name} {count}" for name, count in sorted(counts.items())))
    return passed
