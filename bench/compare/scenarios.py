"""`bench/run operations`: the scenarios, what each should reach, and what was measured."""

import dataclasses
import time

from . import costs, figures, holds, machine, report, rounds, speed, state, upkeep
from .context import Skipped
from .workspace import Failed, Unsupported, Wrong

FAILURE_TEXT_MAX = 300


@dataclasses.dataclass(frozen=True)
class Scenario:
    name: str
    what: str
    target: str
    measure: object


ALL = (
    Scenario("tls", "client TLS on", "at least 75 % of the rate without", speed.tls),
    Scenario("half_rate", "latency at half of the peak rate",
             "p99 at most 10 x the unloaded p50, no periodic stalls", speed.half_rate),
    Scenario("overload", "overload at 3 x capacity, open loop",
             "goodput at least 85 % of the peak, the rest refused early; back to normal within 2 s",
             speed.overload),
    Scenario("connections", "idle clients", "at most 16 KiB each, and p99 does not move (1.2 x)",
             state.connections),
    Scenario("slow_follower", "one follower slow",
             "peak rate and p99 within 20 % of a healthy cluster", state.slow_follower),
    Scenario("subscribers", "100 subscribers, each of one account", "at least 95 % of the rate",
             costs.subscribers),
    Scenario("past", "1,000 readers of all past events", "p99 of payments at most 1.5 x",
             costs.past),
    Scenario("key", "payments by the key of a `pay` user", "at most 3 % more of the nodes' time",
             costs.key),
    Scenario("holds", "1,000,000 open holds, of which 100,000 end in one second",
             "p99 of payments meanwhile at most 3 x", holds.holds),
    Scenario("backup", "the whole ledger is backed up beside the leader",
             "p99 of payments meanwhile at most 1.5 x", upkeep.backup),
    Scenario("restore", "a node is made from a backup", "at least 100,000 payments a second",
             upkeep.restore),
)


def chosen(names):
    known = {scenario.name: scenario for scenario in ALL}
    unknown = [name for name in names if name not in known]
    if unknown:
        raise Failed(f"there is no scenario {unknown[0]}: see bench/run operations --list")
    return [known[name] for name in names] if names else list(ALL)


def run(context, wanted, command, before, save):
    """Measures scenarios. Stored results of others stay, if machine and version are the same."""
    content = rounds.new_report("operations", context.space, context.build, command)
    del content["rounds"]
    content["settings"] = dataclasses.asdict(context.settings)
    content["scenarios"] = {}
    if before and machine.same(before["machine"], content["machine"]):
        content["scenarios"] = dict(before["scenarios"])
    for scenario in wanted:
        rounds.say(f"== {scenario.name}: {scenario.what}")
        begin = time.monotonic()
        content["scenarios"][scenario.name] = _one(context, scenario, command)
        rounds.say(f"   ({time.monotonic() - begin:.0f} s)")
        save(content)
    return content


def _one(context, scenario, command):
    context.flushes.clear()
    context.busy.clear()
    busy = machine.busy_share()
    context.flushes.append(machine.flush_latency(context.space.dir))
    found = {"command": command, "size": context.settings.size,
             "started": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
    try:
        outcome = scenario.measure(context)
        found.update(text=outcome.text, reached=outcome.reached, figures=outcome.figures)
    except (Skipped, Unsupported) as reason:
        found.update(text=f"skipped: {reason}", reached=None, figures={})
    except Wrong:
        raise
    except Exception as failure:  # noqa: B902: whatever it is, the others are measured all the same
        context.close()
        text = " ".join(str(failure).split())[:FAILURE_TEXT_MAX]
        found.update(text=f"could not be measured: {type(failure).__name__}: {text}", reached=False,
                     figures={})
    found["flush_us"] = {"p50": figures.median([one["p50"] for one in context.flushes])}
    found["busy_share"] = round(figures.median([busy, *context.busy]), 3)
    rounds.say(f"   {found['text']}: {verdict(found)}")
    return found


def verdict(found):
    """A quick run stores and connects less than the target says: its verdict is one in small."""
    if found["reached"] is None:
        return "-"
    return ("yes" if found["reached"] else "no") + (" (quick run)" if found["size"] == "quick"
                                                     else "")


def text(content):
    rows = []
    measured = []
    for scenario in ALL:
        found = content["scenarios"].get(scenario.name)
        if found is None:
            rows.append([scenario.name, scenario.what, scenario.target, "not measured", "-"])
            continue
        measured.append(found)
        rows.append([scenario.name, scenario.what, scenario.target, found["text"],
                     verdict(found)])
    commands = "; ".join(dict.fromkeys(f"`{found['command']}`" for found in measured))
    head = (f"{report.machine_text(content)}\n\n"
            f"{report.run_text({**content, 'rounds': measured}, commands)}")
    made = report.plain_table(["name", "what", "target", "measured", "reached"], rows)
    return head + "\n\n" + made + "\n"
