"""The examples of the manual are true: each page is replayed as manual.py describes."""
import json
import os
import re
import shlex
from pathlib import Path

from cluster_script import Script
from harness import TREE, case
from manual import BLOCK, Shell, page_text, replay

METHODS = "docs/reference/methods"


def method_pages():
    """In the order in which their examples build on each other."""
    names = re.findall(r"^\d+\. \[.*\]\((.+)\)$", page_text(f"{METHODS}/README.md"), re.MULTILINE)
    assert {*names, "README.md"} == set(os.listdir(os.path.join(TREE, METHODS))), \
        f"{METHODS}/README.md does not list every page"
    return [f"{METHODS}/{name}" for name in names]


async def replay_on_new_cluster(run, pages, nodes=1):
    cluster = await run.started(nodes=nodes)
    ports = [node.client_port for node in cluster.nodes.values()]
    shell = Shell(cluster.dir, ports, f"{os.path.abspath(run.build)}:{os.environ['PATH']}")
    for page in pages:
        client = await run.client(cluster, 1)
        assert await replay(page, shell, client) > 0, f"{page} has no examples"


def source_tree(run):
    """A shell in what looks like a built source tree, whose scripts/cluster uses free ports."""
    top = Path(run.cluster().dir, "tree")
    script = Script(run, str(top / "var"))
    (top / "scripts").mkdir(parents=True)
    (top / "build").mkdir()
    (top / "build/release").symlink_to(os.path.abspath(run.build))
    options = ["--build", "build/release",
               *(str(word) for option in script.ports.items() for word in option)]
    (top / "scripts/cluster").write_text(
        '#!/bin/sh\ncase "$*" in *"--nodes 5"*) five=/cluster5 ;; esac\n'
        f'exec {shlex.quote(TREE)}/scripts/cluster "$@" {shlex.join(options)} '
        f'--dir {shlex.quote(script.dir)}$five\n')
    (top / "scripts/cluster").chmod(0o700)
    first = script.ports["--client-port"]
    return Shell(str(top), range(first, first + 5), os.environ["PATH"])


async def replay_in_source_tree(run, *pages, libraries=False):
    shell = source_tree(run)
    if libraries:  # sdk/test checks the real installation
        shell.env["PYTHONPATH"] = f"{TREE}/sdk/python"
    try:
        for page in pages:
            assert await replay(page, shell) > 0, f"{page} has no examples"
    finally:
        await shell.run("scripts/cluster down; scripts/cluster down --nodes 5")


@case(60)
async def examples_are_true(run):
    await replay_on_new_cluster(run, ["docs/reference/protocol.md", *method_pages()], nodes=3)


@case(60)
async def recipes_are_true(run):
    await replay_on_new_cluster(run, ["docs/guides/recipes.md"])


@case(60)
async def guides_are_true(run):
    for name in ("batch-files", "cards", "limits-and-approvals", "migrate", "month-end",
                 "prepaid-credit", "wallet"):
        await replay_on_new_cluster(run, [f"docs/guides/{name}.md"])


@case(180)
async def the_readme_is_true(run):
    await replay_in_source_tree(run, "README.md", libraries=True)


@case(120)
async def the_tutorial_is_true(run):
    await replay_in_source_tree(run, "docs/tutorial.md")


@case(90)
async def the_next_steps_of_the_demo_work(run):
    shell = source_tree(run)
    del shell.env["PAYLEDGER_NODES"]
    try:
        status, output = await shell.run("scripts/cluster up")
        assert status == 0 and len(output.splitlines()) <= 30, output
        steps = output.partition("Next steps:\n")[2].partition("\n\n")[0].splitlines()
        assert len(steps) >= 4, output
        for step in steps:
            status, output = await shell.run(step)
            assert status == 0, (step, output)
    finally:
        await shell.run("scripts/cluster down")


@case()
async def every_method_and_no_other_is_described(run):
    text = "".join(map(page_text, method_pages()))
    client = await run.client(await run.common(nodes=1), 1)
    methods = (await client.call("rpc.discover"))["methods"]
    known = {method["name"] for method in methods}
    sections = dict(re.findall(r"^## `(\w+\.\w+)`\n((?:(?!##? ).*\n)*)", text, re.MULTILINE))
    assert sections.keys() == known, f"only in one of both: {sorted(sections.keys() ^ known)}"
    missing = [(method["name"], one["name"]) for method in methods for one in method["params"]
               if f"`{one['name']}`" not in sections[method["name"]] + "`min_seq` `stale`"]
    assert not missing, f"parameters that the reference does not describe: {missing}"
    shown = {json.loads(body)["method"] for kind, body in BLOCK.findall(text)
             if kind == "json request" and body.startswith("{")}
    assert known <= shown, f"without an example: {sorted(known - shown)}"
