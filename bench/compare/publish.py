"""Carries stored results into docs/: tables between marks, and figures."""

import os
import re

from . import pairs, payledger, report, scale, scenarios, workspace

PAGE = os.path.join(payledger.ROOT, "docs", "performance.md")
FIGURES = os.path.join(payledger.ROOT, "docs", "figures")
# For each kind of stored result: its part of the page, a heading if the page has none, its text.
KINDS = {
    "loads": ("loads", "", pairs.current_text),
    "postgres": ("postgres", "", pairs.postgres_text),
    "scale": ("scale", "", scale.text),
    "compare": ("side by side", "## Compared with PostgreSQL and etcd\n\n", report.text),
    "targets": ("targets", "## Targets\n\n", scenarios.text),
}


def mark(name, place):
    return f"<!-- bench/run publish: {name} {place} -->"


def texts(found):
    """{name of a marked part: its text} of what is stored."""
    return {name: heading + text(found[kind]) for kind, (name, heading, text) in KINDS.items()
            if found.get(kind)}


def replace(page, name, text):
    """The page with another text between the marks of a part."""
    begin, end = mark(name, "begins"), mark(name, "ends")
    head, found_begin, rest = page.partition(begin)
    _, found_end, tail = rest.partition(end)
    if not found_begin or not found_end:
        raise workspace.Failed(f"{PAGE} has no part '{name}'")
    return f"{head}{begin}\n\n{text.strip()}\n\n{end}{tail}"


def drawings(found):
    """{name of a marked part: {file name: SVG}} of what is stored."""
    made = {}
    if found.get("compare"):
        made["side by side"] = report.drawings(found["compare"])
    if found.get("targets"):
        made["targets"] = scenarios.drawings(found["targets"])
    return made


def publish(found):
    with open(PAGE, encoding="utf-8") as file:
        page = file.read()
    drawn = drawings(found)
    made_texts = texts(found)
    linked = set(re.findall(r"figures/([\w-]+\.svg)", page))
    for name, _, _ in KINDS.values():  # a part without a stored result is emptied, not left stale
        links = "\n".join(f"![{file.removesuffix('.svg')}](figures/{file})"
                          for file in drawn.get(name, ()))
        page = replace(page, name, made_texts.get(name, "").strip() + "\n\n" + links)
    for file in linked:
        if f"figures/{file}" not in page:
            os.remove(os.path.join(FIGURES, file))
    os.makedirs(FIGURES, exist_ok=True)
    for made in drawn.values():
        for name, text in made.items():
            _write(os.path.join(FIGURES, name), text)
    _write(PAGE, page)
    print(f"wrote docs/performance.md and {sum(map(len, drawn.values()))} figures")
    return 0


def _write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
