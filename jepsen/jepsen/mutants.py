"""Mutants: faults that are built in or preloaded on purpose; the suite has to go red on each.

jepsen/mutants/NAME.json
    name         also the value of PAYLEDGER_MUTANT in builds with such switches
    what         what is broken, in a sentence
    instrument   "jepsen", "walk", "simulation", or "unit" or "cluster" for a test of that kind
    preset       CMake preset whose build has the switch, null: the release build
    environment  {variable: value} of the nodes, or of the command
    preloads     names of files in jepsen/tools, for LD_PRELOAD
    run          jepsen: {workload, faults, nodes, time_s, rate, seeds}; tried in the order of the
    seeds
    command      the others: the command, from the root of the repository; it must fail
    must         names of checkers, or words that the command says: one of them at least has to be
                 the one that catches it
    budget_s     the command counts as hung after this time, which is at least 20 times `seconds`
    seconds      what the kill takes: CPU time for "unit" and "simulation", otherwise wall time
    fast         whether CI runs it, with `--preset asan`; `seconds` is then measured in that build

To keep a kill cheap, name the unit test in PAYLEDGER_TEST, or start the simulator's range of seeds
at one that kills. The rest of the range runs only if that seed no longer does.
"""

import concurrent.futures
import glob
import json
import os
import signal
import subprocess
import tempfile
import time

from . import paths, runner, tools

# A random test detects its mutants with most seeds, but not with all.
UNIT_SEED = "100003"
KEYS = {"name", "what", "instrument", "preset", "environment", "preloads", "run", "command", "must",
        "budget_s", "seconds", "fast"}
PRESET = "mutants"
SEED_FAILED = "repeat with: payledger-sim"
BUILD_S = 900


class Mutant:
    def __init__(self, path, preset=PRESET):
        with open(path, encoding="utf-8") as file:
            fields = json.load(file)
        unknown = set(fields) - KEYS
        if unknown:
            raise ValueError(f"{path}: unknown fields {sorted(unknown)}")
        self.name = fields["name"]
        if f"{self.name}.json" != os.path.basename(path):
            raise ValueError(f"{path}: is named {self.name}")
        self.what = fields["what"]
        self.instrument = fields["instrument"]
        self.preset = fields.get("preset")
        self.environment = fields.get("environment", {})
        self.preloads = fields.get("preloads", [])
        self.run = fields.get("run")
        self.command = fields.get("command")
        if self.preset == PRESET:
            self.preset = preset
            self.command = self.command and [word.replace(f"build/{PRESET}", f"build/{preset}")
                                             for word in self.command]
        is_built = self.command and self.command[0].startswith("build/")
        self.target = os.path.basename(self.command[0]) if is_built else None
        self.must = fields["must"]
        self.budget_s = fields["budget_s"] if self.command else None
        self.seconds = fields["seconds"]
        self.fast = fields.get("fast", False)
        if (self.instrument == "jepsen") != (self.run is not None):
            raise ValueError(f"{path}: a jepsen mutant has `run`, any other a `command`")

    def preload_paths(self):
        return [tools.preload(name) for name in self.preloads]

    def build(self, default):
        return os.path.join(paths.ROOT, "build", self.preset) if self.preset else default


def load(names=None, preset=PRESET):
    """All mutants, or those named. `preset` replaces the preset "mutants"."""
    found = [Mutant(path, preset)
             for path in sorted(glob.glob(os.path.join(paths.MUTANTS, "*.json")))]
    missing = set(names or ()) - {mutant.name for mutant in found}
    if missing:
        raise ValueError(f"no mutant {', '.join(sorted(missing))}")
    return [mutant for mutant in found if not names or mutant.name in names]


def build(mutants, say):
    """Builds what the mutants need; returns the names of the presets that can not be built."""
    failed = set()
    for preset in sorted({m.preset for m in mutants if m.preset}):
        targets = ["payledgerd", "payledger"]
        targets += sorted({m.target for m in mutants if m.preset == preset and m.target})
        say(f"building {preset}")
        for command in (["cmake", "--preset", preset],
                        ["cmake", "--build", os.path.join("build", preset), "-j2", "--target",
                         *targets]):
            done = subprocess.run(command, cwd=paths.ROOT, capture_output=True, text=True,
                                  timeout=BUILD_S, check=False)
            if done.returncode != 0:
                say(f"{' '.join(command)} failed:\n{(done.stdout + done.stderr)[-2000:]}")
                failed.add(preset)
                break
    return failed


def hunt_all(mutants, default_build, jobs, say):
    """Returns a result of hunt() for each. Clusters share the network, so they run one by one."""
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        killed = list(pool.map(lambda mutant: hunt(mutant, default_build, say),
                               [mutant for mutant in mutants if mutant.target]))
    return killed + [hunt(mutant, default_build, say) for mutant in mutants if not mutant.target]


def hunt(mutant, default_build, say):
    """Tries to kill it; returns whether a checker did that was meant to."""
    begin = time.monotonic()
    by = set()  # names of checkers
    cpu = ""
    if mutant.command:
        by, cpu_s = _command(mutant)
        cpu = f" ({cpu_s:.2f} s of CPU)"
    else:
        for seed in mutant.run["seeds"]:
            if by & set(mutant.must):
                break
            by |= _live(mutant, seed, default_build)
    killed = bool(by & set(mutant.must))
    say(f"{mutant.name}: {'killed' if killed else 'SURVIVED'} in {time.monotonic() - begin:.1f} s"
        + cpu + (f" by {', '.join(sorted(by))}" if by else "")
        + ("" if killed or not by else f", wanted {', '.join(mutant.must)}"))
    return killed


def _live(mutant, seed, default_build):
    run = mutant.run
    _, results = runner.run(runner.Options(
        run["workload"], runner.known_faults(run.get("faults", [])), run.get("nodes", 3),
        run.get("time_s", 30), run.get("rate", 400), seed, mutant.build(default_build), mutant))
    return {name for name, result in results["checkers"].items() if result["valid"] is False}


def _command(mutant):
    """Returns the words of `must` that the command failed with, and the CPU seconds it used."""
    # A failed test frees nothing and removes nothing.
    with tempfile.TemporaryDirectory(prefix="mutant-") as scratch, subprocess.Popen(
            ["timeout", "--kill-after=60", str(mutant.budget_s), *mutant.command], cwd=paths.ROOT,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace",
            env={**os.environ, "PAYLEDGER_SEED": UNIT_SEED, "ASAN_OPTIONS": "detect_leaks=0",
                 "TMPDIR": scratch, **mutant.environment}) as child:
        said = set()
        for line in child.stdout:
            said |= {words for words in mutant.must if words in line}
            # The simulator's --stop would also stop at a failure of another kind.
            if said and line.startswith(SEED_FAILED):
                os.kill(child.pid, signal.SIGTERM)
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    hang = {f"a hang of {mutant.budget_s} s"}
    by = {0: set(), 124: hang, -signal.SIGKILL: hang,
          127: {f"the lack of {mutant.command[0]}"}}.get(child.returncode, said)
    return by, usage.ru_utime + usage.ru_stime
