"""Writes stored results between the marks in docs/performance.md."""

import os

from . import pairs, payledger, report, scale, single, upgrade, workspace

PAGE = os.path.join(payledger.ROOT, "docs", "performance.md")
KINDS = {"loads": pairs.current_text, "network": pairs.network_text,
         "postgres": pairs.rival_text, "tigerbeetle": pairs.rival_text, "scale": scale.text,
         "single": single.text, "upgrade": upgrade.text}
PUBLISHED = ("loads", "network", "postgres", "tigerbeetle")


def mark(name, place):
    return f"<!-- bench/run publish: {name} {place} -->"


def texts(found):
    """{kind: its text} of what is stored. A load that ran beside a rival appears only there."""
    if found.get("loads"):
        beside = {row["name"] for rival in pairs.RIVALS if found.get(rival)
                  for row in found[rival]["rounds"]}
        rounds = [row for row in found["loads"]["rounds"] if row["name"] not in beside]
        found = {**found, "loads": {**found["loads"], "rounds": rounds}}
    return {kind: text(found[kind]) for kind, text in KINDS.items() if found.get(kind)}


def replace(page, name, text):
    """The page with another text between the marks of a part."""
    begin, end = mark(name, "begins"), mark(name, "ends")
    head, found_begin, rest = page.partition(begin)
    _, found_end, tail = rest.partition(end)
    if not found_begin or not found_end:
        raise workspace.Failed(f"{PAGE} has no part '{name}'")
    return f"{head}{begin}\n\n{text.strip()}\n\n{end}{tail}"


def publish(found):
    with open(PAGE, encoding="utf-8") as file:
        page = file.read()
    made = texts({kind: found.get(kind) for kind in PUBLISHED})
    # The machine is described once. A part repeats it only if its run differed.
    common = next((report.machine_text(found[kind]) for kind in made), "")
    page = replace(page, "machine", common)
    commit = next((found[kind]["machine"].get("commit") for kind in made), None)
    for kind in PUBLISHED:  # a part without a stored result is emptied, not left stale
        text = made.get(kind, "").removeprefix(common)
        own = found[kind]["machine"].get("commit") if kind in made else None
        if commit and own:
            text = text.replace(common.replace(commit, own) + "\n\n", f"At commit {own}: ")
        page = replace(page, kind, text)
    with open(PAGE, "w", encoding="utf-8") as file:
        file.write(page)
    print("wrote docs/performance.md")
    return 0
