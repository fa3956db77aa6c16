"""A program for the client libraries of the last release keeps working, apart from the breaks that
tests/releases/libraries/ lists."""
import asyncio
import difflib
import io
import json
import os
import pathlib
import subprocess
import sys
import tarfile

from cluster import inherited
from harness import TREE, Skip, case
from releases import LIBRARIES, TENTH, library_interfaces


def check_listed(name, found):
    listed = (LIBRARIES / name).read_text("utf-8").splitlines()
    assert found == listed, "\n".join(difflib.unified_diff(listed, found, name, "today", n=0))


async def output(*command, **options):
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True,
                                   check=False, **options)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


@case(120)
async def the_interface_differs_only_as_listed(_run):
    today = await asyncio.to_thread(library_interfaces, TREE)
    found = []
    for old in map(json.loads, (LIBRARIES / f"{TENTH}.jsonl").read_text("utf-8").splitlines()):
        name = old["name"]
        if new := today.get(name):
            found += [f"{name} lost {one}" for one in old["has"] if one not in new["has"]]
            found += [f"{name} needs {one}" for one in new["needs"] if one not in old["needs"]]
        else:
            found.append(f"{name} is gone")
    check_listed("interface.txt", sorted(found))


@case(240)
async def only_the_listed_calls_fail(run):
    found = await output(LIBRARIES / "replay", TREE, os.path.dirname(run.binary("payledgerd")))
    check_listed("calls.txt", found.splitlines())


@case(240)
async def the_examples_of_the_release_pass_unchanged(run):
    top = pathlib.Path(run.cluster().dir)
    archive = subprocess.run(["git", "-C", TREE, "archive", TENTH, "examples"],
                             capture_output=True, check=False)
    if archive.returncode != 0:
        raise Skip(f"the git history lacks {TENTH}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        tar.extractall(top)
    (top / "sdk").symlink_to(f"{TREE}/sdk")
    env = {"PATH": os.environ["PATH"], "HOME": top, "PYTHONPATH": f"{TREE}/sdk/python",
           "GOCACHE": f"{TREE}/build/go-cache", "GOFLAGS": "-buildvcs=false", "GOPROXY": "off",
           "PAYLEDGERD": os.path.abspath(run.binary("payledgerd")), **inherited()}
    for name in ("marketplace", "recipes", "prepaid"):
        await output(sys.executable, "-B", "-m", "unittest", f"test_{name}", env=env,
                     cwd=top / "examples" / name)
    for name in ("checkout", "cards"):
        await output("go", "test", "-count=1", "-vet=off", "-short", env=env,
                     cwd=top / "examples" / name)
